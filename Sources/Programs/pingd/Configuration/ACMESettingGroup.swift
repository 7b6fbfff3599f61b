// SPDX-License-Identifier: Apache-2.0

import ACME
import GatewayACME
import GatewayTraffic
import JSONText
import TLS
import Terminal
import TextForms

/// The CA from which a gateway gets its certificates.
enum ACMESettingGroup: SettingGroup {
    private static let secretBytes: Int = 16
    private static let fileLimit: Int = 4_096

    static let settings: [Setting] = [
        Setting("public-acme", \.acme.email, .optional(.value("email", email))).reloadable
            .help(
                "Obtain and renew a certificate for each published or redirected host that has "
                    + "none in --public-cert. Setting this accepts the CA's terms of service. "
                    + "Needs --data-dir and port 80."
            ),
        Setting("public-acme-directory", \.acme.directory, .optional(.value("url", directory)))
            .reloadable
            .help(
                "URL of the CA's ACME directory, or staging to test against Let's Encrypt. Trusted "
                    + "certificates stay in use during a test. (default: Let's Encrypt)"
            ),
        Setting("public-acme-ca", \.acme.authorities, .certificates).reloadable
            .help(
                "File of CA certificates to trust when connecting to the ACME server. (default: "
                    + "the system's)"
            ),
        Setting("public-acme-eab-file", \.acme.binding, .optional(.value("file", binding)))
            .reloadable
            .help("File with the key id and the HMAC key of an external account binding."),
        Setting("public-acme-profile", \.acme.profile, .optional(.line("name", limitBytes: 64)))
            .reloadable
            .help("Certificate profile to request, such as shortlived. (default: the CA's choice)"),
        Setting("public-acme-secret-file", \.acme.secrets, .optional(.value("file", secrets)))
            .reloadable
            .help(
                "File with a secret that only the gateways share. Without it, anyone with the "
                    + "gossip key can obtain the certificates' private keys."
            ),
    ]

    private static func email(_ text: String) throws(SettingError) -> String {
        let parts = text.parts(separatedBy: "@")
        guard parts.count == 2, !parts.contains(""), text.utf8.count <= 254,
            text.utf8.allSatisfy({ 0x21...0x7E ~= $0 && !",:;<>?%\"\\".utf8.contains($0) })
        else {
            throw .invalid(text, "one email address", like: "ops@example.com")
        }
        return text
    }

    private static func directory(_ text: String) throws(SettingError) -> String {
        if text == "staging" { return ACMESettings.staging }
        guard ACMESettings.host(ofDirectory: text) != nil else {
            throw SettingError(
                "\(text.quoted) is not valid",
                nextStep: "write staging, or a URL like https://ca.example.com/directory"
            )
        }
        return text
    }

    private static func binding(_ path: String) throws(SettingError) -> ACMESettings.Binding {
        let words = try lines(of: path).flatMap { $0.split(whereSeparator: \.isWhitespace) }
        guard words.count == 2, let key = Base64.decodeLoosely(String(words[1])), !key.isEmpty
        else {
            throw SettingError(
                "\(path) has no binding",
                nextStep: "write only the key id, and then the HMAC key in base64",
                ofTarget: true
            )
        }
        return ACMESettings.Binding(id: String(words[0]), key: key)
    }

    private static func secrets(_ path: String) throws(SettingError) -> [[UInt8]] {
        let secrets = try lines(of: path).map { Array($0.utf8) }
        guard (1...4).contains(Set(secrets).count), Set(secrets).count == secrets.count,
            secrets.allSatisfy({ $0.count >= secretBytes })
        else {
            throw SettingError(
                "\(path) must have one to four different lines of \(secretBytes) characters or "
                    + "more",
                nextStep: "make one with: openssl rand -hex 32",
                ofTarget: true
            )
        }
        return secrets
    }

    /// The lines of a file, without comments and empty ones.
    private static func lines(of path: String) throws(SettingError) -> [String] {
        try SettingFile.text(path, limitBytes: fileLimit, isSecret: true).text.textLines
            .map {
                $0.split(whereSeparator: \.isWhitespace).prefix { !$0.hasPrefix("#") }.joined(
                    separator: " "
                )
            }
            .filter { !$0.isEmpty }
    }
}

/// The values of those settings.
struct ACMEOptions {
    var email: String?
    var directory: String?
    var authorities: CertificateFile?
    var binding: ACMESettings.Binding?
    var profile: String?
    var secrets: [[UInt8]]?
}

extension Configuration {
    /// Checks the settings of `--public-acme`, and gives them to `published`.
    mutating func prepareACME() throws(StartFailure) {
        guard let email = acme.email else {
            guard
                let name = ACMESettingGroup.settings.map(\.name).first(where: { given[$0] != nil })
            else { return }
            throw refusal(of: [name], "works only with --public-acme", nextStep: "add that")
        }
        guard Set(publicListeners.map(\.isSecure)).count == 2 else {
            throw refusal(
                of: ["public-acme"],
                "needs a listener for the CA's challenge, and one with TLS",
                nextStep: "add --public-listen :80 --public-listen https://:443"
            )
        }
        guard let dataDirectory else {
            throw refusal(
                of: ["public-acme"],
                "each start would order again",
                nextStep: "add --data-dir"
            )
        }
        let url = acme.directory ?? ACMESettings.letsEncrypt
        var settings: ACMESettings
        do throws(CertificateError) {
            let trust = try ServerTrust(acme.authorities)
            settings = ACMESettings(
                email: email,
                directory: url,
                trust: trust,
                dataDirectory: dataDirectory
            )
        } catch {
            let sentence =
                if case .noAuthority(let file) = error {
                    CertificateError.noCertificate(file).description
                } else {
                    error.description
                }
            throw refusal(of: ["public-acme-ca"], quoting: sentence, ofTarget: true)
        }
        let host = ACMESettings.host(ofDirectory: url) ?? ""
        settings.isPublic =
            host.hasSuffix(".letsencrypt.org")
            || acme.authorities == nil && HostFailure(of: host, atPublicAuthority: true) == nil
        if settings.isPublic { try refuseExample(email, at: url) }
        settings.binding = acme.binding
        settings.profile = acme.profile
        settings.secrets = acme.secrets ?? []
        published.acme = settings
        guard published.certificateNeeds.orderedHosts.count <= CertificateReports.hostLimit else {
            throw refusal(
                of: ["public-acme"],
                "serves at most \(CertificateReports.hostLimit) hosts",
                nextStep: "use --public-cert for the others"
            )
        }
    }

    /// Refuses an address at a domain that RFC 2606 §3 reserves for examples.
    private func refuseExample(_ email: String, at directory: String) throws(StartFailure) {
        let domains = ["@example.com", "@example.net", "@example.org"]
        // Staging vouches for no site.
        guard directory != ACMESettings.staging,
            domains.contains(where: email.lowercased().hasSuffix)
        else { return }
        throw refusal(
            of: ["public-acme"],
            "\(email.quoted) is only an example, which public CAs reject",
            nextStep: "write your own address"
        )
    }
}
