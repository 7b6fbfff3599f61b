// SPDX-License-Identifier: Apache-2.0

package import Memberlist
import ServiceRouting
import Synchronization
import Wire

/// What the catalogue needs beside the members' tags: their records, and this node's instances.
///
/// It also queues the changes for `CatalogFollower`.
package final class RecordStore: Sendable {
    struct Contents: Sendable {
        var held = NameMap<CachedServiceRecord>()
        /// `nil` until this node has announced instances.
        var own: [ServiceOffer]?
        /// False for an observer and a node without lanes, which read only tags.
        var fetches: Bool = false
    }

    struct Change: Sendable {
        let name: String
        /// `nil` if only the member's instances have changed.
        var member: Member?
        /// `Contents.own` at that time.
        var own: [ServiceOffer]?
    }

    private struct State: Sendable {
        var contents = Contents()
        var queue: [Change] = []
        /// Where the changes of each member are in `queue`.
        var indices: [String: [Int]] = [:]
    }

    /// Queued changes of one member; further ones are merged into the last.
    private static let changeLimit: Int = 4

    /// Has an element after each change of the records or the members.
    let news: AsyncStream<Void>
    private let signal: AsyncStream<Void>.Continuation
    private let state = Mutex(State())
    private let changes = Atomic<UInt64>(0)

    init() { (news, signal) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1)) }

    deinit { signal.finish() }

    var contents: Contents { state.withLock { $0.contents } }
    /// A part of the roster's version.
    var changeCount: UInt64 { changes.load(ordering: .acquiring) }

    func enableFetching() { state.withLock { $0.contents.fetches = true } }

    func hold(_ held: CachedServiceRecord, of name: String) {
        change(name) { $0.held[MemberName(name)] = held == CachedServiceRecord() ? nil : held }
    }

    func setOwn(_ offers: [ServiceOffer], of name: String) { change(name) { $0.own = offers } }

    private func change(_ name: String, _ body: (inout Contents) -> Void) {
        state.withLock { body(&$0.contents) }
        changes.add(1, ordering: .releasing)
        enqueue(name, nil)
        wake()
    }

    /// Queues the change of a member; call `wake()` once the roster shows it.
    package func hear(_ event: MemberEvent) {
        if case .conflict = event { return }
        enqueue(event.member.name, event.member)
    }

    package func wake() { signal.yield() }

    private func enqueue(_ name: String, _ member: Member?) {
        state.withLock { state in
            var change = Change(name: name, member: member, own: state.contents.own)
            if let last = state.indices[name]?.dropFirst(Self.changeLimit - 1).first {
                change.member = member ?? state.queue[last].member
                state.queue[last] = change
            } else {
                state.indices[name, default: []].append(state.queue.count)
                state.queue.append(change)
            }
        }
    }

    func takeChanges() -> [Change] {
        state.withLock { state in
            state.indices = [:]
            return exchange(&state.queue, with: [])
        }
    }
}
