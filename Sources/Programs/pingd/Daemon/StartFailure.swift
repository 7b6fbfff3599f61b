// SPDX-License-Identifier: Apache-2.0

import GatewayRequests
import Glibc
import Journal
import Memberlist
import Reactor
import Terminal

/// Why pingd does not start, or ends without having done what it was started for.
struct StartFailure: Error, Equatable {
    /// One line, without the program's name.
    var sentence: String
    var exitStatus: DaemonExit
    /// Whether this machine has no such address, which it may still get.
    var lacksAddress = false

    static func configuration(_ problem: String, nextStep: String) -> StartFailure {
        configuration(quoting: FailureText(problem, nextStep: nextStep).sentence)
    }

    /// Passes on the sentence of another error, which contains the next step.
    static func configuration(quoting sentence: String) -> StartFailure {
        StartFailure(sentence: sentence, exitStatus: .configuration)
    }
}

/// Refusals of settings that are wrong only together; they name the first that was given.
extension Configuration {
    func refusal(of names: [String], _ problem: String, nextStep: String, ofTarget: Bool = false)
        -> StartFailure
    {
        let error = SettingError(problem, nextStep: nextStep, ofTarget: ofTarget)
        return StartFailure(error, at: given.origin(of: names))
    }

    func refusal(of names: [String], quoting sentence: String, ofTarget: Bool = false)
        -> StartFailure
    {
        StartFailure(
            SettingError(quoting: sentence, ofTarget: ofTarget),
            at: given.origin(of: names)
        )
    }
}

extension StartFailure {
    /// A wrong flag is wrong usage, unless the file or socket that it names is wrong.
    init(_ error: SettingError, at setting: Origin) {
        let origin: Origin = error.origin ?? setting
        let isUsage = if case .flag = origin { !error.isOfTarget } else { false }
        // A URL's password is hidden, since `status` shows the reason of a failed reload.
        var sentence: String = error.sentence
        if let scheme = sentence.firstRange(of: "://"),
            let end = sentence[scheme.upperBound...].prefix(while: { $0 != " " }).lastIndex(of: "@")
        {
            sentence.replaceSubrange(scheme.upperBound..<end, with: "...")
        }
        self.init(
            sentence: "\(origin): \(sentence)",
            exitStatus: isUsage ? .usage : .configuration
        )
    }

    /// `nil` unless the node has stopped because another member has its name.
    init?(nameLostBy node: Node) {
        guard let holder = node.readiness.nameHolder else { return nil }
        let text = FailureText(
            "the cluster knows another member by the name \(node.snapshot.localName), at \(holder)",
            nextStep: "start this node with another --name, or stop that member permanently and "
                + "remove it from the cluster"
        )
        self.init(sentence: text.sentence, exitStatus: .nameTaken)
    }

    init(_ error: JournalError) {
        let exitStatus: DaemonExit =
            switch error {
            case .directory, .inUse, .newer, .foreign, .empty, .corrupt, .cannotOpen, .readOnly:
                .configuration
            default: .system
            }
        var sentence: String = "\(error) (--data-dir)"
        // systemd sets the variable for a unit with StateDirectory=.
        if error.isForbidden, getenv("STATE_DIRECTORY") != nil {
            sentence += "; " + ServiceUnit.volumeAdvice
        }
        self.init(sentence: sentence, exitStatus: exitStatus)
    }

    init(_ error: NodeStartError) {
        let (flag, exitStatus): (String, DaemonExit) =
            switch error {
            case .invalidName: (" (--name)", .configuration)
            case .invalidBindAddress, .addressInUse, .permissionDenied, .addressNotAvailable:
                (" (--bind)", .configuration)
            case .invalidAdvertiseAddress, .noPrivateAddress: (" (--advertise)", .configuration)
            case .metadataTooLarge: (" (--meta)", .configuration)
            case .labelTooLong: (" (--label)", .configuration)
            case .invalidKeyLength: (" (--key, --keyring)", .configuration)
            case .invalidProtocolVersion: (" (--protocol-version)", .configuration)
            case .invalidDelegateVersions: (" (--delegate-protocol-version)", .configuration)
            case .advertisedAddressNotAllowed: (" (--cidrs-allowed)", .configuration)
            // Its sentence names the settings itself.
            case .impossible: ("", .configuration)
            case .system: ("", .system)
            }
        self.init(sentence: "\(error)\(flag)", exitStatus: exitStatus)
        switch error {
        case .addressNotAvailable, .noPrivateAddress: lacksAddress = true
        default: break
        }
    }

    init(_ error: GatewayStartError) {
        let flag =
            switch error {
            // Its sentence names the flags itself.
            case .openBindWithoutToken: ""
            case .emptyToken, .unusableToken: " (--http-token-file)"
            case .threadsOutOfRange: " (--http-threads)"
            case .invalidHostName: " (--http-host)"
            case .notAnAddress, .addressInUse, .permissionDenied, .addressNotAvailable,
                .unixPathOccupied, .unixPathInvalid, .notAListener, .system:
                " (--http)"
            case .ofProxy(.openBindWithoutToken): ""
            case .ofProxy: " (--proxy-listen)"
            case .ofSQS: " (--sqs)"
            case .ofPublic: " (--public-listen)"
            }
        self.init(
            sentence: "\(error)\(flag)",
            exitStatus: error.isUsersConfiguration ? .configuration : .system
        )
        switch error {
        case .addressNotAvailable, .ofProxy(.addressNotAvailable), .ofPublic(.addressNotAvailable),
            .ofSQS(.addressNotAvailable):
            lacksAddress = true
        default: break
        }
    }
}

extension JournalError {
    fileprivate var isForbidden: Bool {
        switch self {
        case .directory(_, let error): [EROFS, EACCES].contains(error.code)
        case .readOnly: true
        default: false
        }
    }
}

/// The exit codes of pingd; those from 64 on are those of sysexits(3).
enum DaemonExit: Int32 {
    case done = 0
    /// With `--join-once`, no node could be reached; with `--reload`, the node did not answer.
    case nobodyReached = 1
    /// A flag is wrong.
    case usage = 64
    /// The system refused descriptors, memory or threads.
    case system = 71
    /// Another member has the node's name. After a restart the node could take it from that member.
    case nameTaken = 77
    /// A variable, the configuration file, or a file that a setting names is wrong.
    case configuration = 78
}

extension DaemonExit {
    /// For `--help`.
    static let help = """
        EXIT CODES
          0    left the cluster and stopped, after SIGTERM, SIGINT or POST /leave
          1    --join-once or --reload, and no node responded
          64   a flag is wrong
          71   the system has no descriptors, memory, threads or disk space left
          77   another member has this name; do not restart without another --name
          78   a setting cannot work: a wrong value, a file, a port that is in use
          130, 143  stopped immediately by a second SIGINT or SIGTERM
        """
}
