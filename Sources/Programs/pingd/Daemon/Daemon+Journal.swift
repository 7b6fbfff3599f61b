// SPDX-License-Identifier: Apache-2.0

import GatewayAPI
import GatewayCluster
import GatewayMessages
import GatewayRequests
import GatewayTraffic
import Journal
import Logging
import Memberlist
import Reactor

/// Opens the journal (`--data-dir`) at the start, and makes the parts that it keeps: the feed, the
/// history, and the members from before a restart.
extension Daemon {
    /// How many members from before a restart are asked at the start whether they live.
    private static let formerMemberLimit = 16

    /// Opens the journal in the directory of `--data-dir`.
    func openJournal() throws(StartFailure) -> JournalStore? {
        guard let directory = configuration.dataDirectory else { return nil }
        do throws(JournalError) {
            let journal = try JournalStore(
                directory: directory,
                member: configuration.node.name,
                limits: configuration.journalLimits,
                identity: UInt64.random(in: 1...UInt64.max),
                // The microseconds since 1970 are higher than every number of an earlier run.
                firstSequence: UInt64(max(1, UnixTime.now.microseconds))
            )
            logger.info("the journal is open", metadata: ["file": "\(journal.path)"])
            if let trouble = journal.statistics.trouble {
                logger.error("the journal stores nothing yet", metadata: ["reason": "\(trouble)"])
            }
            if let takeover = journal.takeover { report(takeover) }
            return journal
        } catch {
            throw StartFailure(error)
        }
    }

    private func report(_ takeover: Takeover) {
        var metadata: Logger.Metadata = [
            "member": "\(configuration.node.name)", "inbox": "\(takeover.inbox)",
            "outbox": "\(takeover.outbox)",
            "written": "\(Timestamp.rfc3339(unixMilliseconds: takeover.written))",
        ]
        switch takeover.kind {
        case .otherMember:
            metadata["former"] = "\(takeover.member ?? "")"
            logger.warning(
                "the data directory was another member's; its messages may be handled twice",
                metadata: metadata
            )
        case .backup:
            logger.warning(
                "the journal is a restored backup; later messages are missing",
                metadata: metadata
            )
        case .copy:
            logger.warning(
                "the journal is a copy; what the original has received since is missing",
                metadata: metadata
            )
        case .deleted:
            logger.warning("the former journal is gone; the node starts without its data")
        }
    }

    /// The members from before a restart, which the node dials at its start.
    func formerMembers(
        in journal: JournalStore?
    ) async throws(StartFailure) -> [(name: String, address: String)] {
        // `--join-once` must reach an address of `--join`, and no other.
        guard let journal, !configuration.joinOnce else { return [] }
        do throws(JournalError) {
            return try await MemberMemory.formerMembers(in: journal, limit: Self.formerMemberLimit)
        } catch {
            throw StartFailure(error)
        }
    }

    /// Makes the feed, which keeps messages in the journal if there is one.
    func makeFeed(_ journal: JournalStore?) async throws(StartFailure) -> Feed {
        guard let journal else { return Feed(limits: configuration.feedLimits) }
        do throws(JournalError) {
            return try await Feed.keeping(
                in: journal,
                limits: configuration.feedLimits,
                logger: logger
            )
        } catch {
            throw StartFailure(error)
        }
    }

    /// Reads the registered instances and the drains from before a restart.
    func makeInstanceStore(_ journal: JournalStore?) async throws(StartFailure) -> InstanceStore? {
        guard let journal else { return nil }
        do { return try await InstanceStore(journal) } catch { throw StartFailure(error) }
    }

    /// Reads which services had announced which hostnames before a restart.
    func openClaims() throws(StartFailure) -> ClaimFile? {
        guard let path = configuration.dataDirectory.map({ $0 + "/hostnames" }) else { return nil }
        do { return try ClaimFile(at: path, logger: logger) } catch {
            throw .configuration("cannot read \(path): \(error)", nextStep: "restore or delete it")
        }
    }

    /// Makes the history of members, which goes on in the journal if there is one.
    func makeHistory(_ journal: JournalStore?) async throws(StartFailure) -> MemberHistory {
        let retention = configuration.gateway.retention
        guard let journal else { return MemberHistory(retention: retention) }
        do throws(JournalError) {
            return try await MemberHistory.keeping(in: journal, retention: retention)
        } catch {
            throw StartFailure(error)
        }
    }
}
