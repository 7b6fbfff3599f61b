// SPDX-License-Identifier: Apache-2.0

import Determinism
import Glibc
import HTTP1
import HTTPClient
import Reactor
import ServiceRouting
import Synchronization

/// The folder of an instance with a `file:` address, which stands in the place of an application.
///
/// Each search on a disk thread follows the folder's path anew, and leaves its end to the loops for
/// a moment. So a switched link counts soon, and at once for a file that was not asked for lately.
final class Folder: Sendable {
    typealias Outcome = FolderSearch.Outcome

    /// How long loops use a root.
    private static let rootTime: Duration = .milliseconds(500)
    private static let denialTime: Duration = .seconds(600)

    let disk: FolderDisk
    /// The file for pages that the folder lacks.
    let fallback: FolderPath?
    private let recent = Mutex<(root: FolderRoot, end: Instant)?>(nil)
    /// The latest file for which a client got 403, and when that is forgotten.
    private let denial = Mutex<(path: FolderPath, end: Instant)?>(nil)

    init(at path: String, fallback: FolderPath?, on threads: BlockingPool) {
        disk = FolderDisk(threads: threads, path: path)
        self.fallback = fallback
    }

    /// A file that was asked for lately, and that pingd still may not read.
    var deniedFile: String? { denial.withLock { $0?.path }.map { "\(disk.path)/\($0.text)" } }

    /// Never waits for a disk; `nil` leaves the decision to `find`.
    func findCached(_ search: FolderSearch, at now: Instant) -> Outcome? {
        guard let root = root(at: now) else { return nil }
        let outcome: Outcome? = search.outcome(fallback: fallback, mayWait: false) { path in
            root.findCached(path.bytes).map { Self.outcome(of: $0, at: path) }
        }
        guard case .file(var file, let path, let role) = outcome else { return outcome }
        guard let content = root.content(of: file) else { return nil }
        file.content = content
        return .file(file, path, role)
    }

    /// Waits for the disk.
    func find(_ search: FolderSearch) -> Outcome {
        let root: FolderRoot
        do throws(Errno) { root = try currentRoot() } catch {
            return .failed(error.isShortage ? .overloaded : .unreachable(Self.reason(error)))
        }
        let found: Outcome? = search.outcome(fallback: fallback, mayWait: true) { path in
            let outcome: Outcome = Self.find(path, in: root)
            if case .status(.forbidden) = outcome {
                denial.withLock { $0 = (path, MonotonicClock.now + Self.denialTime) }
            }
            return outcome
        }
        return found ?? .missing
    }

    private func root(at now: Instant) -> FolderRoot? {
        recent.withLock { $0.flatMap { now < $0.end ? $0.root : nil } }
    }

    private func currentRoot() throws(Errno) -> FolderRoot {
        let now: Instant = MonotonicClock.now
        if let known = root(at: now), known.isCurrent { return known }
        let (root, end): (FolderRoot, Instant) = (try FolderRoot(disk), now + Self.rootTime)
        keep(root.servesLoops ? (root, end) : nil) { ($0 ?? end) <= end }
        return root
    }

    /// Waits for the disk; also closes an unused root, which would prevent an unmount.
    func check() -> CheckResult {
        let now: Instant = MonotonicClock.now
        keep(nil) { ($0 ?? now) <= now }
        FileCache.shared.expire(at: now)
        var subject: String = "The folder \(disk.path)"
        do throws(Errno) {
            let root = try FolderRoot(disk)
            reviewDenial(in: root, at: now)
            switch try FolderSample(of: root) {
            case .usable: break
            // An empty release must not replace a good one. Docker mounts a missing folder so.
            case .empty:
                let sentence: String = "\(subject) is empty; if that is meant, add a file .keep."
                return .failed(.unreadable, sentence)
            case .denied(let file):
                let sentence: String =
                    "pingd may not read \(disk.path)/\(file); let its user read the folder's files."
                return .failed(.unreadable, sentence)
            }
            subject = "The fallback in \(disk.path)"
            switch try fallback.map({ path throws(Errno) in try root.find(path.bytes) }) {
            case .folder: throw Errno(code: EISDIR)
            case .missing: throw Errno(code: ENOENT)
            case .file, nil: break
            }
        } catch {
            let sentence: String = "\(subject) cannot be read: \(error)."
            return .failed(error.isShortage ? .busy : .unreadable, sentence)
        }
        return .passed(byRedirect: false)
    }

    private func reviewDenial(in root: FolderRoot, at now: Instant) {
        guard let (path, end) = denial.withLock({ $0 }) else { return }
        if now < end, case .status(.forbidden) = Self.find(path, in: root) { return }
        denial.withLock { if $0?.end == end { $0 = nil } }
    }

    /// Replaces the root if its end meets the condition; the former one closes outside the lock.
    private func keep(_ next: (root: FolderRoot, end: Instant)?, if isDue: (Instant?) -> Bool) {
        _ = recent.withLock { isDue($0?.end) ? exchange(&$0, with: next) : nil }
    }

    private static func reason(_ error: Errno) -> String { "its folder cannot be read (\(error))" }

    private static func outcome(of found: FolderRoot.Finding, at path: FolderPath) -> Outcome {
        switch found {
        case .file(let file): .file(file, path, .asked)
        case .folder: .redirect
        case .missing: .missing
        }
    }

    private static func find(_ path: FolderPath, in root: FolderRoot) -> Outcome {
        do throws(Errno) {
            return outcome(of: try root.find(path.bytes), at: path)
        } catch {
            switch error.code {
            case ENOENT, ENOTDIR, ENAMETOOLONG, ELOOP, EINVAL, EILSEQ: return .missing
            case EACCES, EPERM: return .status(.forbidden)
            default: return error.isShortage ? .failed(.overloaded) : .status(.internalServerError)
            }
        }
    }
}

extension Errno {
    /// Whether the node lacks descriptors or memory, which says nothing about the folder.
    fileprivate var isShortage: Bool { [EMFILE, ENFILE, ENOMEM].contains(code) }
}
