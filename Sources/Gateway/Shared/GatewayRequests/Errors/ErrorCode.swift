// SPDX-License-Identifier: Apache-2.0

/// The `code` of an error response, which never changes once it is released.
///
/// `scripts/renew/reference` makes `docs/reference/errors.md` from the comments in this file, with
/// the status and `retryable` of each `Problem`. The HTTP server is a lower layer, so it spells
/// its own codes; `DescriptionTests` compare them, and `openapi.yaml`, with this list.
package enum ErrorCode: String, CaseIterable, Sendable {
    /// The call or query already has a reply.
    case alreadyAnswered = "already-answered"
    /// The other member's response exceeds `limit` bytes.
    case answerTooLarge = "answer-too-large"
    /// The member's application reported an error.
    case applicationFailed = "application-failed"
    /// The request is not valid HTTP.
    case badRequest = "bad-request"
    /// The application sent an invalid response, or none.
    ///
    /// It may have executed the request.
    case badUpstreamAnswer = "bad-upstream-answer"
    /// The batch exceeds its limits.
    ///
    /// Split it.
    case batchTooLarge = "batch-too-large"
    /// The body exceeds `http-max-body`.
    case bodyTooLarge = "body-too-large"
    /// The other member's response is truncated or malformed.
    case brokenAnswer = "broken-answer"
    /// The member has too many calls or methods, or is restarting.
    case busy
    /// The member restarted, stopped or gave up during the request, which may have been executed.
    case callLost = "call-lost"
    /// The caller is no longer waiting.
    case callOver = "call-over"
    /// The consumer was created with other topics.
    ///
    /// Omit `topic`, or use another name.
    case consumerTopicsDiffer = "consumer-topics-differ"
    /// With `minCopies=2`, only one holder stored the jobs.
    ///
    /// They will run, so retry only with the same `Idempotency-Key`.
    case copyMissing = "copy-missing"
    /// No reply came within `timeout`.
    ///
    /// The call may have been executed.
    case deadline
    /// Every recipient failed; see `results`.
    ///
    /// Unless `retryable` is true, the message may have arrived.
    case deliveryFailed = "delivery-failed"
    /// `Expect` is not `100-continue`.
    case expectationFailed = "expectation-failed"
    /// A browser sent the request from another site.
    ///
    /// Allow that site with `--http-origin`.
    case foreignOrigin = "foreign-origin"
    /// The node has had other members, so it does not accept an invitation's key.
    case hasMembers = "has-members"
    /// The headers exceed `http-max-fields` or `http-max-header-bytes`, or the proxy's 512 headers
    /// or 128 KiB.
    case headTooLarge = "head-too-large"
    /// The `members` are too old to support an SQS dead-letter queue.
    ///
    /// Upgrade them.
    case holderOutdated = "holder-outdated"
    /// No holder responded within 10 s.
    ///
    /// The request may have been executed, so retry with the same `Idempotency-Key`.
    case holderUnavailable = "holder-unavailable"
    /// No gateway's `public-domain` allows a hostname in `publish`.
    case hostnameNotAllowed = "hostname-not-allowed"
    /// A request with this key is still running.
    case idempotencyKeyInFlight = "idempotency-key-in-flight"
    /// The node stopped during the first request with this key, or its stored response is damaged.
    ///
    /// Check whether it was executed, then use a new key.
    case idempotencyKeyInterrupted = "idempotency-key-interrupted"
    /// This key belongs to a different request.
    case idempotencyKeyReused = "idempotency-key-reused"
    /// The instance comes from `--service`, so change it there.
    case instanceOfSettings = "instance-of-settings"
    /// The node has not yet fetched the instances of the `members`.
    case instancesNotKnown = "instances-not-known"
    /// A persistent drain or resume is in effect, but was not stored.
    case instancesNotStored = "instances-not-stored"
    /// The `field` is invalid.
    case invalidRequest = "invalid-request"
    /// No member has this job.
    ///
    /// Finished jobs are forgotten after a minute.
    case jobNotFound = "job-not-found"
    /// The job may be at the `members`, which could not be queried.
    case jobNotKnown = "job-not-known"
    /// No address could be joined; `addresses` has the reasons.
    case joinFailed = "join-failed"
    /// The journal could not be read or written.
    ///
    /// Nothing was done.
    case journalUnavailable = "journal-unavailable"
    /// The journal timed out.
    ///
    /// The request may have been executed.
    case journalUnresponsive = "journal-unresponsive"
    /// The keyring is full.
    ///
    /// Remove a key first.
    case keyringFull = "keyring-full"
    /// The keyring file could not be written.
    case keyringNotSaved = "keyring-not-saved"
    /// Another request changed the keyring at the same time.
    case keysChanged = "keys-changed"
    /// All of the given leases have expired.
    case leaseExpired = "lease-expired"
    /// The lease on this call or query has expired, and another worker gets it.
    case leaseOver = "lease-over"
    /// The node is leaving the cluster.
    case leaving
    /// An `--upstream` or an instance's address leads back to this node.
    case loopDetected = "loop-detected"
    /// A live or suspect member cannot be forgotten.
    case memberAlive = "member-alive"
    /// The member is dead or has left.
    case memberNotAlive = "member-not-alive"
    /// This key change would cut off the `members`.
    ///
    /// Check `pingctl keys --all`, or use `--force`.
    case membersCutOff = "members-cut-off"
    /// The node has not found its cluster yet.
    case membersNotKnown = "members-not-known"
    /// The tags exceed 512 bytes; `left` is the free space.
    case metadataTooLarge = "metadata-too-large"
    /// The path does not support this method.
    case methodNotAllowed = "method-not-allowed"
    /// `Host` is not listed in `--http-host`, or the request belongs on `--proxy-listen`.
    case misdirectedRequest = "misdirected-request"
    /// The service has no healthy instance.
    case noHealthyInstance = "no-healthy-instance"
    /// No live member stores jobs.
    ///
    /// Start a node with `--data-dir`, or resume a drained one.
    case noHolder = "no-holder"
    /// The request needs a node with `--data-dir`.
    case noJournal = "no-journal"
    /// The member accepts no calls or proxied requests: it is not pingd, or has `--no-lanes`.
    case noLane = "no-lane"
    /// The key has no owner: this node is leaving, or no live member has the tags.
    case noLiveMember = "no-live-member"
    /// The latency between the two members has not been measured.
    case noRoundTrip = "no-round-trip"
    /// The member has no `--upstream`.
    case noUpstream = "no-upstream"
    /// The node is stopping.
    ///
    /// A request in progress may have been executed.
    case nodeStopped = "node-stopped"
    /// The node's thread timed out.
    ///
    /// Unless `retryable` is true, the request may have been executed.
    case nodeUnresponsive = "node-unresponsive"
    /// This path does not exist.
    case notFound = "not-found"
    /// The transfer coding is unknown.
    case notImplemented = "not-implemented"
    /// pingd orders no certificate for this hostname: it has a file, no CA can issue one, or
    /// `--public-acme` is not set.
    case notOrdered = "not-ordered"
    /// The token, the local user (`--http-user`) or the node (`--http-allow`) does not have the
    /// permission, or the method is reserved.
    case notPermitted = "not-permitted"
    /// The request needs a member, and this node runs with `--observe`.
    case onlyObserving = "only-observing"
    /// The recipient's share of the outbox is full, or the disk is.
    case outboxFull = "outbox-full"
    /// The node or the member has too much work in progress.
    case overloaded
    /// The payload exceeds `limit` bytes.
    case payloadTooLarge = "payload-too-large"
    /// The key in use cannot be removed.
    ///
    /// Switch with `pingctl keys use` first.
    case primaryKey = "primary-key"
    /// `--service-allow`, `--proxy-methods` or `--proxy-path` at the application's node forbids
    /// this request.
    case proxyNotAllowed = "proxy-not-allowed"
    /// The queue, its holder's quota or the disk is full.
    ///
    /// Start workers, discard dead letters, or raise `--queue-bytes`.
    case queueFull = "queue-full"
    /// The address is outside `--service-register`, is not an IP address, or is one of the node's
    /// listeners.
    case registrationNotAllowed = "registration-not-allowed"
    /// The client sent the request too slowly.
    case requestTimeout = "request-timeout"
    /// Too many connections are open, in total or from this address.
    case serverBusy = "server-busy"
    /// The service has `tcp://` addresses.
    ///
    /// Use a forward instead of the HTTP proxy.
    case serviceNotHttp = "service-not-http"
    /// The node has left its cluster, or stopped during a `GET`.
    case shuttingDown = "shutting-down"
    /// The member did not respond within `proxy-timeout`, and may have executed the request.
    ///
    /// To allow longer, raise it at both nodes.
    case timeout
    /// The port requires TLS.
    case tlsRequired = "tls-required"
    /// `minCopies` is 2, but only one holder is reachable.
    case tooFewHolders = "too-few-holders"
    /// The node already has 64 consumers.
    case tooManyConsumers = "too-many-consumers"
    /// The node's instances would exceed `limit`, in number or in bytes.
    case tooManyInstances = "too-many-instances"
    /// The token is missing or wrong.
    case unauthorized
    /// No call or query has this ID.
    case unknownCall = "unknown-call"
    /// No consumer has this name.
    case unknownConsumer = "unknown-consumer"
    /// This node does not publish the hostname.
    ///
    /// Query a gateway that does.
    case unknownHost = "unknown-host"
    /// This node has no such instance.
    ///
    /// Send the request to the instance's own node.
    case unknownInstance = "unknown-instance"
    /// No key has this ID.
    case unknownKey = "unknown-key"
    /// No member has this name, or no other live member has these tags.
    ///
    /// A new member appears within a second or two.
    case unknownMember = "unknown-member"
    /// There is no such message or dead letter.
    ///
    /// The node remembers only the newest.
    case unknownMessage = "unknown-message"
    /// No application at the member serves this method.
    case unknownMethod = "unknown-method"
    /// No member has this service.
    ///
    /// For a drain or a resume, this node does not have it.
    case unknownService = "unknown-service"
    /// The member could not be reached.
    case unreachable
    /// The body must not be compressed.
    case unsupportedContentCoding = "unsupported-content-coding"
    /// The `Content-Type` is not supported.
    case unsupportedMediaType = "unsupported-media-type"
    /// The application has too many open requests.
    case upstreamOverloaded = "upstream-overloaded"
    /// The application did not respond within `proxy-timeout`, and may have executed the request.
    case upstreamTimeout = "upstream-timeout"
    /// The application accepts no connections.
    case upstreamUnreachable = "upstream-unreachable"
    /// The request line exceeds `http-max-request-line`.
    case uriTooLong = "uri-too-long"
    /// The request is not HTTP/1.0 or HTTP/1.1.
    case versionNotSupported = "version-not-supported"
}

/// The `code` of a recipient in `results` whose message has failed.
///
/// The library's `DeliveryFailure` spells the codes of messages that are not durable.
package enum RecipientErrorCode: String, CaseIterable, Sendable {
    /// The connection broke during the transfer.
    ///
    /// The message may have arrived.
    case connectionLost = "connection-lost"
    /// Nothing listens at the member's address.
    ///
    /// A pingd member is retried until the timeout, in case it is restarting.
    case connectionRefused = "connection-refused"
    /// A durable message reached its `ttl` without an acknowledgement.
    ///
    /// It may have arrived.
    case expired
    /// A durable message was cancelled or damaged on the sender's disk, or its recipient was
    /// forgotten.
    ///
    /// It may have arrived.
    case givenUp = "given-up"
    /// The message has a topic, which needs a lane, and none could be opened.
    ///
    /// It was not sent.
    case noLane = "no-lane"
    /// This node is stopping.
    ///
    /// The message may have arrived.
    case nodeStopped = "node-stopped"
    /// Too many messages are already waiting for the member.
    case overloaded
    /// The member did not accept the message in time.
    ///
    /// Without a lane, it may have arrived.
    case timedOut = "timed-out"
    /// The member may have the message, but has not acknowledged it.
    case unconfirmed
    /// There is no route to the member.
    ///
    /// For an IPv6 member, this node needs `--bind [::]:7946`.
    case unreachable
    /// The member has no usable address.
    case unusableAddress = "unusable-address"
}
