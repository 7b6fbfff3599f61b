// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import GatewayTraffic
import HTTPClient
import Reactor
import TLS

/// The files with which the API speaks TLS.
enum TLSSettings: SettingGroup {
    static let settings: [Setting] = [
        Setting("http-tls-cert", \.tls.certificate, .certificates).reloadable
            .help(
                "Use TLS, with the certificate in this PEM file. It can also contain the private "
                    + "key and intermediate certificates."
            ),
        Setting("http-tls-key", \.tls.key, .certificates).reloadable
            .help("File with the private key, if the certificate's file does not contain it."),
        Setting("http-tls-client-ca", \.tls.clientAuthorities, .certificates).reloadable
            .help(
                "Accept only clients with a certificate from a CA in this file. To restrict a "
                    + "client, list its permissions after the name in its certificate: \"grafana "
                    + "read\"."
            ),
    ]
}

extension SettingKind where Value == CertificateFile? {
    /// A file with certificates or a key.
    static var certificates: Self {
        .optional(.value("file", CertificateFile.read, text: \.path))
    }
}

extension CertificateFile {
    /// Room for all CAs that a system trusts.
    private static let limitBytes = 1 << 20

    static func read(path: String) throws(SettingError) -> CertificateFile {
        let text: [UInt8] = try SettingFile.read(path, limitBytes: limitBytes) {
            CertificateFile(path: path, text: $0).hasPrivateKey
        }.bytes
        return CertificateFile(path: path, text: unindented(text))
    }
}

/// The files that were given for the TLS of the API.
struct TLSFiles {
    var certificate: CertificateFile?
    var key: CertificateFile?
    var clientAuthorities: CertificateFile?

    /// The setting whose file an error is about.
    func setting(blamedBy error: CertificateError) -> String {
        let path: String?
        switch error {
        case .noAuthority: return "http-tls-client-ca"
        case .noKey(let file), .encryptedKey(let file), .otherKey(let file, _),
            .brokenCertificate(let file), .binary(let file, _), .pkcs12(let file):
            path = file
        default: path = nil
        }
        guard let path, path != certificate?.path else { return "http-tls-cert" }
        return path == key?.path ? "http-tls-key" : "http-tls-client-ca"
    }
}

extension Configuration {
    static var now: Int64 { UnixTime.now.seconds }

    /// Checks the files of TLS, and makes of them what the API server and the proxy use.
    mutating func prepareTLS() throws(StartFailure) {
        if let certificate = tls.certificate {
            let files = ServerFiles(
                certificate: certificate,
                key: tls.key,
                clientAuthorities: tls.clientAuthorities
            )
            do throws(CertificateError) {
                gateway.identity = try ServerIdentity(files, at: Self.now)
            } catch {
                throw refusal(error, of: tls.setting(blamedBy: error))
            }
        } else if tls.key != nil || tls.clientAuthorities != nil {
            throw StartFailure(
                SettingError("a certificate is missing", nextStep: "give one with --http-tls-cert"),
                at: given.origin(of: ["http-tls-key", "http-tls-client-ca"])
            )
        }
        guard
            proxy.upstream?.isSecure == true
                || !services.registrable.isEmpty
                || serviceSettings.definitions.flatMap(\.addresses).contains(where: \.isSecure)
        else {
            guard upstreamAuthorities == nil else {
                throw StartFailure(
                    SettingError(
                        "works only with an application that uses TLS",
                        nextStep: "write --upstream https://…"
                    ),
                    at: given.origin(of: ["upstream-ca"])
                )
            }
            return
        }
        do throws(CertificateError) {
            proxy.trust = try ServerTrust(upstreamAuthorities)
        } catch {
            throw refusal(error, of: upstreamAuthorities == nil ? "upstream" : "upstream-ca")
        }
    }

    private func refusal(_ error: CertificateError, of name: String) -> StartFailure {
        StartFailure(
            SettingError(quoting: error.description, ofTarget: true),
            at: given.origin(of: [name])
        )
    }

    /// Refuses to let clients in without a certificate that a running node asks for.
    func checkReloadOfTLS(from former: Configuration) throws(StartFailure) {
        guard tls.clientAuthorities == nil, former.tls.clientAuthorities != nil else { return }
        throw .configuration(
            "http-tls-client-ca is no longer set",
            nextStep: "to allow clients without a certificate, restart pingd"
        )
    }
}
