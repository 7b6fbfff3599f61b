// SPDX-License-Identifier: Apache-2.0

import Counting
import Determinism
package import GatewayAPI
import GatewayCluster
package import GatewayRequests
import HTTPServer
package import Journal
import Logging
import Memberlist
import Reactor

/// Keeps durable messages in the journal until they are delivered, expire or are cancelled.
///
/// `OutboxDriver` sends them, and `OutboxResults` tells those who wait what became of each.
package final class Outbox: Sendable {
    /// What has become of an order that was stored.
    struct Stored: Sendable {
        let numbers: Range<UInt64>
        /// The members that are away and have a full share, so that their copies have failed.
        let refused: Set<String>
        /// The response at the moment of the commit.
        let response: Response
    }

    /// How long messages without a `ttl` still wait for a member that has left for good.
    ///
    /// A node with `--leave-on-stop` leaves so at each restart.
    private static let timeAfterLeave: Duration = .seconds(24 * 3_600)
    /// The longest time between two looks at what expires.
    ///
    /// The journal's time goes on while the machine sleeps, and members leave.
    private static let expiryInterval: Duration = .seconds(3_600)
    /// The shortest time between two attempts to store a batch in a full outbox.
    ///
    /// Otherwise each delivery to any member would have the journal measure the batch again.
    private static let retryPause: Duration = .milliseconds(20)
    /// Recipients, or messages that end, in one operation of the journal.
    private static let pageSize: Int = 1_000

    let journal: JournalStore
    private let roster: Roster
    private let logger: Logger
    private let results: OutboxResults
    private let delivery: OutboxDriver
    private let follower: KeyFollower
    private let expiry = Alarm()
    private let refusals = RepeatedWarning()

    init(
        _ journal: JournalStore,
        _ access: NodeAccess,
        _ receipts: DeliveryTracker,
        _ logger: Logger
    ) {
        self.journal = journal
        roster = access.roster
        self.logger = logger
        results = OutboxResults(receipts, routes: access.node.routes)
        delivery = OutboxDriver(journal, access, results, logger)
        follower = KeyFollower(journal, access.roster, receipts, results.waits, delivery)
    }

    /// The numbers of the outbox and its journal.
    var readings: Readings {
        results.readings + delivery.readings + follower.readings
            + Readings(JournalStatistics.metrics, of: journal.statistics)
    }

    /// For a node without a journal.
    static var noReadings: Readings {
        OutboxResults.noReadings + OutboxDriver.noReadings + KeyFollower.noReadings
            + Readings(JournalStatistics.metrics, of: nil)
    }

    /// Starts with the messages that an earlier process has left.
    func start() {
        Task { await expire() }
        Task { for recipient in try await recipients() { delivery.wake(recipient.name) } }
        follower.check()
    }

    /// Starts the deliveries to members that are alive again; call it when the member list changes.
    func membersChanged() {
        follower.check()
        delivery.membersChanged()
    }

    /// Answers the requests that wait, because the API server ends.
    func endWaits() { results.waits.end() }

    // MARK: What waits

    /// Returns the members for which messages wait, sorted by name.
    func recipients() async throws(JournalError) -> [OutboxRecipient] {
        var all: [OutboxRecipient] = []
        while true {
            // No name sorts between a name and that name with a zero byte.
            let first = all.last.map { $0.name + "\0" } ?? ""
            let page = try await journal.perform(.recipients(from: first, limit: Self.pageSize))
            all += page
            if page.count < Self.pageSize { return all }
        }
    }

    /// Returns what waits for a member, and the part of it that follows its key.
    package func waiting(for name: String) async throws(Problem) -> (
        OutboxRecipient, following: Amount
    )? {
        let first = try await journal.answer(to: .recipients(from: name, limit: 1)).first
        guard let first, first.name == name else { return nil }
        return (first, try await journal.answer(to: .following(for: name)))
    }

    /// Why the messages for a member wait, if there are any.
    package func reason(for recipient: String) -> OutboxReason { delivery.reason(for: recipient) }

    /// Returns the names for which no message may be stored; `nil` if all are members.
    ///
    /// The journal knows members that the node has not found again after a restart.
    func unknownMembers(among names: [String]) async throws(Problem) -> [String]? {
        let snapshot = roster.soFar.snapshot
        let absent = names.filter { snapshot.member(named: $0) == nil }
        guard !absent.isEmpty else { return nil }
        let unknown = try await journal.answer(to: .unknownMembers(of: absent))
        return unknown.isEmpty ? nil : unknown
    }

    // MARK: Posting

    /// Stores messages in one commit with their idempotency key.
    ///
    /// - Throws: if nothing is stored.
    func post(_ outgoing: DurableRequest) async throws(Problem) -> Stored {
        while true {
            let version: UInt64 = results.waits.roomVersion
            let isEmpty: Bool = journal.statistics.outboxMessages == 0
            switch try await store(outgoing) {
            case .full(let name, let held):
                // A batch that an empty outbox refuses will never fit.
                guard let end = outgoing.waitsUntil, !isEmpty,
                    await hasRoom(since: version, by: end)
                else {
                    throw .outboxFull(for: name, holding: held, reason(for: name))
                }
            case .waiting(let numbers, let refused):
                for recipient in outgoing.recipients { delivery.wake(recipient) }
                expire(in: outgoing.posts.lazy.compactMap(\.ttl).min() ?? Self.expiryInterval)
                follower.note(outgoing.posts)
                if !refused.isEmpty {
                    results.countRefused(outgoing.statuses(refused).count { $0 == .refused })
                }
                return Stored(
                    numbers: numbers,
                    refused: refused,
                    response: outgoing.response(refused)
                )
            }
        }
    }

    private func store(_ outgoing: DurableRequest) async throws(Problem) -> OutboxAnswer {
        let away = outgoing.unnamed.filter { !roster.isPresent($0) }
        var operation = JournalOperation.post(outgoing.posts, dispensable: away)
        if let key = outgoing.key {
            operation = operation.storing(key: key.text, digest: key.digest) { answer in
                guard case .waiting(_, let refused) = answer else { return nil }
                return StoredResponse(outgoing.response(refused))
            }
        }
        let result = await withCheckedContinuation { continuation in
            journal.perform(operation) { [results] result in
                if outgoing.isFollowed, case .success(.waiting(let numbers, let refused)) = result,
                    !numbers.isEmpty
                {
                    results.waits.add(numbers, outgoing.statuses(refused))
                }
                continuation.resume(returning: result)
            }
        }
        switch result {
        case .success(let answer): return answer
        case .failure(.tooLarge(_, let limit)) where outgoing.waitsUntil != nil:
            throw .tooLargeForJournal(limit: limit)
        case .failure(.diskFull(let file)):
            if refusals.isDue("disk") {
                logger.warning("durable messages are refused, because the disk is full")
            }
            throw .outboxFull(file: file)
        case .failure(let error): throw .journal(error)
        }
    }

    /// Waits until another attempt may succeed; false if the time is over first.
    private func hasRoom(since version: UInt64, by deadline: Instant) async -> Bool {
        guard MonotonicClock.now < deadline, (try? await Task.sleep(for: Self.retryPause)) != nil
        else { return false }
        return await results.waits.hasRoom(since: version, within: deadline - MonotonicClock.now)
    }

    /// Waits until no copy of a followed order waits, and returns the statuses; `nil` without one.
    func statuses(of stored: Stored, until deadline: Instant) async -> [OutboxStatus]? {
        guard let first = stored.numbers.first else { return nil }
        let time = deadline - MonotonicClock.now
        return await results.waits.statuses(ofBatchAt: first, within: time)
    }

    /// Makes `response` the one that a repetition of the request gets, and returns it.
    ///
    /// If that fails, a repetition gets the response of the commit, which is true as well.
    func conclude(_ outgoing: DurableRequest, with response: Response) async -> Response {
        guard let key = outgoing.key else { return response }
        try? await journal.perform(.replaceResponse(of: key.text, with: StoredResponse(response)))
        return response
    }

    // MARK: Ending

    /// Cancels the messages that wait for a member now, and returns how many they were.
    ///
    /// Batches that are on their way may arrive all the same.
    package func cancel(for recipient: String, sparingFollowing: Bool) async throws(Problem)
        -> Amount
    {
        var numbers = 0..<journal.statistics.outboxNext
        var total = Amount.zero
        while case let (copies, freed) = try await journal.answer(
            to: .cancel(
                for: recipient,
                among: numbers,
                sparesFollowing: sparingFollowing,
                limit: Self.pageSize
            )
        ), let last = copies.last {
            numbers = last.number + 1..<numbers.upperBound
            results.end(copies, as: .cancelled)
            total += freed
        }
        guard total != .zero else { return total }
        logger.notice(
            "durable messages were cancelled",
            metadata: ["member": "\(recipient)", "messages": "\(total.messages)"]
        )
        return total
    }

    private func expire(in wait: Duration) {
        // Wakes a little later, so that the message has expired by that time.
        let time = MonotonicClock.now + min(wait, Self.expiryInterval) + .milliseconds(2)
        expiry.set(to: time) { [weak self] in await self?.expire() }
    }

    /// Ends the messages that have expired, and sets the alarm for the next.
    private func expire() async {
        do throws(JournalError) {
            while case let copies = try await journal.perform(.expire(limit: Self.pageSize)),
                !copies.isEmpty
            {
                results.end(copies, as: .expired)
            }
            let members: MemberSnapshot = roster.soFar.snapshot
            for recipient in try await recipients()
            where recipient.timeLeft == nil && members.member(named: recipient.name)?.isGone == true
            {
                try await journal.perform(.limitWait(for: recipient.name, to: Self.timeAfterLeave))
            }
            if let wait = try await journal.perform(.timeToExpiry()) { expire(in: wait) }
        } catch {
            if error.canGoOn { expire(in: .seconds(10)) }
        }
    }
}

/// The durable messages of one request.
struct DurableRequest: Sendable {
    let posts: [OutboxPost]
    /// The recipients of all messages, each once.
    let recipients: [String]
    /// The recipients that the request does not name; one that is away cannot refuse the messages.
    let unnamed: Set<String>
    let key: RequestKey?
    /// Makes the response at the moment of the commit, given the members whose copies have failed.
    let response: @Sendable (_ refused: Set<String>) -> Response
    /// Until when a batch waits for room; `nil` for a single message, which is refused at once.
    var waitsUntil: Instant?
    /// Whether `Outbox.statuses` will be called.
    var isFollowed: Bool = false

    init(
        posts: [OutboxPost],
        unnamed: Set<String>,
        key: RequestKey?,
        response: @escaping @Sendable (_ refused: Set<String>) -> Response
    ) {
        self.posts = posts
        self.unnamed = unnamed
        self.key = key
        self.response = response
        recipients = OutboxPost.recipients(of: posts)
    }

    /// The status of each copy at the moment of the commit.
    fileprivate func statuses(_ refused: Set<String>) -> [OutboxStatus] {
        Array(posts.lazy.flatMap(\.recipients).map { refused.contains($0) ? .refused : .waiting })
    }
}
