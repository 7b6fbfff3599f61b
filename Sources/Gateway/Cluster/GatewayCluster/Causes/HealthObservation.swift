// SPDX-License-Identifier: Apache-2.0

package import GatewayAPI
package import Memberlist
import TextForms

/// Puts what led to a change of a member into words, for `GET /history`.
extension EvidenceBody {
    /// Puts an observation into words: a sentence for each thing that was tried or heard.
    package static func describing(_ observation: MemberObservation) -> [EvidenceBody] {
        let at = Timestamp.rfc3339(unixMilliseconds: observation.at.unixMilliseconds)
        return observation.fact.parts.map {
            EvidenceBody(at: at, kind: $0.kind, by: $0.by, result: $0.result, text: $0.text)
        }
    }
}

/// One sentence of evidence, without its time.
private struct EvidencePart {
    var kind: String
    /// The member that pinged or accused; `nil` for this node.
    var by: String?
    var result: String?
    var text: String

    init(_ kind: String, by: String? = nil, result: String? = nil, _ text: String) {
        self.kind = kind
        self.by = by
        self.result = result
        self.text = text
    }
}

extension MemberObservation.Fact {
    fileprivate var parts: [EvidencePart] {
        switch self {
        case .probeMissed(let probe): return probe.parts
        case .accused(let name):
            // The table of a push/pull does not say who accuses.
            guard !name.isEmpty else {
                return [
                    EvidencePart(
                        "accusation",
                        "Another member reported that it does not respond."
                    )
                ]
            }
            return [
                EvidencePart("accusation", by: name, "\(name) reported that it does not respond.")
            ]
        case .suspicionExpired(let time, let confirmations):
            let others = "\(confirmations) more \(confirmations == 1 ? "member" : "members")"
            let agreed = confirmations == 0 ? "" : "; \(others) had reported the same"
            let text = "It did not refute the suspicion within \(roughly(time))\(agreed)."
            return [EvidencePart("timeout", text)]
        case .declaredDead(let name):
            return [EvidencePart("declaration", by: name, "\(name) declared it dead.")]
        case .crashed(let name):
            let text =
                "\(name ?? "This node") declared it dead immediately, because its port refuses "
                + "connections and it does not respond to pings."
            return [EvidencePart("declaration", by: name, result: "refused", text)]
        case .refuted:
            // Also true of a member that has restarted, and was never suspect.
            return [EvidencePart("refutation", "It announced itself again, so it is alive.")]
        case .nameClaimed(let address):
            let text = "Another node, at \(address), uses its name."
            return [EvidencePart("claim", result: address, text)]
        case .nameVoted(let isOwn, let votes, let all, let address):
            let text =
                all == 0
                ? "Members were asked which node has the name; none responded."
                : "Members were asked which node has the name; \(votes) of \(all) answers name "
                    + "this one."
            return [EvidencePart("vote", result: isOwn ? "own" : address, text)]
        }
    }
}

extension MissedProbe {
    fileprivate var parts: [EvidencePart] {
        var parts = [EvidencePart("ping", result: "no-answer", "A ping over UDP got no response.")]
        parts += helpers.map(\.part)
        if let text = streamPing.text {
            parts.append(EvidencePart("tcp-ping", result: streamPing.rawValue, text))
        }
        parts.append(contact.part)
        if let pause {
            let text = "This node was paused for \(roughly(pause)) shortly before."
            parts.append(EvidencePart("own-state", result: "paused", text))
        } else if healthScore > 0 {
            let text = "This node's own health score was \(healthScore); 0 is healthy."
            parts.append(EvidencePart("own-state", result: "impaired", text))
        }
        return parts
    }
}

extension MissedProbe.Helper {
    fileprivate var part: EvidencePart {
        let text =
            switch answer {
            case .reached: "\(name) was asked to ping it, and got a response."
            case .notReached: "\(name) was asked to ping it, and got no response either."
            case .refused: "\(name) was asked to try it, and its connection was refused too."
            case .silent: "\(name) was asked to ping it, but did not report a result."
            }
        return EvidencePart("indirect-ping", by: name, result: answer.rawValue, text)
    }
}

extension MissedProbe.StreamPing {
    /// `nil` if no ping was sent over TCP.
    fileprivate var text: String? {
        switch self {
        case .answered: "It responded to a ping over TCP."
        case .refused: "The TCP connection was refused."
        case .unanswered: "It accepted a TCP connection, but did not respond."
        case .stranger: "A TCP connection was accepted, and then closed or got a wrong response."
        case .timedOut: "No TCP connection was made in time."
        case .noRoute: "There is no route to its address."
        case .notTried: nil
        }
    }
}

extension MissedProbe.Contact {
    fileprivate var part: EvidencePart {
        let (result, text) =
            switch self {
            case .none: ("none", "No packets came from it during that time.")
            case .heard: ("heard", "Packets came from it during that time.")
            case .otherKey:
                (
                    "other-key",
                    "Packets from its address are unencrypted, or need a key that this node does "
                        + "not have."
                )
            case .otherLabel: ("other-label", "Packets from its address have another label.")
            case .heardFrom(let source):
                ("other-address", "Its packets came from \(source), not from its address.")
            }
        return EvidencePart("packets", result: result, text)
    }
}
