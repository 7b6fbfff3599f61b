// SPDX-License-Identifier: Apache-2.0

import Dispatch
import Gateway
import GatewayTraffic
import Glibc
import Logging

/// Notices changes of the sites' password files, so that a removed user loses access by itself.
///
/// `htpasswd` rewrites a file in place, so one is read only when two looks have found it the same.
struct PasswordWatch: Sendable {
    typealias Reading = (path: String, result: Result<PasswordFile, SettingError>)

    private static let interval: Duration = .seconds(1)
    /// A file system may hang.
    private static let reader = DispatchQueue(label: "pingd.passwords")

    /// The version of each file at the last look, and whether that has been read.
    private var seen: [String: (version: [Int], isRead: Bool)] = [:]

    /// Calls `found` with each new version of a file, the first one too, until it is cancelled.
    static func start(for gateway: Gateway, _ found: @escaping @Sendable (Reading) -> Void)
        -> Task<Void, Never>
    {
        Task {
            var watch = PasswordWatch()
            while (try? await Task.sleep(for: interval)) != nil {
                let paths = Set(
                    gateway.traffic?.published.rules.values.compactMap(\.passwordPath) ?? []
                )
                guard !paths.isEmpty else { continue }
                watch = await withCheckedContinuation { [watch] continuation in
                    reader.async { continuation.resume(returning: watch.looking(at: paths, found)) }
                }
            }
        }
    }

    private func looking(at paths: Set<String>, _ found: (Reading) -> Void) -> PasswordWatch {
        var next = PasswordWatch()
        for path in paths {
            guard let version = Self.version(of: path) else { continue }
            let isSame: Bool = seen[path]?.version == version
            next.seen[path] = (version, isSame)
            guard isSame, seen[path]?.isRead == false else { continue }
            found(
                (path, Result { () throws(SettingError) in try SiteRuleText.passwords(at: path) })
            )
        }
        return next
    }

    /// Empty for a file that is missing; `nil` for a pipe, which can be read only once.
    private static func version(of path: String) -> [Int]? {
        var file = stat()
        guard stat(path, &file) == 0 else { return [] }
        guard file.st_mode & S_IFMT == S_IFREG else { return nil }
        let changed = Int(Duration(file.st_ctim) / .microseconds(1))
        return [Int(truncatingIfNeeded: file.st_ino), file.st_size, changed]
    }
}

extension Daemon {
    /// Gives the sites the users of a file; returns what is wrong with it.
    func adopt(
        _ reading: PasswordWatch.Reading,
        in current: inout Configuration,
        _ gateway: Gateway
    )
        -> String?
    {
        func report(_ reason: String, effect: String) -> String {
            logger.error(
                "a password file is flawed",
                metadata: ["reason": "\(reason)", "effect": "\(effect)"]
            )
            return reason
        }
        let file: PasswordFile = (try? reading.result.get()) ?? PasswordFile("")
        let flaw: String? =
            switch reading.result {
            case .failure(let error): report(error.sentence, effect: "no user can log in")
            case .success:
                file.flaw.map {
                    report(
                        SiteRuleText.sentence(on: $0, at: reading.path),
                        effect: "the user of that line cannot log in"
                    )
                }
            }
        var rules: [SitePlace: SiteRule] = current.published.rules
        for (place, rule) in rules where rule.passwordPath == reading.path {
            rules[place]?.passwords = file
        }
        guard rules != current.published.rules else { return flaw }
        var next: Configuration = current
        next.published.rules = rules
        do {
            try apply(next, to: gateway, insteadOf: current)
        } catch {
            return report(error.sentence, effect: "its former users can still log in")
        }
        current = next
        logger.info("a password file was reloaded", metadata: ["file": "\(reading.path)"])
        return flaw
    }
}
