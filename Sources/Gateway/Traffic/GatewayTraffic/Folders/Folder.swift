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
/// Each search on a disk thread opens the folder anew, and leaves it to the loops for a moment. So
/// a switched link counts soon, and at once for a file that the former version lacks or has lost.
final class Folder: Sendable {
    enum Outcome: Sendable {
        case file(FoundFile, FolderPath)
        /// The path names a folder, and lacks the last slash.
        case redirect
        case status(HTTPStatus)
        /// Another instance may have more luck.
        case failed(UpstreamError)
    }

    /// How long loops use a root.
    private static let rootTime: Duration = .milliseconds(500)
    private static let denialTime: Duration = .seconds(600)

    let disk: FolderDisk
    /// The file for pages that the folder lacks.
    let fallback: FolderPath?
    private let recent = Mutex<(root: FolderRoot, end: Instant)?>(nil)
    /// The latest file for which a client got 403, and when that is forgotten.
    private let denial = Mutex<(path: FolderPath, end: Instant)?>(nil)

    init(at path: String, fallback: FolderPath?, on threads: DiskThreads) {
        disk = FolderDisk(threads: threads, path: path)
        self.fallback = fallback
    }

    /// A file that was asked for lately, and that pingd still may not read.
    var deniedFile: String? { denial.withLock { $0?.path }.map { "\(disk.path)/\($0.text)" } }

    /// Never waits for a disk; `nil` leaves the decision to `find`.
    func findCached(_ path: FolderPath, at now: Instant) -> FoundFile? {
        let root: FolderRoot? = recent.withLock { $0.flatMap { now < $0.end ? $0.root : nil } }
        return root?.findCached(path)
    }

    /// Waits for the disk; `isPage` allows the fallback.
    func find(_ path: FolderPath, isPage: Bool) -> Outcome {
        let end: Instant = MonotonicClock.now + Self.rootTime
        let root: FolderRoot
        do throws(Errno) { root = try FolderRoot(disk) } catch {
            return .failed(error.isShortage ? .overloaded : .unreachable(Self.reason(error)))
        }
        keep(root.servesLoops ? (root, end) : nil) { ($0 ?? end) <= end }
        let outcome: Outcome = Self.find(path, in: root)
        if case .status(.forbidden) = outcome {
            denial.withLock { $0 = (path, end + Self.denialTime) }
        }
        guard case .status(.notFound) = outcome, isPage, let fallback else { return outcome }
        let second: Outcome = Self.find(fallback, in: root)
        if case .redirect = second { return outcome }
        return second
    }

    /// Waits for the disk; also closes an unused root, which would prevent an unmount.
    func check() -> CheckResult {
        let now: Instant = MonotonicClock.now
        keep(nil) { ($0 ?? now) <= now }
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
            if let fallback, case .folder = try root.find(fallback.bytes) {
                throw Errno(code: EISDIR)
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

    private static func find(_ path: FolderPath, in root: FolderRoot) -> Outcome {
        do throws(Errno) {
            switch try root.find(path.bytes) {
            case .file(let file): return .file(file, path)
            case .folder: return path.isIndex ? .status(.notFound) : .redirect
            }
        } catch {
            switch error.code {
            case ENOENT, ENOTDIR, ENAMETOOLONG, ELOOP, EINVAL, EILSEQ: return .status(.notFound)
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

/// Checks again and again that a folder can be read, until this is released.
final class FolderCheck: InstanceCheck {
    private let task = Mutex<Task<Void, Never>?>(nil)
    /// Whether a check waits for the disk; the next ones then time out without a job of their own.
    private let isWaiting = Atomic<Bool>(false)

    /// Begins the first check; `report` runs on another thread.
    init(
        _ folder: Folder,
        _ times: CheckDefinition,
        report: @escaping @Sendable (any InstanceCheck, CheckResult) -> Void
    ) {
        let rounds: Task<Void, Never> = Task { [weak self] in
            while !Task.isCancelled {
                let next: ContinuousClock.Instant = .now + times.interval
                let result: CheckResult? = await Waiter.value(within: times.timeout) {
                    self?.begin(folder, $0)
                }
                let late: CheckResult = .failed(.timeout, "The folder's disk does not respond.")
                if let self { report(self, result ?? late) }
                try? await Task.sleep(until: next)
            }
        }
        task.withLock { $0 = rounds }
    }

    deinit { task.withLock { $0 }?.cancel() }

    func doubt() {}

    private func begin(_ folder: Folder, _ finish: @escaping @Sendable (CheckResult) -> Void) {
        guard !isWaiting.exchange(true, ordering: .acquiringAndReleasing) else { return }
        folder.disk.run(isUrgent: true) { [weak self] in
            let result: CheckResult = folder.check()
            self?.isWaiting.store(false, ordering: .releasing)
            finish(result)
        }
    }
}
