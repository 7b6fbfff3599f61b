// SPDX-License-Identifier: Apache-2.0

package import Reactor
import Wire

/// Why a look brought no view (docs/internals/other-transports.md §4.2).
package enum LookFailure: Error, Hashable, Sendable {
    /// The address is outside the allowed networks, and was not asked.
    case notAllowed
    /// A table may not lead to such an address, so it was not asked.
    case notDialled
    /// No transport worked at the first member, so this one was not asked.
    case transportUnknown
    /// No connection was made: it was refused, had no route, or timed out.
    case unreachable(Errno)
    /// This machine could not try.
    case local(Errno)
    /// The connection was closed or reset without a byte.
    case closed
    /// The connection was made, and no byte came in time.
    case silent
    /// The answer began, and did not end in time.
    case slow
    case tooLarge
    /// The answer is encrypted, and no key was given.
    case keyNeeded
    case wrongKey
    /// The answer is not encrypted, and a key was given.
    case notEncrypted
    /// TLS failed, in OpenSSL's words.
    case tls(String)
    /// The member answered with this error text.
    case refused(String)
    case malformed(String)
    /// The survey holds too much of other members' answers to take this one.
    case surveyFull

    /// Whether the address was dialled; otherwise the failure says nothing about the member.
    package var wasAsked: Bool {
        switch self {
        case .notAllowed, .notDialled, .transportUnknown, .local: false
        default: true
        }
    }

    /// Whether the member's machine took no connection.
    package var isUnreachable: Bool { if case .unreachable = self { true } else { false } }

    /// What happened and what to do, without a full stop; foreign text in it is not escaped.
    package var sentence: String {
        switch self {
        case .notAllowed: "not asked: the address is outside --cidrs-allowed"
        case .notDialled: "not asked: the address does not lead from here to one other machine"
        case .transportUnknown: "not asked, because each wrong guess is an error in a member's log"
        case .unreachable(let error): "cannot connect: \(error)"
        case .local(let error): "this machine cannot open a connection: \(error)"
        case .closed:
            "it closed the connection without an answer; check --label, --kind, and whether it "
                + "needs TLS"
        case .silent:
            "it took the connection and did not answer in time; it may be stopped or slow, or it "
                + "needs TLS"
        case .slow: "its answer did not end in time"
        case .tooLarge:
            "its answer has more than \(LookSettings.answerBytes >> 20) MiB or "
                + "\(LookSettings.tableMembers) members"
        case .keyNeeded: "its gossip is encrypted; pass the key with --key or --keyring"
        case .wrongKey: "it has another key; check --key or --keyring"
        case .notEncrypted: "its gossip is not encrypted; leave out --key and --keyring"
        case .tls(let words): "TLS failed: \(words); check the certificates, and the name in them"
        case .refused(let text): "it answered with an error: \(text)"
        case .malformed(let words): "its answer is broken: \(words)"
        case .surveyFull: "its answer was dropped, because the others take too much memory"
        }
    }

    init(_ error: StreamError) {
        switch error {
        case .encrypted: self = .keyNeeded
        case .unencrypted: self = .notEncrypted
        case .encryption(.noKeyFits): self = .wrongKey
        case .lengthRefused(_, let announced, _) where announced > 0: self = .tooLarge
        case .decompression(.tooLarge): self = .tooLarge
        case .unknownType(UInt8(ascii: "H")):
            self = .malformed("this is an HTTP port, not the gossip port")
        case .unknownType(0x15): self = .tls("the member speaks TLS, and no certificate was given")
        default: self = .malformed(error.description)
        }
    }
}
