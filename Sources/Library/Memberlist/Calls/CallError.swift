// SPDX-License-Identifier: Apache-2.0

import JSONText
package import Messaging

/// Why a call has no reply, or only a part of one.
///
/// If the handler of a served method throws one of these, its caller learns it: `failed` with its
/// text, `busy`, `unknownMethod`, and `tooLarge` as `requestTooLarge`. For any other error the
/// caller gets `failed` with an empty text.
public enum CallError: Error, Sendable, Hashable {
    // MARK: The call was not carried out

    /// No member has this name.
    case unknownMember(String)
    /// The member is dead or has left.
    case memberNotAlive(String)
    /// The member, or this node, has no lanes (``NodeSettings/lanes``). Stock peers have none.
    case notCapable(String)
    /// The member was not reached in time.
    case unreachable
    /// Too many calls are under way at this node or at the member. Try again later.
    case busy
    /// The member does not serve the method.
    case unknownMethod
    /// The name of the method must have 1 to 255 bytes of UTF-8.
    case invalidMethod(bytes: Int, limit: Int)
    /// The body is larger than the method accepts.
    case requestTooLarge

    // MARK: The call may have been carried out

    /// The time is over.
    case timedOut
    /// The member has given the call up, has restarted, or is dead.
    case lost
    /// The method has failed, with a text of at most 4,096 bytes, which can contain anything.
    case failed(String)
    /// The body that was read exceeds the reader's limit. If it was a reply, the call was carried
    /// out.
    case tooLarge(limit: Int)
    /// The other side refuses the rest of the body that is written. The call continues.
    case notWanted
    /// The task was cancelled, and with it the call.
    case cancelled
    /// The node has shut down.
    case stopped
}

extension CallError {
    /// Bytes of the text in `failed`.
    static let messageLimit = 4_096

    init(_ failure: CallFailure, member: String) {
        self =
            switch failure {
            case .unknownMember: .unknownMember(member)
            case .memberNotAlive: .memberNotAlive(member)
            case .notCapable: .notCapable(member)
            case .unreachable: .unreachable
            case .deadline: .timedOut
            case .cancelled, .forgotten: .lost
            case .tooLarge(let bytes, let limit): .invalidMethod(bytes: bytes, limit: limit)
            case .overloaded: .busy
            case .stopped: .stopped
            }
    }

    /// Returns `nil` for the status `ok`.
    package init?(_ status: LaneStatus, _ message: [UInt8]) {
        switch status {
        case .ok: return nil
        case .busy: self = .busy
        case .unknownMethod: self = .unknownMethod
        case .deadline: self = .timedOut
        case .cancelled: self = .lost
        case .tooLarge: self = .requestTooLarge
        default: self = .failed(String(decoding: message.prefix(Self.messageLimit), as: UTF8.self))
        }
    }

    /// The reply to the caller of a method that has thrown this error.
    var status: (LaneStatus, message: [UInt8]) {
        switch self {
        case .busy: (.busy, [])
        case .unknownMethod: (.unknownMethod, [])
        case .tooLarge: (.tooLarge, [])
        case .failed(let message): (.failed, Array(message.utf8.prefix(Self.messageLimit)))
        default: (.failed, [])
        }
    }
}

extension CallError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .unknownMember(let name): "no member has the name \(PrintableText.escaping(name))"
        case .memberNotAlive(let name): "dead or left: \(PrintableText.escaping(name))"
        case .notCapable(let name):
            "\(PrintableText.escaping(name)) cannot be called: it does not run pingd, or lanes are "
                + "turned off"
        case .unreachable: "the member could not be reached; nothing was done"
        case .busy: "too many calls are in progress; nothing was done"
        case .unknownMethod: "no program there serves the method; nothing was done"
        case .invalidMethod(let bytes, let limit):
            "the name of the method has \(bytes) bytes; use 1 to \(limit)"
        case .requestTooLarge: "the request is larger than the method accepts"
        case .timedOut: "no reply in time; the call may have been carried out"
        case .lost: "the member has lost the call, which may have been carried out"
        case .failed(""): "the method failed without a reason"
        case .failed(let message): "the method failed: \(PrintableText.escaping(message))"
        case .tooLarge(let limit): "the body is larger than \(limit) bytes"
        case .notWanted: "the other side does not want the rest of the body"
        case .cancelled: "the task that waited for the reply was cancelled"
        case .stopped: "the node has stopped"
        }
    }
}

/// Why a method cannot be served.
public enum ServeError: Error, Sendable, Equatable {
    /// The name must have 1 to 255 bytes of UTF-8.
    case invalidMethod(bytes: Int, limit: Int)
    /// Every node answers `ping` and `echo` itself.
    case builtIn(String)
    /// The node has shut down.
    case stopped
}

extension ServeError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .invalidMethod(let bytes, let limit):
            "the name of the method has \(bytes) bytes; use 1 to \(limit)"
        case .builtIn(let name):
            "every node serves \(PrintableText.escaping(name)) itself; choose another name"
        case .stopped: "the node has stopped"
        }
    }
}
