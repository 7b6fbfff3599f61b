// SPDX-License-Identifier: Apache-2.0

import Determinism
import MemberAddresses
import Membership
import Reactor
import Wire

/// The program's requests that the participant completes later: metadata, broadcasts and pings.
final class ParticipantRequests {
    private unowned let node: NodeLoop
    private var lastRequest: UInt64 = 0
    private var updates = PendingRequests<Result<Void, UpdateError>>()
    private var broadcasts = PendingRequests<Result<BroadcastOutcome, BroadcastError>>()
    private var pings: [RequestID: Promise<Result<Duration, PingError>>] = [:]

    init(_ node: NodeLoop) { self.node = node }

    var openPings: Int { pings.count }

    /// Drops all promises, which then say that the node has stopped.
    func shutDown() { (updates, broadcasts, pings) = (PendingRequests(), PendingRequests(), [:]) }

    private func nextRequest() -> RequestID {
        lastRequest += 1
        return RequestID(rawValue: lastRequest)
    }

    // MARK: Metadata

    func updateMetadata(
        _ bytes: [UInt8],
        timeout: Duration,
        _ answer: Promise<Result<Void, UpdateError>>
    ) {
        defer { node.scheduleFlush() }
        let request = nextRequest()
        do throws(UpdateRefusal) {
            let announced = node.settings.announced(bytes)
            let outputs = try node.participant.updateMetadata(
                announced,
                for: request,
                at: node.loop.now
            )
            let timer = node.loop.schedule(at: node.loop.now + timeout) { [weak self] in
                guard let self else { return }
                updates.remove(request, on: node.loop)?.fulfil(.failure(.timedOut))
            }
            updates.add(request, answer, timer: timer)
            node.run(outputs)
        } catch {
            switch error {
            case .metadataTooLong(let bytes, let limit):
                answer.fulfil(.failure(.metadataTooLarge(bytes: bytes, limit: limit)))
            case .leaving: answer.fulfil(.failure(.leaving))
            }
        }
    }

    func updateEnded(_ request: RequestID) {
        updates.remove(request, on: node.loop)?.fulfil(.success(()))
    }

    // MARK: Broadcasts

    func broadcast(
        _ payload: [UInt8],
        name: String?,
        timeout: Duration,
        _ answer: Promise<Result<BroadcastOutcome, BroadcastError>>
    ) {
        let request = nextRequest()
        do throws(BroadcastRefusal) {
            let name = name.map { MemberName($0) }
            let outputs = try node.participant.broadcast(payload, name: name, for: request)
            let timer = node.loop.schedule(at: node.loop.now + timeout) { [weak self] in
                guard let self else { return }
                broadcasts.remove(request, on: node.loop)?.fulfil(.failure(.timedOut))
            }
            broadcasts.add(request, answer, timer: timer)
            node.run(outputs)
        } catch {
            answer.fulfil(BroadcastError(error).map { .failure($0) } ?? .success(.nobodyElse))
        }
        node.scheduleFlush()
    }

    /// Queues a broadcast for gossip, without an answer at its end.
    ///
    /// - Returns: the number of members that may receive it.
    func queueBroadcast(_ payload: [UInt8]) -> Result<Int, BroadcastError> {
        defer { node.scheduleFlush() }
        do throws(BroadcastRefusal) {
            node.run(try node.participant.broadcast(payload, for: nextRequest()))
            return .success(node.participant.directory.others.count)
        } catch {
            return BroadcastError(error).map { .failure($0) } ?? .success(0)
        }
    }

    func broadcastEnded(_ request: RequestID, _ ending: BroadcastEnding) {
        guard let answer = broadcasts.remove(request, on: node.loop) else { return }
        switch ending {
        case .sent: answer.fulfil(.success(.told))
        case .replaced: answer.fulfil(.success(.replaced))
        case .tooLong:
            answer.fulfil(.failure(.payloadTooLarge(limit: node.participant.broadcastLimit)))
        }
    }

    // MARK: Pings

    func ping(
        _ target: PingTarget,
        timeout: Duration?,
        _ answer: Promise<Result<Duration, PingError>>
    ) {
        defer { node.scheduleFlush() }
        do throws(PingError) {
            let (endpoint, name) = try resolve(target)
            let request = nextRequest()
            do throws(PingRefusal) {
                let outputs = try node.participant.ping(
                    endpoint,
                    named: name,
                    for: request,
                    timeout: timeout ?? node.participant.settings.probeTimeout,
                    at: node.loop.now
                )
                pings[request] = answer
                node.run(outputs)
            } catch {
                switch error {
                case .tooMany(let limit): throw .tooMany(limit: limit)
                }
            }
        } catch {
            answer.fulfil(.failure(error))
        }
    }

    private func resolve(_ target: PingTarget) throws(PingError) -> (Endpoint, MemberName) {
        switch target {
        case .member(let name):
            guard let member = node.participant[MemberName(name)] else {
                throw .unknownMember(name)
            }
            return (member.endpoint, member.name)
        case .address(let text, let name):
            guard let address = try? JoinAddress(text, defaultPort: 0),
                let literal = address.literal,
                literal.port != 0
            else { throw .invalidAddress(text) }
            node.zones.given(literal)
            return (Endpoint(literal), MemberName(name))
        }
    }

    func pingEnded(_ request: RequestID, _ result: PingAnswer?) {
        guard let answer = pings.removeValue(forKey: request) else { return }
        answer.fulfil(result.map { .success($0.roundTrip) } ?? .failure(.noAnswer))
    }
}

/// The promises for requests that the participant has not completed, each with its timeout.
private struct PendingRequests<Value: Sendable> {
    private var requests: [RequestID: (promise: Promise<Value>, timer: TimerID)] = [:]

    mutating func add(_ request: RequestID, _ promise: Promise<Value>, timer: TimerID) {
        requests[request] = (promise, timer)
    }

    /// Removes a request and cancels its timeout; returns `nil` if it has timed out.
    mutating func remove(_ request: RequestID, on loop: EventLoop) -> Promise<Value>? {
        guard let (promise, timer) = requests.removeValue(forKey: request) else { return nil }
        loop.cancel(timer)
        return promise
    }
}
