// SPDX-License-Identifier: Apache-2.0

import Determinism
import GatewayAPI
import GatewayCluster
import GatewayRequests
import HTTP1
import HTTPServer
import Reactor
import Synchronization

/// `GET /doctor`: runs the doctor, once at a time.
///
/// A request that comes during a run gets the result of that run.
final class DoctorRoute: Sendable {
    private typealias Outcome = Result<DoctorBody, Problem>

    /// How much longer than the members the node itself may take.
    private static let ownTimeout: Duration = .seconds(3)

    private let doctor: Doctor
    private let running = Mutex<(task: Task<Outcome, Never>, end: Instant)?>(nil)

    init(_ doctor: Doctor) { self.doctor = doctor }

    func add(to router: inout Router) {
        router.on(.get, "/doctor", for: .read, handle: diagnose)
    }

    private func diagnose(_ request: Request) throws(Problem) -> Handling {
        let query = try DoctorQuery(request)
        let deadline = Deadline(
            query.timeout + Self.ownTimeout,
            or: .nodeNotReached,
            cancelsWork: true
        )
        return .task(deadline) { [self] () async throws(Problem) in
            var body = try await run(within: query.timeout).value.get()
            if !query.showsLinks { body.links = nil }
            return Response(json: body, capacity: 2_048)
        }
    }

    private func run(within timeout: Duration) throws(Problem) -> Task<Outcome, Never> {
        let duration = min(timeout, Doctor.longest)
        let end = MonotonicClock.now + duration
        return try running.withLock { running throws(Problem) in
            if let running {
                guard running.end < end + Self.ownTimeout else { throw .doctorIsBusy }
                return running.task
            }
            let task = Task { [self] () -> Outcome in
                defer { self.running.withLock { $0 = nil } }
                do throws(Problem) {
                    return .success(try await doctor.run(within: duration))
                } catch {
                    return .failure(error)
                }
            }
            running = (task, end)
            return task
        }
    }
}

/// The parameters of `GET /doctor`.
struct DoctorQuery: Sendable {
    let timeout: Duration
    let showsLinks: Bool

    init(_ request: Request) throws(Problem) {
        try request.query.allow("timeout", "links")
        timeout = try Duration.timeout(request.query.single("timeout") ?? "5s")
        showsLinks = try request.query.flag("links") ?? false
    }
}
