// SPDX-License-Identifier: Apache-2.0

import BuiltPrograms
import Foundation
import GatewayAPI
import TestThreads
import Testing

/// The built program: its words, its signals, its exit codes.
@Suite(.threadPool) struct DaemonTests {
    private static let loopback = ["--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"]

    /// A node on free ports, whose API listens already.
    private func start(
        _ arguments: [String] = [],
        named name: String = "node1"
    ) throws -> (program: RunningProgram, gossip: String, http: String) {
        let program = try BuiltProgram("pingd")
            .start(["--name", name] + Self.loopback + arguments)
        let log = try #require(program.errors.wait(for: "HTTP API is listening"))
        return (
            program,
            gossip: try #require(Self.field("address", of: "node is listening", in: log)),
            http: try #require(Self.field("address", of: "HTTP API is listening", in: log))
        )
    }

    private static func field(_ name: String, of event: String, in log: String) -> String? {
        log.split(separator: "\n").first { $0.contains(event) }?
            .split(separator: " ").first { $0.hasPrefix(name + "=") }
            .map { String($0.dropFirst(name.count + 1)) }
    }

    @Test func `the help is this`() throws {
        let outcome = try BuiltProgram("pingd").run(["--help"], environment: ["COLUMNS": "80"])
        #expect(outcome == .init(status: 0, output: Self.help, errors: ""))
    }

    @Test func `the version is the whole answer`() throws {
        let outcome = try BuiltProgram("pingd").run(["--version"])
        #expect(outcome == .init(status: 0, output: ProgramVersion.text + "\n", errors: ""))
    }

    @Test(
        arguments: [
            (["--ping", "3x"], 64), (["--nmae", "x"], 64), (["--config", "/nonexistent"], 78),
            (["--http", "0.0.0.0:0"], 78),
            (["--http", "unix:/nonexistent/pingd.sock"], 78),
        ] as [([String], Int32)]
    )
    func `what cannot start says so in one line`(arguments: [String], status: Int32) throws {
        let outcome = try BuiltProgram("pingd")
            .run(["--name", "n"] + Self.loopback + arguments)
        #expect(outcome.status == status)
        #expect(outcome.output == "")
        #expect(outcome.errors.hasPrefix("pingd: "))
        #expect(outcome.errors.split(separator: "\n").count == 1, "\(outcome.errors)")
    }

    @Test func `an occupied port is one line and exit code 78`() throws {
        let first = try start()
        let pingd = try BuiltProgram("pingd")
        let gossip = try pingd.run(["--name", "n", "--bind", first.gossip, "--http", ":0"])
        #expect(
            gossip
                == .init(
                    status: 78,
                    output: "",
                    errors: "pingd: the node cannot listen on \(first.gossip), because another "
                        + "program does; choose another port (--bind)\n"
                )
        )
        let http = try pingd.run(
            ["--name", "n", "--bind", "127.0.0.1:0", "--http", first.http]
        )
        #expect(
            http
                == .init(
                    status: 78,
                    output: "",
                    errors: "pingd: the HTTP API cannot listen on \(first.http), because another "
                        + "program does; use another port (--http)\n"
                )
        )
        withExtendedLifetime(first.program) {}
    }

    @Test(arguments: [SIGTERM, SIGINT])
    func `a signal lets it leave and end with 0`(signal: Int32) throws {
        let (program, _, _) = try start()
        program.send(signal: signal)
        #expect(try program.waitForExit() == 0)
        let log = program.errors.waitForEnd()
        #expect(log.contains("info  leaving signal=\(signal == SIGTERM ? "SIGTERM" : "SIGINT")"))
        #expect(log.contains("info  ended"))
        #expect(program.output.waitForEnd() == "")
    }

    @Test func `a join that is tried once ends with 1 when nobody is there`() throws {
        let outcome = try BuiltProgram("pingd").run(
            ["--name", "n", "--join", "127.81.70.1:1", "--join-once"] + Self.loopback
        )
        #expect(outcome.status == 1)
        #expect(outcome.errors.contains("warning not joined address=127.81.70.1:1 reason="))
        #expect(outcome.errors.contains("error no node could be joined"))
    }

    @Test func `two nodes play ping and pong on standard output`() throws {
        let ponger = try start()
        let pinger = try start(
            ["--join", ponger.gossip, "--join-once", "--ping", "20ms", "--no-pong"],
            named: "node2"
        )
        #expect(ponger.program.output.wait(for: "key=ping value=4\n") != nil)
        // A ping that leaves before the pong has come says the same once more.
        var lines: [Substring] = []
        for line in ponger.program.output.text.split(separator: "\n") where !lines.contains(line) {
            lines.append(line)
        }
        #expect(
            lines.prefix(4) == [
                "received msg: key=ping value=0", "send to node2 msg: key=pong value=1",
                "received msg: key=ping value=2", "send to node2 msg: key=pong value=3",
            ]
        )
        #expect(pinger.program.output.text.hasPrefix("send to node1 msg: key=ping value=0\n"))
    }

    @Test func `closed standard descriptors are survived`() throws {
        let pingd = try BuiltProgram("pingd").path
        let ponger = try start()
        let program = try BuiltProgram(path: "/bin/sh").start(
            ["-c", "exec \"$0\" \"$@\" <&- >&-", pingd, "--name", "node2"] + Self.loopback
                + ["--join", ponger.gossip, "--ping", "10ms"]
        )
        #expect(ponger.program.output.wait(for: "key=ping value=2") != nil)
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == 0)
    }

    @Test(.unlabelled)
    func `a hangup sets the level of the log, and names what needs a restart`() throws {
        let file = try TemporaryFile("log-level: info\nlabel: x\n")
        let (program, _, _) = try start(["--config", file.path])
        try "log-level: debug\nlabel: y\nprofile: wan\n"
            .write(toFile: file.path, atomically: true, encoding: .utf8)
        program.send(signal: SIGHUP)
        #expect(
            program.errors.wait(
                for: "notice reloaded changed=log-level log-level=debug "
                    + "needs-restart=profile,label\n"
            ) != nil
        )
        try "log-level: loud\n".write(toFile: file.path, atomically: true, encoding: .utf8)
        program.send(signal: SIGHUP)
        let log = program.errors.wait(for: "error nothing was reloaded reason=")
        #expect(log?.contains("\(file.path):1: log-level: \\\"loud\\\" is unknown") == true)
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == 0)
    }

    @Test func `a second signal does not wait for open requests`() throws {
        let (program, _, http) = try start()
        let request = try OpenRequest(to: UInt16(http.split(separator: ":")[1])!)
        program.send(signal: SIGTERM)
        #expect(program.errors.wait(for: "leaving") != nil)
        program.send(signal: SIGINT)
        #expect(try program.waitForExit() == 128 + SIGINT)
        withExtendedLifetime(request) {}
    }

    @Test func `a JSON log has one object on every line`() throws {
        let program = try BuiltProgram("pingd")
            .start(["--name", "n", "--log-format", "json"] + Self.loopback)
        #expect(program.errors.wait(for: "HTTP API is listening") != nil)
        program.send(signal: SIGTERM)
        #expect(try program.waitForExit() == 0)
        let lines = program.errors.waitForEnd().split(separator: "\n")
        #expect(lines.count > 2)
        for line in lines {
            let object = try JSONSerialization.jsonObject(with: Data(line.utf8))
            #expect((object as? [String: Any])?["message"] is String)
        }
    }
}

extension DaemonTests {
    /// What `pingd --help` prints on a terminal of 80 columns.
    static let help = """
        OVERVIEW: Runs a member of a memberlist cluster, with an HTTP API.

        Every flag is also an environment variable (PINGD_HTTP_HOST for --http-host;
        lists are separated by commas) and a key of the same name in the YAML file of
        --config. Flags override variables, variables override the file. An empty
        variable is ignored, unless it lists what is permitted. JOIN_ADDR is the same
        as PINGD_JOIN.

        pingd logs to standard error, and prints the messages of the ping/pong demo to
        standard output. SIGTERM or SIGINT leaves the cluster and stops; a second one
        stops at once. SIGHUP reloads the file: log level, keys, tags, and the HTTP
        API's certificates, tokens, permissions, host names and limits. If anything in
        it is wrong, nothing changes.

        Under systemd, pingd supports Type=notify, the watchdog and socket activation.

        EXAMPLES
          pingd --name node1
          pingd --name node2 --bind :7947 --http :8947 --join localhost --ping 3s
          pingd --config /etc/pingd.yaml --meta zone=1a

        EXIT CODES
          0    left the cluster and stopped, after SIGTERM, SIGINT or POST /leave
          1    --join-once, and no node answered
          64   a flag is wrong
          71   the system has no descriptors, memory, threads or disk space left
          78   a setting cannot work: a wrong value, a file, a port that is in use
          130, 143  stopped at once by a second SIGINT or SIGTERM

        USAGE: pingd <options>

        CLUSTER:
          --name <name>           The node's name, unique in the cluster. (default:
                                  this machine's name)
          --bind <addr:port>      Address and port for gossip, UDP and TCP. (default:
                                  0.0.0.0:7946)
          --advertise <addr:port> The gossip address that other members use to reach
                                  this node. (default: found automatically)
          --join <addr>           Gossip address of a node to join, like 10.0.0.1 or
                                  seed.example:7946; repeatable, or separated by
                                  commas. Retried until one answers.
          --join-once             Try to join once, and exit with 1 if no node answers.
          --discover <name>       Join all nodes of the local network with the same
                                  --discover name. They are found by multicast DNS, as
                                  with serf agent -discover.
          --profile <profile>     Set of timings: lan, wan or local. (default: lan)
          --meta <key=value>      A tag of this node that all members see; repeatable,
                                  512 bytes together.
          --label <text>          Name of the cluster. Only nodes with the same label
                                  talk to each other.
          --key <base64>          Key that encrypts gossip: 16, 24 or 32 bytes in
                                  base64. Other users of the machine can see flags, so
                                  prefer --keyring.
          --keyring <file>        File with a JSON array of keys, readable by its owner
                                  and group only. The first key encrypts, all decrypt.
                                  If the file does not exist, it is created from --key;
                                  if it exists, --key is ignored.
          --keep-dead <time>      How long a dead member stays in the member list,
                                  unless it comes back. (default: 72h)
          --keep-left <time>      How long a member that left stays in the member list.
                                  (default: 24h)

        PROTOCOL:
          --serf                  Join a Serf cluster as a full member: with Serf's
                                  tags, events, queries, keys and leave messages.
          --protocol-version <n>  Version of memberlist's protocol to use, 1 to 5.
                                  (default: 2)
          --delegate-protocol-min <n>
                                  Lowest supported version of the application's
                                  protocol on top of memberlist. (default: 0)
          --delegate-protocol-max <n>
                                  Highest supported version of that protocol. (default:
                                  0)
          --delegate-protocol-version <n>
                                  Version of that protocol that this node uses.
                                  (default: 0)
          --cidrs-allowed <cidr>  Network that members may be in, like 10.0.0.0/8;
                                  repeatable. (default: any)
          --require-node-names    Never contact a node whose name is unknown; write
                                  join addresses as NAME/ADDR.
          --skip-inbound-label-check
                                  Accept messages without the label, because a proxy in
                                  front of this node removes it.
          --no-verify-incoming    Accept unencrypted gossip although there are keys,
                                  while a cluster is being encrypted.
          --no-verify-outgoing    Send unencrypted gossip although there are keys,
                                  while a cluster is being encrypted.
          --no-compression        Do not compress sent messages. Compressed ones are
                                  still accepted.
          --no-lanes              Do not keep lanes (persistent connections) to other
                                  pingd nodes; use a new connection for each message.

        TUNING (DEFAULTS FROM THE PROFILE):
          --probe-interval <time> Time between two probes of members; 0s turns probing
                                  off.
          --probe-timeout <time>  How long to wait for the answer to a probe; at most
                                  --probe-interval.
          --indirect-checks <n>   How many other members are asked to probe a member
                                  that does not answer.
          --disable-tcp-pings     Do not fall back to TCP when a member does not answer
                                  over UDP.
          --disable-tcp-pings-for-node <name>
                                  Do not fall back to TCP for this member; repeatable.
          --awareness-max-multiplier <n>
                                  How many times longer than usual this node may wait
                                  for answers while it is itself overloaded.
          --suspicion-mult <n>    Multiplier for the suspicion timeout. Higher values
                                  wait longer before a suspect member is declared dead.
          --suspicion-max-timeout-mult <n>
                                  How many times longer the suspicion timeout is until
                                  other members confirm the suspicion.
          --gossip-interval <time>
                                  Time between two rounds of gossip; 0s turns gossip
                                  off.
          --gossip-nodes <n>      How many members each round sends to.
          --gossip-to-the-dead-time <time>
                                  How long dead members still get gossip, so that they
                                  can refute their death.
          --retransmit-mult <n>   Multiplier for how many times each update is
                                  gossiped. The number grows with the cluster.
          --push-pull-interval <time>
                                  Time between two exchanges of the whole member list;
                                  0s turns them off.
          --tcp-timeout <time>    Time limit for connecting to a member, and for each
                                  exchange over TCP.
          --dead-node-reclaim-time <time>
                                  How long after its death a member's name can be taken
                                  over from another address; 0s: never. (default: 0s)
          --reconnect-timeout <time>
                                  How long this node tries to reach a dead member
                                  again; 0s: not at all. (default: 24h)
          --udp-buffer-size <n>   Largest UDP packet, in bytes. (default: 1400)
          --receive-buffer-bytes <n>
                                  Size of the socket's receive buffer, in bytes.
                                  (default: 2097152)
          --send-buffer-bytes <n> Size of the socket's send buffer, in bytes. (default:
                                  the system's)

        MESSAGES:
          --ping <interval>       Send a ping of the ping/pong demo to all other
                                  members this often: 500ms, 3s, 2m.
          --no-pong               Do not answer the demo's pings.
          --inbox-messages <n>    Messages that GET /messages keeps; the oldest are
                                  removed first. (default: 10000)
          --inbox-bytes <n>       Bytes of all those messages together. (default:
                                  67108864)

        JOURNAL:
          --data-dir <path>       Directory for what survives a restart: received
                                  messages and their consumers, durable messages,
                                  idempotency keys, known members.
          --delivery-attempts <n> How often a consumer gets a message before it becomes
                                  a dead letter. (default: 5)

        HTTP API:
          --http <addr:port>      Where the HTTP API listens: ADDR:PORT, unix:PATH for
                                  a socket of mode 0600, or fd:NAME for one that
                                  systemd passes. (default: the socket that systemd
                                  passes, else 127.0.0.1:8946)
          --http-token-file <file>
                                  File of API tokens, one per line. Every request must
                                  present one. To limit a token, list its permissions
                                  after it: TOKEN read,send. Lines that begin with #
                                  are comments. Required unless the API listens on
                                  loopback only.
          --http-allow <groups>   What requests may do, whatever their token permits:
                                  read, send, operate, separated by commas. (default:
                                  all three)
          --http-insecure         Listen on a non-loopback address without tokens.
          --http-host <name>      Another host name under which clients may call this
                                  node; repeatable.
          --http-origin <origin>  Web page that may use the API from a browser, like
                                  https://console.example.com; repeatable.
          --http-threads <n>      Threads that serve the HTTP API, 1 to 64. (default: 1)
          --http-tls-cert <file>  Use TLS, with the certificate in this PEM file. It
                                  can also contain the private key and intermediate
                                  certificates.
          --http-tls-key <file>   File with the private key, if the certificate's file
                                  does not contain it.
          --http-tls-client-ca <file>
                                  Admit only clients with a certificate of an authority
                                  in this file. To limit a client, list its permissions
                                  after the name in its certificate: "grafana read".

        HTTP LIMITS:
          --http-max-connections <n>
                                  Open connections; more get 503. (default: 10000)
          --http-max-connections-per-address <n>
                                  Open connections from one IP address; more get 503.
                                  0: no limit. (default: 0)
          --http-header-timeout <time>
                                  Time to receive the headers of a request, and for a
                                  TLS handshake; then 408. (default: 10s)
          --http-body-timeout <time>
                                  Time to receive a whole body; then 408. (default: 1m)
          --http-body-progress-timeout <time>
                                  Longest pause within a body; then 408. (default: 10s)
          --http-idle-timeout <time>
                                  How long a connection may stay open without a
                                  request. (default: 1m)
          --http-write-timeout <time>
                                  How long a client may take to read a response before
                                  its connection is closed. (default: 30s)
          --http-max-pipelined <n>
                                  Responses that may wait for a slow client before its
                                  next request is read. (default: 128)
          --http-max-request-line <n>
                                  Longest request line, in bytes; then 414. (default:
                                  8192)
          --http-max-fields <n>   Headers in a request; then 431. (default: 100)
          --http-max-header-bytes <n>
                                  Bytes of all headers together; then 431. (default:
                                  16384)
          --http-max-body <n>     Largest body, in bytes; then 413. (default: 1048576)

        PROXY:
          --upstream <address>    The application beside this node, which other nodes
                                  reach as /proxy/NAME/…: http://HOST:PORT,
                                  https://HOST:PORT or unix:/PATH.
          --upstream-ca <file>    File of certificates to trust for an https://
                                  application. (default: the system's)
          --proxy-methods <methods>
                                  HTTP methods that the application gets, like
                                  GET,POST. (default: all)
          --proxy-path <prefix>   Path that the application gets, with everything below
                                  it; repeatable. (default: all)
          --proxy-timeout <time>  How long the application may take to begin its
                                  response; then 504. (default: 1m)
          --proxy-keep-host       Send the client's Host header to the application,
                                  instead of the application's own address.
          --proxy-listen <addr:port>
                                  Separate address for /proxy, so that pages of
                                  applications cannot use the API: ADDR:PORT,
                                  unix:PATH, or a host name of the API's listener.
                                  (default: the API's address)

        CONFIGURATION AND LOG:
          --config <file>         YAML file with settings; also PINGD_CONFIG.
          --check-config          Check the settings and whether a start would succeed,
                                  print their values, and exit with 0, 64 or 78.
          --log-level <level>     trace, debug, info, notice, warning, error or
                                  critical. (default: info)
          --log-format <format>   text, or json for one JSON object per line. (default:
                                  text)

        OPTIONS:
          --version               Show the version.
          -h, --help              Show help information.


        """
}
