// SPDX-License-Identifier: Apache-2.0

import GatewayACME
import GatewayRequests
import GatewayTraffic
import MemberAddresses
import Memberlist
import ServiceRouting
import TLS
import TextForms
import Wire

/// The listeners for visitors, and the services that they get.
enum PublicSettingGroup: SettingGroup {
    static let settings: [Setting] = [
        Setting("public-listen", \.publicListeners, listeners)
            .help(
                "Serve the sites in --publish to the public, without tokens: ADDR:PORT, or "
                    + "https://ADDR:PORT for TLS; repeatable. :80 means all IPv4 addresses, and "
                    + "[::]:80 means all addresses."
            ),
        Setting("publish", \.published.publications, SiteOptions.publications).reloadable
            .help(
                "Route a hostname, or a path under it, to a service: example.com=web, "
                    + "example.com/api=api, *.example.com=web, or *=web for all other hosts; "
                    + "repeatable."
            ),
        Setting("public-domain", \.published.domains, .each("domain", ServiceSettingGroup.domain))
            .reloadable
            .help(
                "Serve the hostnames that services announce, if they are this domain or its "
                    + "subdomains; repeatable. (default: none)"
            ),
        Setting("public-redirect", \.published.redirects, SiteOptions.redirects).reloadable
            .help(
                "Redirect a host to another, with the same path and query: "
                    + "www.example.com=example.com; repeatable."
            ),
        Setting("site", \.published.rules, SiteRuleText.kind).reloadable.merged
            .help(
                "A rule for a published host, or a path under it: \"example.com/git timeout=10m\"; "
                    + "repeatable. The keys are \(siteKeys)."
            ),
        Setting("public-page", \.published.pages, SiteOptions.pages).reloadable
            .help(
                "Custom page for 502, 503, 504 or maintenance: 503=/etc/pingd/503.html, or "
                    + "example.com/503=PATH for one host; repeatable."
            ),
        Setting("public-maintenance", \.published.maintenance, SiteOptions.maintenance).reloadable
            .help("Return 503 with the maintenance page for this published host; repeatable."),
        Setting("service-sticky", \.published.stickiness, SiteOptions.stickiness).reloadable
            .help(
                "Sticky sessions: keep each client on one instance of a service, with web=cookie "
                    + "or web=address; repeatable. address also applies to --forward."
            ),
        Setting(
            "public-cert",
            \.publicCertificates,
            .list("path", commas: .inTexts, PublicCertificates.read)
        )
        .reloadable
        .help(
            "PEM file with a certificate and its key, a directory with fullchain.pem and "
                + "privkey.pem, a site's directory from Caddy or acme.sh, or a directory of those; "
                + "repeatable. HTTP is redirected to HTTPS for the hosts that the certificates "
                + "cover."
        ),
        Setting(
            "public-acme-webroot",
            \.published.challengeRoot,
            .optional(.value("path", directory))
        ).reloadable
            .help("Serve the challenges that certbot --webroot writes below this directory."),
        Setting("public-acme-peer", \.published.challengePeer, .optional(.value("url", origin)))
            .reloadable
            .help("Forward other ACME challenges to this gateway, like http://gw2.example.com."),
        Setting("public-trusted-proxy", \.published.proxies, .list("cidr", proxies)).reloadable
            .help(
                "Address or network of a proxy whose X-Forwarded headers are trusted, or unix; "
                    + "repeatable. (default: none)"
            ),
        Setting("public-proxy-protocol", \.published.balancers, .list("cidr", proxies)).reloadable
            .help(
                "Address or network of a TCP load balancer that starts each connection with a "
                    + "PROXY protocol header (version 1 or 2), or unix; repeatable. (default: "
                    + "none)"
            ),
        Setting("public-ready-path", \.published.readyPath, .optional(.value("path", path)))
            .reloadable
            .help(
                "Respond to a load balancer's health checks at this path, on every host. (default: "
                    + "off)"
            ),
        Setting("public-shutdown-delay", \.published.shutdownDelay, .time(.zero ... .seconds(240)))
            .reloadable
            .help(
                "At shutdown, how long --public-ready-path fails before the public listeners "
                    + "close. (default: 10s)"
            ),
        Setting("public-max-connections", \.published.connections, .number(1...1_000_000))
            .reloadable
            .help(
                "Maximum open client connections, capped at 75% of the open-file limit; further "
                    + "ones get a 503 response. (default: 30000)"
            ),
        Setting(
            "public-max-connections-per-address",
            \.published.connectionsPerAddress,
            .number(0...1_000_000)
        ).reloadable
            .help(
                "Maximum open connections from one address, unless it is private or a trusted "
                    + "proxy. 0 means no limit. (default: 1000)"
            ),
        Setting("public-idle-timeout", \.published.idleTimeout, .time(HTTPLimitSettings.times))
            .reloadable
            .help("How long an idle client connection stays open. (default: 75s)"),
        Setting("public-buffer", \.published.bufferBytes, .size(0...1 << 40)).reloadable
            .help(
                "Disk space in TMPDIR or /var/tmp for buffering slow uploads and downloads, so "
                    + "that they do not tie up the application's workers. 0 streams them instead. "
                    + "(default: 4GiB)"
            ),
        Setting("no-public-http2", \.published.offersHTTP2, .off).reloadable
            .help("Disable HTTP/2, and offer only HTTP/1.1 to TLS clients."),
    ]

    private static var siteKeys: String {
        let names: [String] = SiteRuleKey.allCases.map(\.rawValue)
        return names.dropLast().joined(separator: ", ") + " and " + (names.last ?? "")
    }

    private static let listeners = SettingKind<[PublicListenAddress]>(
        shape: SettingShape(form: .list),
        valueName: "addr:port",
        read: { node, all throws(SettingError) in
            try node.pairs { _, text throws(SettingError) in try .init(text, sockets: all.sockets) }
        }
    )

    private static func proxies(_ texts: [String]) throws(SettingError) -> TrustedProxies {
        var proxies = TrustedProxies()
        proxies.includesUnix = texts.contains("unix")
        proxies.networks = try texts.filter { $0 != "unix" }.map(SiteRuleText.network)
        return proxies
    }

    private static func path(_ text: String) throws(SettingError) -> String {
        guard Publication.isPlain(text), text != "/" else {
            throw .invalid(text, "a path of its own", like: "/.ready")
        }
        return text
    }

    private static func directory(_ text: String) throws(SettingError) -> String {
        guard SettingFile.isDirectory(text) else {
            throw SettingError(
                "\(text.quoted) is not a directory",
                nextStep: "create it, or use another path",
                ofTarget: true
            )
        }
        return text
    }

    private static func origin(_ text: String) throws(SettingError) -> WebOrigin {
        guard let origin = WebOrigin(text) else {
            throw .invalid(text, like: "http://gw2.example.com")
        }
        return origin
    }
}

/// One entry of `--public-listen`.
struct PublicListenAddress: Equatable, Sendable {
    let address: HTTPAddress
    let isSecure: Bool

    /// Reads an `HTTPAddress`, perhaps after `http://` or `https://`.
    init(_ text: String, sockets: PassedSockets) throws(SettingError) {
        let scheme: String = ["http://", "https://"].first { text.hasPrefix($0) } ?? ""
        isSecure = scheme == "https://"
        let standard = AddressText(address: "0.0.0.0", port: isSecure ? 443 : 80)
        address = try HTTPAddress(
            String(text.dropFirst(scheme.count)),
            sockets: sockets,
            standard: standard
        )
        if scheme.isEmpty, case .tcp(let given) = address, given.port == 443 {
            throw SettingError(
                "\(text.quoted) would not use TLS",
                nextStep: "write https://\(given)"
            )
        }
    }
}

extension HTTPAddress {
    /// Whether only one of both can listen.
    fileprivate func collides(with other: HTTPAddress) -> Bool {
        guard case .tcp(let one) = self, case .tcp(let two) = other else { return self == other }
        let hosts: [String] = [one.address, two.address]
        let isWithinIPv4: Bool = hosts.contains("0.0.0.0") && !hosts.contains { $0.contains(":") }
        return one.port == two.port && one.port != 0
            && (one == two || hosts.contains("::") || isWithinIPv4)
    }
}

extension Configuration {
    var publicFiles: [ServerFiles] { publicCertificates.compactMap(\.files) }

    /// The published and the redirected hosts that no certificate names.
    var hostsWithoutCertificate: [String] {
        published.hosts.filter { !published.certificates.cover($0) }.sorted()
    }

    /// Checks the settings of the public listeners, and loads their certificates.
    mutating func preparePublic() throws(StartFailure) {
        // The only passed socket is the API's by default, but not if visitors are to have it.
        if given["http"] == nil, publicListeners.contains(where: { $0.address == http }) {
            http = .tcp(.http)
        }
        try checkPublicListeners()
        try checkSiteOptions()
        published.listeners = publicListeners.map {
            .init($0.address.listen, isSecure: $0.isSecure)
        }
        guard publicListeners.contains(where: \.isSecure) else { return try prepareACME() }
        do throws(CertificateError) {
            // An expired certificate must not prevent the start, because its renewal needs port 80.
            published.certificates = HostCertificates(
                try publicFiles.map { files throws(CertificateError) in
                    try ServerIdentity(files, at: nil)
                }
            )
            published.identity = try ServerIdentity(choosingAmong: published.certificates)
        } catch {
            throw refusal(of: ["public-cert"], quoting: error.description, ofTarget: true)
        }
        published.hostsAwaitingCertificate = hostsOfUnusableCertificates
        published.emptyCertificateFolders = publicCertificates.filter { $0.kind == .emptyFolder }
            .map(\.path)
        try prepareACME()
    }

    private func checkPublicListeners() throws(StartFailure) {
        if publicListeners.isEmpty {
            let names: [String] = [
                "publish", "public-cert", "public-ready-path", "public-redirect", "public-page",
                "public-maintenance", "public-proxy-protocol", "public-domain",
            ]
            guard let name = names.first(where: { given[$0] != nil }) else { return }
            throw refusal(of: [name], "works only with --public-listen", nextStep: "add that")
        }
        guard node.lanes else {
            throw refusal(
                of: ["public-listen"],
                "requests reach a service over lanes",
                nextStep: "leave out --no-lanes"
            )
        }
        for (index, own) in listeners.enumerated() where own.role == .visitors {
            for other in listeners[..<index] where other.address.collides(with: own.address) {
                throw refusal(
                    of: ["public-listen"],
                    "\(own.address) overlaps with \(other.address) of \(other.role.flag)",
                    nextStep: "change or remove one"
                )
            }
        }
        switch (publicListeners.contains(where: \.isSecure), given["public-cert"] != nil) {
        case (true, false) where acme.email == nil:
            throw refusal(
                of: ["public-listen"],
                "https:// needs certificates",
                nextStep: "add --public-acme EMAIL, or --public-cert"
            )
        case (false, true):
            throw refusal(
                of: ["public-cert"],
                "no listener uses TLS",
                nextStep: "add --public-listen https://:443"
            )
        default: return
        }
    }

    /// Refuses a reload that would break sites which work now.
    func checkReloadOfPublic(from former: Configuration) throws(StartFailure) {
        // The file may be empty because it is just being written.
        if publicListeners.isEmpty, !former.publicListeners.isEmpty {
            throw .configuration(
                "public-listen is no longer set",
                nextStep: "to close it, restart pingd"
            )
        }
        if let flaw = SiteRuleCheck(published).newFlawOfGuard(beside: former.published) {
            throw .configuration(flaw.problem, nextStep: flaw.remedy)
        }
        for files in publicFiles where !former.publicFiles.contains(files) {
            do throws(CertificateError) {
                _ = try ServerIdentity(files, at: Self.now)
            } catch {
                throw refusal(of: ["public-cert"], quoting: error.description, ofTarget: true)
            }
        }
        let ordered = published.certificateNeeds.orderedHosts
        let missing = hostsWithoutCertificate.filter { !ordered.contains($0) }
        guard !missing.isEmpty else { return }
        if let host = missing.first(where: former.published.certificateNeeds.orderedHosts.contains)
        {
            throw .configuration(
                "public-acme no longer gets a certificate for \(host)",
                nextStep: "restore it, or restart pingd"
            )
        }
        let shown = HostCertificates(
            former.publicFiles.compactMap { try? ServerIdentity($0, at: nil) }
        )
        if let host = missing.first(where: shown.cover) {
            throw .configuration(
                "public-cert no longer has a certificate for \(host)",
                nextStep: "restore it, or restart pingd"
            )
        }
    }

    /// The public settings for a reload, which opens and closes no listener.
    func published(runningAs current: Configuration) -> PublicSettings {
        var settings: PublicSettings = published
        settings.listeners = current.published.listeners
        if settings.listeners.isEmpty { settings.readyPath = nil }
        if !settings.listeners.contains(where: \.isSecure) { settings.acme = nil }
        return settings
    }
}
