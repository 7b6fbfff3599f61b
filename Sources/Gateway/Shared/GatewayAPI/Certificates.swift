// SPDX-License-Identifier: Apache-2.0

/// The answer to `GET /certificates`.
package struct CertificatesBody: APIBody {
    /// One for each host that the node publishes or redirects over TLS.
    package var certificates: [CertificateBody]
    /// The live members that order certificates.
    package var gateways: [String]

    package init(certificates: [CertificateBody], gateways: [String]) {
        self.certificates = certificates
        self.gateways = gateways
    }
}

/// The certificate of one host.
package struct CertificateBody: APIBody {
    package enum Source: String, Sendable {
        case file, acme, none
    }

    package enum State: String, Sendable {
        case valid, expired, missing
    }

    package var host: String
    package var source: String
    package var state: String
    package var file: String?
    package var issuer: String?
    package var fingerprint: String?
    package var expiresAt: String?
    /// True if no known root vouches for it, and the operator has not chosen it.
    package var untrusted: Bool?
    /// The issuer of the present CA's certificate, if a better one is served in its place.
    package var trialIssuer: String?
    /// The fingerprint of the present CA's certificate, whether that is served or not.
    package var orderedFingerprint: String?
    /// The next renewal, or the next attempt after a failure.
    package var nextOrderAt: String?
    /// The gateway that orders now, or is about to.
    package var orderedBy: String?
    /// The live gateways that have this certificate; `nil` for a file, since that is not known.
    package var gateways: [String]?
    package var error: String?
    /// The gateway whose order has had that error.
    package var failedBy: String?
    package var failingSince: String?
    /// Why a gateway could not fetch a challenge before the last order.
    package var testFailure: String?
    package var advice: String?

    package init(host: String, source: Source, state: State) {
        self.host = host
        self.source = source.rawValue
        self.state = state.rawValue
    }

    package var isValid: Bool { state == State.valid.rawValue }
}

/// The answer to `POST /certificates/{host}/renew`.
package struct CertificateRenewalBody: APIBody {
    package var host: String
    /// The `orderedFingerprint` of the certificate that is being replaced.
    package var replaces: String?
    /// What the order uses of the CA's limits, and which gateways it misses; a sentence each.
    package var limits: [String]

    package init(host: String, replaces: String?, limits: [String]) {
        self.host = host
        self.replaces = replaces
        self.limits = limits
    }
}
