// SPDX-License-Identifier: Apache-2.0

import ACME
import Determinism
import Foundation

/// Gateways on a virtual clock, which drive `Round` and `OrderAttempt` as `CertificateDriver` does.
final class ModelGateways {
    final class Gateway {
        let name: String
        /// `nil` while the gateway is down.
        var table: CertificateTable?
        /// Seconds that its clock is ahead.
        var skew: Int64 = 0
        var files: [String: StoredHost] = [:]
        var accountsFile: StoredAccounts?
        fileprivate var runs: [Run] = []
        fileprivate var nextRound: Int64 = 0

        init(_ name: String) { self.name = name }
    }

    fileprivate struct Run {
        var attempt: OrderAttempt
        /// `nil` before the order has begun.
        var step: Order.Step?
        var key: String = ""
        var due: Int64
    }

    static let start: Int64 = 1_800_000_000

    let gateways: [Gateway]
    var authorities: [String: ModelCA]
    var directory: String = "ca"
    var hosts: Set<String>
    /// The hosts whose DNS leads nowhere.
    var broken: Set<String> = []
    /// Is asked after each step of an order whether its gateway crashes.
    var crashes: (Gateway, Order.Step) -> Bool = { _, _ in false }
    private(set) var now: Int64 = start
    private var numbers: UInt64 = 0

    init(
        _ count: Int,
        hosts: Set<String>,
        _ manner: ModelCA.Manner = .init(),
        seed: UInt64 = 0
    ) {
        gateways = (1...count).map { Gateway("g\($0)") }
        self.hosts = hosts
        authorities = Dictionary(
            uniqueKeysWithValues: ["ca", "staging"].map {
                ($0, ModelCA(manner, at: Self.start, url: $0, seed: seed))
            }
        )
        for gateway in gateways { start(gateway) }
    }

    var ca: ModelCA {
        get { authorities[directory] ?? ModelCA(at: now) }
        _modify { yield &authorities[directory, default: ModelCA(at: now)] }
    }

    var live: [Gateway] { gateways.filter { $0.table != nil } }

    func served(_ host: String, at gateway: Gateway? = nil) -> HeldCertificate? {
        (gateway ?? live.first)?.table?.hosts[host]?.best(at: now + (gateway?.skew ?? 0))
    }

    // MARK: What happens to gateways

    func start(_ gateway: Gateway) {
        var table = CertificateTable(name: gateway.name, run: number(), at: moment(at: gateway))
        let accounts = Self.reread(gateway.accountsFile)
        table.restore(accounts: accounts?.all { directory } ?? [:])
        gateway.table = table
        reload(gateway)
    }

    func crash(_ gateway: Gateway) {
        gateway.table = nil
        gateway.runs = []
        for peer in live {
            change(peer) { table in
                for host in table.hosts.keys { table.learn(about: host) }
                table.reports.forget(gateway.name)
            }
        }
    }

    func reload(_ gateway: Gateway) {
        change(gateway) { table in
            for host in table.adopt(authority: directory, ordered: hosts, covered: []) {
                let file = Self.reread(gateway.files[host])
                let held = file?.certificates.compactMap { authorities[$0.authority]?.held($0) }
                table.restore(host, from: file, held ?? [])
            }
        }
    }

    private static func reread<File: Codable>(_ file: File?) -> File? {
        file.flatMap { try? JSONDecoder().decode(File.self, from: JSONEncoder().encode($0)) }
    }

    func reloadAll() { for gateway in live { reload(gateway) } }

    /// Changes a live gateway's table, which leads to a round.
    func change(_ gateway: Gateway, _ body: (inout CertificateTable) -> Void) {
        guard var table = gateway.table.take() else { return }
        table.advance(to: moment(at: gateway))
        body(&table)
        gateway.table = table
        gateway.nextRound = now
    }

    // MARK: Time

    /// Runs for these seconds; `check` is called whenever the clock has moved.
    func run(for seconds: Int64, check: () -> Void = {}) {
        let end = now + seconds
        while true {
            exchangeReports()
            for gateway in live where gateway.nextRound <= now { round(at: gateway) }
            for gateway in live { carryOutOrders(at: gateway) }
            exchangeReports()
            guard now < end else { return }
            let times = live.flatMap { [$0.nextRound] + $0.runs.map(\.due) }
            now = min(end, max(now + 1, times.min() ?? end))
            ca.now = now
            check()
        }
    }

    private func moment(at gateway: Gateway) -> Moment {
        Moment(wall: now + gateway.skew, steady: now - Self.start + 86_400)
    }

    private func number() -> UInt64 {
        numbers += 1
        return numbers
    }

    private func exchangeReports() {
        let live = live
        for gateway in live {
            gateway.table?.sharing = live.map(\.name).filter { $0 != gateway.name }
        }
        for sender in live {
            for receiver in live where receiver !== sender {
                guard let reports = sender.table?.reports,
                    reports.confirmed(by: receiver.name) < reports.version
                else { continue }
                change(receiver) {
                    _ = $0.reports.receive(reports.report(for: receiver.name), from: sender.name)
                }
                guard let reply = receiver.table?.reports.report(for: sender.name) else { continue }
                change(sender) { _ = $0.reports.receive(reply, from: receiver.name) }
            }
        }
    }

    private func round(at gateway: Gateway) {
        var pause: Int64 = 1
        change(gateway) { table in
            if table.account == nil { table.account = Account(key: "account\(number())") }
            if table.account?.spareKey == nil { table.account?.spareKey = "account\(number())" }
            let round = Round(&table, mayOrder: true)
            gateway.runs += round.orders.map { Run(attempt: $0, due: now) }
            for (host, kind) in round.inquiries {
                let asked = table.hosts[host]?.current
                switch kind {
                case .test: table.finishTest(for: host, hasPassed: !broken.contains(host))
                case .advice:
                    let advice = ca.advice(on: asked?.renewalIdentifier)
                    table.finishAdvice(advice, on: asked?.fingerprint, for: host)
                }
            }
            for peer in gateways where round.sources.contains(peer.name) {
                fetch(from: peer, into: &table)
            }
            let hasNews = round.inquiries.contains {
                $0.kind == .advice || !broken.contains($0.host)
            }
            if round.sources.isEmpty, !hasNews {
                pause = round.pause
            }
            save(&table, at: gateway)
        }
        gateway.nextRound = now + pause
    }

    private func fetch(from peer: Gateway, into table: inout CertificateTable) {
        for host in table.wanted(from: peer.name) {
            guard let offered = peer.table?.hosts[host]?.current else { continue }
            let record = CertificateRecord(
                pem: offered.record.pem,
                authority: directory,
                obtained: offered.record.obtained,
                sortsAt: offered.summary.sortsAt
            )
            if let held = ca.held(record) { try? table.receive(held, for: host) }
        }
    }

    private func save(_ table: inout CertificateTable, at gateway: Gateway) {
        guard !table.unsaved.isEmpty else { return }
        for host in exchange(&table.unsaved, with: []) {
            if let file = table.file(of: host) {
                gateway.files[host] = file
            }
        }
        gateway.accountsFile = table.accountsFile
    }

    // MARK: Orders

    private func carryOutOrders(at gateway: Gateway) {
        while let index = gateway.runs.firstIndex(where: { $0.due <= now }) {
            var run = gateway.runs.remove(at: index)
            exchangeReports()
            let (version, nextRound) = (gateway.table?.reports.version, gateway.nextRound)
            change(gateway) { table in
                do throws(OrderFailure) {
                    run.step = try next(of: &run, at: gateway, &table)
                } catch {
                    run.attempt.fail(error, in: &table)
                    run.step = nil
                }
            }
            // A request that changes nothing needs no round.
            if gateway.table?.reports.version == version { gateway.nextRound = nextRound }
            guard let step = run.step else { continue }
            if crashes(gateway, step) { return crash(gateway) }
            if case .send(_, let pause) = step { run.due = now + pause }
            gateway.runs.append(run)
        }
    }

    private func next(of run: inout Run, at gateway: Gateway, _ table: inout CertificateTable)
        throws(OrderFailure) -> Order.Step?
    {
        let host = run.attempt.host
        guard !run.attempt.isOver(in: table) else { return nil }
        switch run.step {
        case nil:
            guard run.attempt.isUpheld(in: &table) else {
                run.attempt.giveWay(for: Int64(1 + number() % 3), in: &table)
                return nil
            }
            run.attempt.begin(testFailure: broken.contains(host) ? "no route" : nil, in: &table)
            let directory = try ca.directory()
            save(&table, at: gateway)
            run.key = table.hosts[host]?.order?.key ?? "key\(number())"
            let request = Array(run.key.utf8)
            return run.attempt.start(
                at: directory,
                key: run.key,
                signingRequest: request,
                profile: nil,
                in: &table
            )
        case .send(let request, _):
            let result = send(request, &table)
            return run.attempt.receive(result, thumbprint: table.account?.key ?? "", in: &table)
        case .publish, .commit:
            save(&table, at: gateway)
            return run.attempt.proceed(in: &table)
        case .issued(let chain):
            let pem = String(decoding: chain, as: UTF8.self)
            let record = CertificateRecord(pem: pem, authority: directory, obtained: table.now.wall)
            guard let held = ca.held(record, key: run.key) else {
                throw OrderFailure(.malformed, "damaged")
            }
            if held.summary.until == ca.manner.issuerEnd {
                try run.attempt.checkIssuer(of: held.summary, in: table)
            }
            try run.attempt.finish(with: held, in: &table)
            return nil
        case .failed(let failure): throw failure
        }
    }

    private func send(_ request: ACMERequest, _ table: inout CertificateTable)
        -> ModelCA.Answer
    {
        func post() -> ModelCA.Answer {
            let challenges = table.reports.challenges
            let broken = broken
            return ca.send(request, as: table.account?.url ?? "") { host, token in
                broken.contains(host)
                    ? nil : challenges.compactMap { $0[host] }.first { $0.token == token }?.answer
            }
        }
        if table.account?.url == nil, let failure = setUpAccount(&table) {
            return .failure(failure)
        }
        let (used, result) = (table.account?.url, post())
        guard case .success(let response) = result, AccountSetup.isSuspicious(response) else {
            return result
        }
        if let failure = setUpAccount(&table), failure.cause == .account {
            return .failure(failure)
        }
        return table.account?.url == used ? result : post()
    }

    private func setUpAccount(_ table: inout CertificateTable) -> OrderFailure? {
        guard let account = table.account else { return OrderFailure(.local, "no key") }
        var setup = AccountSetup(account, email: "a@b", at: table.now.wall)
        while true {
            switch setup.step {
            case .failed(let failure): return failure
            case .ready(let found):
                table.store(found, at: directory)
                return nil
            case .lookUp(let key), .register(let key):
                switch ca.account(of: key, isCreated: setup.step == .register(key: key)) {
                case .success(let response): setup.receive(response)
                case .failure(let failure): return failure
                }
            }
        }
    }
}
