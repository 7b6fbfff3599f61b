// SPDX-License-Identifier: Apache-2.0

import Determinism
import Reactor
import Wire
import WireSecurity

/// Finds out whether a peer has a key, without changing anything at either node.
///
/// A check is an encrypted ping over a stream, with a random sequence number. Only a peer that can
/// decrypt it knows the number for its ack, which it may send unencrypted.
final class KeyChecks {
    typealias Completion = (StreamFailure?) -> Void

    private static let timeout: Duration = .seconds(5)

    private unowned let node: NodeLoop
    private let resolver: Resolver
    private var streams: [UInt64: OutboundStream] = [:]
    private var lastStream: UInt64 = 0

    init(_ node: NodeLoop, resolver: Resolver) {
        self.node = node
        self.resolver = resolver
    }

    var count: Int { streams.count }

    func shutDown() { for stream in Array(streams.values) { stream.abandon(.stopped) } }

    /// Checks for the primary key of `keyring`; `completion` gets `nil` if the peer has it.
    ///
    /// - `name`: the member that must answer; empty for any.
    func check(
        _ keyring: Keyring,
        of name: MemberName,
        at address: SocketAddress,
        _ completion: @escaping Completion
    ) {
        var settings: NodeSettings = node.settings
        settings.verifyOutgoing = true
        let framing = Framing(settings, keyring, protocolVersion: settings.protocolVersion)
        let number = SequenceNumber(rawValue: .random(in: .min ... .max))
        lastStream += 1
        node.counters[.streamsDialled] += 1
        do throws(Errno) {
            let stream = try OutboundStream(
                on: node.loop,
                to: address,
                request: framing.streamEncoder.request(
                    .ping(Ping(sequenceNumber: number, node: name))
                ),
                until: .answered(framing.streamDecoder(.dialer, limits: node.streamLimits))
            ) { [weak self, id = lastStream] result in
                self?.streams[id] = nil
                switch result {
                case .success(.ack(let ack)?) where ack.sequenceNumber == number: completion(nil)
                case .success(.error(let message)?): completion(.refused(message))
                case .success: completion(.unexpectedAnswer)
                case .failure(let failure): completion(failure)
                }
            }
            streams[lastStream] = stream
            stream.start(deadline: node.loop.now + Self.timeout)
        } catch {
            completion(.dial(error))
        }
    }

    /// Checks the peer at a join address, and answers with the reason of a failure.
    func check(_ key: [UInt8], at text: String, _ answer: Promise<String?>) {
        guard let address = try? JoinAddress(text, defaultPort: node.boundAddress.port),
            let keyring = try? Keyring([key])
        else { return answer.fulfil("the key or the address is not valid") }
        let name = MemberName(address.name ?? "")
        resolver.resolve(address) { [remote = node.loop.remote] result in
            switch result {
            case .failure(let error): answer.fulfil(error.sentence)
            case .success(let found):
                remote.postToNode {
                    $0.keyChecks.check(keyring, of: name, atAny: found[...], answer)
                }
            }
        }
    }

    private func check(
        _ keyring: Keyring,
        of name: MemberName,
        atAny addresses: ArraySlice<SocketAddress>,
        _ answer: Promise<String?>
    ) {
        guard let first = addresses.first else { return answer.fulfil("it has no address") }
        check(keyring, of: name, at: first) { [weak self] failure in
            guard let failure else { return answer.fulfil(nil) }
            if case .dial = failure, addresses.count > 1, let self {
                return check(keyring, of: name, atAny: addresses.dropFirst(), answer)
            }
            if case .malformed(.encryption(.noKeyFits)) = failure {
                return answer.fulfil(
                    failure.sentence + ", so the invitation is outdated, or its address leads to "
                        + "another node; run pingctl invite again"
                )
            }
            let advice: String? = JoinAdvice.forFailure(failure, isConnected: false)
            answer.fulfil([failure.sentence, advice].compactMap(\.self).joined(separator: "; "))
        }
    }
}

extension Node {
    /// Why the peer at a join address does not accept this key, without a full stop; `nil` if it
    /// does.
    package func refusal(ofKey key: [UInt8], at address: String) async -> String? {
        await answer(ifStopped: "the node has stopped") { $0.keyChecks.check(key, at: address, $1) }
    }
}
