// SPDX-License-Identifier: Apache-2.0

/// The answer to `GET /requests`: the failed and slow requests of all gateways.
package struct RequestsBody: APIBody {
    /// The oldest first.
    package var requests: [LoggedRequestBody]
    /// False if further such requests may have made room for these.
    package var complete: Bool
    /// The members that have not told theirs.
    package var notKnown: [String] = []

    package init(requests: [LoggedRequestBody], complete: Bool) {
        self.requests = requests
        self.complete = complete
    }
}

/// A request or a forwarded connection; the fields are named as in the access log.
package struct LoggedRequestBody: APIBody {
    /// When it has ended: RFC 3339 with milliseconds, UTC.
    package var at: String
    package var gateway: String = ""
    /// False for a request that was only slow.
    package var failed: Bool
    package var host: String?
    package var method: String?
    /// Without the query.
    package var path: String?
    /// `nil` if the client got no response.
    package var status: Int?
    /// Until the response began, or until the end if none did.
    package var durationMs: Double
    /// The entry of `--publish`.
    package var site: String?
    package var service: String?
    package var member: String?
    package var instance: String?
    package var requestId: String?
    /// An error code of pingd; `nil` for a response of the application.
    package var error: String?
    package var reason: String?
    /// True for a failed attempt, after which another instance got the request.
    package var repeated: Bool = false

    package init(at: String, failed: Bool, durationMs: Double) {
        self.at = at
        self.failed = failed
        self.durationMs = durationMs
    }
}
