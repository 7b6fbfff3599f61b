// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import Memberlist
import TestSupport
import Testing

@testable import pingd

/// Flags beat the environment, which beats the file, which beats the defaults.
@Suite(.scoped) struct PrecedenceTests {
    @Test func `nothing said means the defaults`() throws {
        let configuration = try Settings.read()
        #expect(configuration.differences(from: Configuration(name: "machine")).map(\.name) == [])
        #expect("\(configuration.bind)" == "0.0.0.0:7946")
        #expect(configuration.http == .tcp(AddressText(address: "127.0.0.1", port: 8946)))
        #expect(configuration.profile == .lan)
        #expect(configuration.pingPong.answers)
        #expect(configuration.pingPong.interval == nil)
    }

    @Test func `the file beats the default`() throws {
        #expect(try Settings.read(file: "name: from-file").node.name == "from-file")
    }

    @Test func `the environment beats the file`() throws {
        let configuration = try Settings.read(
            environment: ["PINGD_NAME": "from-variable"],
            file: "name: from-file\nlabel: from-file"
        )
        #expect(configuration.node.name == "from-variable")
        #expect(configuration.node.label == Array("from-file".utf8))
    }

    @Test func `a flag beats everything`() throws {
        let configuration = try Settings.read(
            ["--name", "from-flag"],
            environment: ["PINGD_NAME": "from-variable", "PINGD_LABEL": "from-variable"],
            file: "name: from-file\nlabel: from-file\nprofile: wan"
        )
        #expect(configuration.node.name == "from-flag")
        #expect(configuration.node.label == Array("from-variable".utf8))
        #expect(configuration.profile == .wan)
    }

    @Test func `an empty variable says nothing`() throws {
        let configuration = try Settings.read(
            environment: ["PINGD_NAME": "", "PINGD_CONFIG": "", "JOIN_ADDR": ""],
            file: "name: from-file"
        )
        #expect(configuration.node.name == "from-file")
        #expect(configuration.node.join == [])
    }

    @Test func `JOIN_ADDR comes after PINGD_JOIN and before the file`() throws {
        let file = "join: c"
        var environment = ["JOIN_ADDR": "b:1, b:2"]
        #expect(
            try Settings.read(environment: environment, file: file).node.join == ["b:1", "b:2"]
        )
        environment["PINGD_JOIN"] = "a"
        #expect(try Settings.read(environment: environment, file: file).node.join == ["a"])
        #expect(try Settings.read(["--join", "f"], environment: environment).node.join == ["f"])
    }

    @Test func `a list is taken whole from where it is given`() throws {
        let configuration = try Settings.read(
            ["--join", "a,b:1", "--join", "c"],
            file: "join: [d]\nhttp-host: [e, f]"
        )
        #expect(configuration.node.join == ["a", "b:1", "c"])
        #expect(configuration.gateway.hosts == ["e", "f"])
    }

    @Test func `a variable can take back what the file switched on`() throws {
        let file = "no-pong: true"
        #expect(try !Settings.read(file: file).pingPong.answers)
        let environment = ["PINGD_NO_PONG": "false"]
        #expect(try Settings.read(environment: environment, file: file).pingPong.answers)
    }

    @Test func `the environment can name the file`() throws {
        let file = try TemporaryFile("name: from-file")
        let environment = ["PINGD_CONFIG": file.path]
        #expect(try Settings.read(environment: environment).node.name == "from-file")
        let flags = try Settings.read(environment: environment, file: "name: other")
        #expect(flags.node.name == "other")
        withExtendedLifetime(file) {}
    }

    @Test func `every setting has a flag, a variable and a key`() throws {
        let page = try TemporaryFile("page")
        let values = [
            "name": "n", "bind": "127.0.0.1:1", "advertise": "10.0.0.1:2", "join": "h",
            "join-once": "true", "http": "unix:/s", "http-insecure": "true", "http-host": "h",
            "http-user": "65534=read", "gossip-insecure": "true",
            "http-origin": "https://a.example", "http-threads": "2", "http-max-connections": "9",
            "http-max-connections-per-address": "9", "http-header-timeout": "3s",
            "http-body-timeout": "3s", "http-body-progress-timeout": "3s",
            "http-idle-timeout": "3s", "http-write-timeout": "3s", "http-max-pipelined": "9",
            "http-max-request-line": "99", "http-max-fields": "9", "http-max-header-bytes": "999",
            "http-max-body": "9999", "upstream": "unix:/u", "proxy-methods": "GET,POST",
            "proxy-path": "/api", "proxy-timeout": "3s", "proxy-keep-host": "true",
            "proxy-streams": "77",
            "proxy-listen": "127.0.0.1:8948", "sqs": "127.0.0.1:9324", "discover": "n",
            "ping": "3s", "no-pong": "true",
            "inbox-messages": "5", "inbox-bytes": "4096", "data-dir": "/d",
            "queue-bytes": "2MiB", "no-jobs": "true",
            "delivery-attempts": "3", "reader-timeout": "2h", "profile": "local", "meta": "a=b",
            "label": "l",
            "key": KeyTests.key, "serf": "true", "protocol-version": "3",
            "delegate-protocol-min": "1", "delegate-protocol-max": "3",
            "delegate-protocol-version": "2", "cidrs-allowed": "10.0.0.0/8",
            "require-node-names": "true", "skip-inbound-label-check": "true",
            "probe-interval": "3s", "probe-timeout": "300ms", "indirect-checks": "9",
            "disable-tcp-pings": "true", "disable-tcp-pings-for-node": "n",
            "awareness-max-multiplier": "9", "suspicion-mult": "9",
            "suspicion-max-timeout-mult": "9", "gossip-interval": "3s", "gossip-nodes": "9",
            "gossip-to-the-dead-time": "3s", "retransmit-mult": "9", "push-pull-interval": "3s",
            "tcp-timeout": "3s", "dead-node-reclaim-time": "3s", "reconnect-timeout": "3s",
            "udp-buffer-size": "1300", "keep-dead": "3s", "keep-left": "3s",
            "receive-buffer-bytes": "8192", "send-buffer-bytes": "8192",
            "no-verify-incoming": "true", "no-verify-outgoing": "true", "no-compression": "true",
            "no-lanes": "true", "http-allow": "read,send", "log-level": "debug",
            "log-format": "json", "relay-broadcasts": "true", "no-crash-detection": "true",
            "detours": "never", "no-lane-relay": "true", "access-log": "stdout",
            "observe": "h",
            "observe-kind": "loki", "observe-interval": "3s", "observe-heartbeat-timeout": "3s",
            "observe-tls-server-name": "h", "service": "a=tcp://h:1", "service-check": "a=/ok",
            "service-check-interval": "3s", "service-domain": "h", "service-weight": "a=1",
            "service-publish": "a=a.test", "public-domain": "a.test",
            "service-tags": "a=b", "service-connections": "a=1", "service-check-host": "a=h",
            "service-fallback": "a=/index.html",
            "service-check-status": "a=200", "service-check-command": "a=true",
            "service-check-timeout": "3s", "service-register": "127.0.0.1/32",
            "shutdown-timeout": "1s", "leave-on-stop": "true",
            "service-allow": "a=b,c", "forward": "1=a", "forward-insecure": "true",
            "public-listen": "127.0.0.1:1", "publish": "h/a=b", "public-acme-webroot": "/",
            "public-acme-peer": "http://h", "public-trusted-proxy": "10.0.0.1",
            "public-ready-path": "/r", "public-shutdown-delay": "3s", "public-idle-timeout": "3s",
            "public-buffer": "9", "public-max-connections": "9",
            "public-max-connections-per-address": "9",
            "public-redirect": "w=h", "public-page": "503=\(page.path)", "public-maintenance": "h",
            "public-proxy-protocol": "10.0.0.1", "service-sticky": "b=cookie",
            "site": "h buffer=no", "no-public-http2": "true", "dns": "127.0.0.1:1",
            "dns-domain": "h",
        ]
        // What must be given for others to be possible.
        let site: [String: [String]] = ["public-listen": ["1"], "publish": ["h=b"]]
        let needed = [
            "join-once": ["join": ["h"]],
            "service-check": ["service": ["a=http://h"]],
            "service-weight": ["service": ["a=http://h"]],
            "service-allow": ["service": ["a=http://h"]],
            "service-tags": ["service": ["a=http://h"]],
            "service-publish": ["service": ["a=http://h"]], "public-domain": site,
            "service-connections": ["service": ["a=http://h"]],
            "service-fallback": ["service": ["a=file:/srv"]],
            "service-check-command": ["service": ["a=http://h"]],
            "service-check-host": ["service": ["a=http://h"], "service-check": ["a=/"]],
            "service-check-status": ["service": ["a=http://h"], "service-check": ["a=/"]],
            "publish": ["public-listen": ["1"]], "public-ready-path": ["public-listen": ["1"]],
            "public-redirect": site, "public-page": site, "public-maintenance": site,
            "public-proxy-protocol": site, "service-sticky": site, "site": site,
            "service-domain": ["proxy-listen": ["h"]],
            "delegate-protocol-min": [
                "delegate-protocol-max": ["3"], "delegate-protocol-version": ["2"],
            ],
            "delegate-protocol-version": ["delegate-protocol-max": ["3"]],
        ]
        // Tokens, keys and certificates are in files: they have tests of their own.
        let files =
            ["http-token-file", "keyring", "upstream-ca"] + TLSSettings.settings.map(\.name)
            + ["observe-tls-ca", "observe-tls-cert", "observe-tls-key", "public-cert"]
            + ACMESettingGroup.settings.map(\.name)
        for setting in Setting.all where !files.contains(setting.name) {
            let name = setting.name
            let text = try #require(values[name], "\(name) is not tried")
            func read(
                _ flags: [String: [String]] = [:],
                environment: [String: String] = [:],
                file: String? = nil
            ) throws -> Configuration {
                let flags = needed[name, default: [:]].merging(flags) { $1 }
                return try ConfigurationSource(flags: flags, files: file.map { [$0] } ?? [])
                    .configuration(environment: environment, hostName: "machine")
            }
            let flag = try read([name: [text]])
            let variable = try read(environment: [setting.variable: text])
            let file = try TemporaryFile("\(name): \(text)")
            let key = try read(file: file.path)
            var meant: Set = name == "serf" ? Self.delegateVersions : []
            if ["public-listen", "service-register"].contains(name) {
                meant = ["shutdown-timeout"]
            }
            let differences = flag.differences(from: try read()).map(\.name)
            #expect(differences.filter { !meant.contains($0) } == [name])
            #expect(flag.differences(from: variable).map(\.name) == [])
            #expect(flag.differences(from: key).map(\.name) == [])
        }
    }

    private static let delegateVersions: Set = [
        "delegate-protocol-min", "delegate-protocol-max", "delegate-protocol-version",
    ]

    @Test func `every flag gives its own setting, and no other`() throws {
        // Each flag is in another combination of these command lines.
        for bit in 0..<8 {
            let given = Setting.all.enumerated().filter { index, _ in (index + 1) >> bit & 1 == 1 }
                .map(\.element)
            let arguments = given.flatMap { setting in
                setting.shape.form == .toggle ? ["--\(setting.name)"] : ["--\(setting.name)", "x"]
            }
            guard case .run(let source) = try Invocation(arguments) else {
                throw Settings.NotARun()
            }
            let texts = source.flags.filter { !$0.value.isEmpty }
            #expect(
                texts
                    == Dictionary(
                        uniqueKeysWithValues: given.map {
                            ($0.name, [$0.shape.form == .toggle ? "true" : "x"])
                        }
                    )
            )
        }
    }

    @Test func `the token is the file's content without the space around it`() throws {
        let token = try TemporaryFile(" \n s3cret+/= \r\n")
        let configuration = try Settings.read(["--http-token-file", token.path])
        #expect(configuration.httpTokens == [BearerToken(Array("s3cret+/=".utf8))])
        withExtendedLifetime(token) {}
    }
}
