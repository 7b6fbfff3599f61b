// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// A sequence of what happens at a node from the moment the subscription was made.
///
/// The sequence ends when the node shuts down, or when the reading task is cancelled. A reader that
/// falls too far behind gets the elements that were kept, all of them in order, and then an error.
/// Give each reader a subscription of its own: two readers of one would share its elements.
public struct Subscription<Element: Sendable>: AsyncSequence, Sendable {
    /// The error that ends the sequence of a reader that fell behind.
    public typealias Failure = SubscriptionError

    /// Reads the elements one by one.
    public struct Iterator: AsyncIteratorProtocol {
        fileprivate var elements: AsyncThrowingStream<Element, any Error>.Iterator

        /// Waits for the next element; returns `nil` at the end of the sequence.
        public mutating func next(
            isolation actor: isolated (any Actor)?
        ) async throws(SubscriptionError) -> Element? {
            do {
                return try await elements.next(isolation: actor)
            } catch let error as SubscriptionError {
                throw error
            } catch {
                // `Publisher` throws no other error into the stream.
                return nil
            }
        }
    }

    fileprivate let elements: AsyncThrowingStream<Element, any Error>

    /// Begins to read.
    ///
    /// Call this once per subscription.
    public func makeAsyncIterator() -> Iterator {
        Iterator(elements: elements.makeAsyncIterator())
    }
}

/// Why a subscription ended although its node goes on.
public enum SubscriptionError: Error, Sendable, Equatable {
    /// The reader was too slow. It has read everything up to here, and lost what came later.
    case fellBehind(limit: Int)
}

extension SubscriptionError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .fellBehind(let limit): "the reader was more than \(limit) elements behind"
        }
    }
}

/// The subscribers of a node, by what they read.
struct Subscribers: Sendable {
    let events: Publisher<MemberEvent>
    let messages: Publisher<ReceivedMessage>
    let probes: Publisher<ProbeReply>
    let userEvents: Publisher<SerfEvent>
    let queries: Publisher<SerfQuery>

    /// - Parameter bufferLimit: elements that a reader may leave unread.
    init(bufferLimit: Int) {
        events = Publisher(bufferLimit: bufferLimit)
        messages = Publisher(bufferLimit: bufferLimit)
        probes = Publisher(bufferLimit: bufferLimit)
        userEvents = Publisher(bufferLimit: bufferLimit)
        queries = Publisher(bufferLimit: bufferLimit)
    }

    func finish() {
        events.finish()
        messages.finish()
        probes.finish()
        userEvents.finish()
        queries.finish()
    }
}

/// Hands each element to every subscription, and never waits for a reader.
///
/// A lock guards it, not the node's mailbox: so a subscription gets everything that happens after
/// the call that made it.
final class Publisher<Element: Sendable>: Sendable {
    private struct State {
        var readers: [UInt64: AsyncThrowingStream<Element, any Error>.Continuation] = [:]
        var lastID: UInt64 = 0
        var isFinished = false
    }

    private let bufferLimit: Int
    private let state = Mutex(State())

    init(bufferLimit: Int) { self.bufferLimit = bufferLimit }

    func subscribe() -> Subscription<Element> {
        let (stream, reader) = AsyncThrowingStream<Element, any Error>
            .makeStream(bufferingPolicy: .bufferingOldest(bufferLimit))
        state.withLock { state in
            guard !state.isFinished else { return reader.finish() }
            state.lastID += 1
            state.readers[state.lastID] = reader
        }
        return Subscription(elements: stream)
    }

    /// Whether an element reaches a subscription.
    var hasReaders: Bool { state.withLock { !$0.readers.isEmpty } }

    /// Returns how many readers had fallen behind; their sequences end.
    func publish(_ element: Element) -> UInt64 {
        state.withLock { state in
            var lost: UInt64 = 0
            for (id, reader) in state.readers {
                switch reader.yield(element) {
                case .enqueued: break
                case .dropped:
                    lost += 1
                    reader.finish(throwing: SubscriptionError.fellBehind(limit: bufferLimit))
                    state.readers[id] = nil
                case .terminated: state.readers[id] = nil
                @unknown default: break
                }
            }
            return lost
        }
    }

    /// Ends every sequence, and those of later subscriptions at once.
    func finish() {
        state.withLock { state in
            for reader in state.readers.values { reader.finish() }
            state = State(isFinished: true)
        }
    }
}
