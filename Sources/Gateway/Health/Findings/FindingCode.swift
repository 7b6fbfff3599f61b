// SPDX-License-Identifier: Apache-2.0

/// The catalogue: every kind of finding of `status`, `doctor`, `inspect` and the observer.
///
/// The raw value is the code. `scripts/renew/reference` makes `docs/reference/findings.md` from
/// the comments here. A `MARK` and the comment below it open a section. A case's comment says what
/// the finding means and when it is raised, and must have a `Remedy`. Its `Note` is for
/// maintainers, and stays off the page. "From outside" means `inspect` and the observer.
package enum FindingCode: String, CaseIterable, Sendable {
    // MARK: Members

    // A node infers these causes from its probes, and the doctor from its link tests. A member's
    // fault becomes an error once that member is dead.

    /// The member's gossip port refuses connections.
    ///
    /// - Remedy: Read its log and restart it. If it is running, open the port in the firewall.
    case processEnded = "process-ended"

    /// The member's port accepts connections, but its process does not respond.
    ///
    /// - Remedy: Check whether the process is suspended, or short of CPU or memory.
    case unresponsive

    /// The member responds over TCP, but has missed 16 UDP pings in a row, so gossip reaches it
    /// late.
    ///
    /// - Remedy: Allow UDP to its gossip port.
    /// - Note: Indirect pings count too, and fewer misses are a `lossy-link`. From outside, the
    ///   member responds only over TCP while others respond over UDP too.
    case udpBlocked = "udp-blocked"

    /// The member responds over UDP only, so messages and calls may need a detour.
    ///
    /// - Remedy: Allow TCP to its gossip port.
    /// - Note: Found by the doctor's test, or by connections that failed before and after an
    ///   answered ping within two minutes, or by a dead member that answers pings.
    case tcpBlocked = "tcp-blocked"

    /// Packets from the member arrive, but nothing reaches it.
    ///
    /// - Remedy: Check the firewalls and routes to it.
    case oneWay = "one-way"

    /// The member neither responds nor sends anything.
    ///
    /// A host that is off looks the same as a cut network.
    ///
    /// - Remedy: Check the host, then the network. If it is gone permanently, run `pingctl forget
    ///   NAME`.
    /// - Note: Members that fell silent within a minute share one finding. From outside, the member
    ///   accepts no connection, and others list it as suspect or dead.
    case unreachable

    /// The link loses packets, so live members may be suspected.
    ///
    /// The reported loss is per round trip.
    ///
    /// - Remedy: Look for interface errors, full queues and rate limits.
    /// - Note: Raised by five lost pings or TCP segments in the doctor's test, by unanswered pings
    ///   between answered ones, or by three in a row. Loss below 5 % is not reported.
    case lossyLink = "lossy-link"

    /// Round trips take longer than `probe-timeout`.
    ///
    /// - Remedy: Look for congestion. If the distance is the cause, use `--profile wan`.
    /// - Note: Raised by the shortest round trip of the doctor's test, or by three late replies in
    ///   a row.
    case slowLink = "slow-link"

    /// Small packets arrive, but large ones do not.
    ///
    /// Only the doctor detects this.
    ///
    /// - Remedy: Use one MTU along the path and allow ICMP, or lower the hosts' MTU and
    ///   `udp-buffer-size`.
    case mtuBlackHole = "mtu-black-hole"

    /// The member was unreachable or suspect three times in ten minutes.
    ///
    /// - Remedy: Look for network interruptions. `pingctl doctor` can tell them from restarts.
    /// - Note: The last outage must be within two minutes. A link that fails the doctor's first
    ///   round and passes the second counts too.
    case flapping

    /// The member has restarted three times in ten minutes.
    ///
    /// - Remedy: Read its log and the kernel's.
    /// - Note: A restart is a join as a fresh node, and the last must be within two minutes. A node
    ///   that the member does not join sees `flapping` instead.
    case crashLoop = "crash-loop"

    /// The member is alive, but has acknowledged no waiting message for 10 s.
    ///
    /// - Remedy: Run `pingctl doctor`. If the link works, check the member's disk.
    case messagesStuck = "messages-stuck"

    /// The member uses an encryption key that this node does not have, or only one side encrypts.
    ///
    /// - Remedy: Compare `pingctl keys` on both. A new node needs an invitation. A node that has
    ///   missed a key rotation needs a copy of another member's keyring file, and a restart.
    /// - Note: For a member that has left, this and `other-label` need three such streams from its
    ///   IP address, the last within 90 s.
    case otherKey = "other-key"

    /// The member's packets carry a different label.
    ///
    /// - Remedy: Give it the cluster's `--label`, and restart it.
    case otherLabel = "other-label"

    /// Two nodes used the same name within three minutes.
    ///
    /// Messages go to the one that was known first.
    ///
    /// - Remedy: Restart one of them with another `--name`.
    /// - Note: A killed node that returns at a new address causes this briefly. From outside,
    ///   members list the name at several addresses in two polls.
    case nameClaimed = "name-claimed"

    /// The member is unreachable at its advertised address, typically because of NAT or a container
    /// bridge.
    ///
    /// - Remedy: Set `--advertise` to a reachable address, and forward the port for TCP and UDP.
    /// - Note: The member's pings come from another address, and it does not respond over TCP at
    ///   its own; one member that gets those pings outweighs others that hear nothing. Or its port
    ///   accepts connections and then closes them, as a forwarder without a backend or a node with
    ///   another label does.
    case wrongAddress = "wrong-address"

    /// Other members report the member as silent, and this node has not probed it since.
    ///
    /// - Remedy: Run `pingctl doctor`.
    case reportedByOthers = "reported-by-others"

    /// The member has been silent since this node restarted.
    ///
    /// Only a node with `--data-dir` remembers it.
    ///
    /// - Remedy: Start the member, or run `pingctl forget NAME`.
    case notReturned = "not-returned"

    /// The member is dead or suspect, and this node has not seen why.
    ///
    /// - Remedy: Check its host, and run `pingctl doctor`.
    case unexplained

    /// Several members stopped responding together, and this node now reaches none.
    ///
    /// - Remedy: Check this host's network and firewall.
    case isolated

    /// The node ignores a member whose protocol versions it does not support.
    ///
    /// - Remedy: Start either all members with `--serf` or none.
    /// - Note: Covers the gossip protocol and the delegate's. It becomes a note two to four minutes
    ///   after the last such message.
    case incompatibleVersions = "incompatible-versions"

    /// Direct connections to a member fail, so a third member relays them.
    ///
    /// - Remedy: Repair the link. If the separation is intended, set `--detours never`.
    case detour

    /// Messages or calls are waiting for a live member that is unreachable, even by a detour.
    ///
    /// - Remedy: Allow TCP to the gossip port in both directions.
    case noRoute = "no-route"

    /// A member is suspect for an unknown reason.
    ///
    /// - Remedy: Check its load and its network.
    case memberSuspect = "member-suspect"

    /// A member is dead for an unknown reason, perhaps since before this node joined.
    ///
    /// - Remedy: Restart it, or run `pingctl forget NAME` (in Serf, `force-leave -prune NAME`).
    case memberFailed = "member-failed"

    /// `pingctl inspect --links` found two members that cannot ping each other.
    ///
    /// - Remedy: Check the firewall between them.
    case linkBroken = "link-broken"

    /// A member announces an error or a warning, but does not return the details.
    ///
    /// - Remedy: Run `pingctl status --local` on its host.
    case findingsMissing = "findings-missing"

    /// A promise has failed or been unknown for ten minutes, and no other finding explains it.
    ///
    /// - Remedy: Finish or undo the change that caused it, such as maintenance at only one gateway.
    /// - Note: Each node counts the ten minutes for its own verdict, anew after a restart.
    case notRecovering = "not-recovering"

    /// A stop or a crash has left a site or a service on at most one member, or a group smaller
    /// than its tag `expect`.
    ///
    /// A group is the members with the same tags `role` and `region` (or `dc`). To allow for
    /// restarts, this is a note for two minutes. It is an error if no member remains, and it never
    /// times out.
    ///
    /// - Remedy: Start what has stopped. If it is gone permanently, run `pingctl forget NAME` for a
    ///   member, or `pingctl services retire NAME` on an instance's host.
    case redundancyLost = "redundancy-lost"

    // MARK: Services

    // Each gateway judges a site by its latest 16 client addresses, so that a single bot cannot
    // raise an alarm.

    /// The last gateway of a site is dead, has left, or has been stopped for two minutes.
    ///
    /// - Remedy: Start it, or publish the site at another node.
    /// - Note: The sites cannot be named from outside, or after all nodes have restarted together.
    case siteDown = "site-down"

    /// The application passes its check, but most clients get 400, are redirected in a loop, or
    /// fail to connect.
    ///
    /// It is an error once ten requests have failed and none has succeeded.
    ///
    /// - Remedy: For 400, make the application accept the hostname. For a loop, check
    ///   `public-trusted-proxy`, `X-Forwarded-Proto`, and `auth: off` on the login page. For a
    ///   login server's 404, correct `auth` or `auth-host`. For failed connections, add the
    ///   intermediate certificates, or correct `public-proxy-protocol`.
    /// - Note: 400 needs three addresses and three quarters of the latest ones, and does not count
    ///   at a wildcard. A certificate that the gateway's host trusts must be rejected by eight
    ///   addresses, since some scanners reject all. Missing PROXY headers count only if no site has
    ///   served anybody for 15 s. A login server counts from three 404s in a row, for 15 minutes or
    ///   until another response.
    case visitorsUnserved = "visitors-unserved"

    /// A service has no healthy instance, so its requests return 503.
    ///
    /// It is only a warning while all instances are draining or starting.
    ///
    /// - Remedy: Start, repair or resume an instance; `pingctl services NAME` lists them.
    case serviceDown = "service-down"

    /// A site, a login server or a forward refers to a service with no instance of the right
    /// protocol.
    ///
    /// - Remedy: Start an instance, or correct the name.
    /// - Note: Members that have left do not count, nor does a site in maintenance. For 10 s after
    ///   a start or a reload has named the service, the verdict is `unknown` instead.
    case serviceMissing = "service-missing"

    /// Two gateways serve one site with different certificates, services, stickiness or rules.
    ///
    /// It is an error if access rules or `respond` differ.
    ///
    /// - Remedy: Give both the same settings, and reload.
    /// - Note: A gateway without TLS is not compared by its certificates.
    case sitesDiffer = "sites-differ"

    /// Within ten minutes, a client requested a site here that only another gateway serves.
    ///
    /// - Remedy: Publish the site here too, or remove this gateway from its DNS records.
    case siteMissing = "site-missing"

    /// An instance announces a hostname that is not allowed, belongs to another service, or
    /// conflicts with a gateway's settings or limits.
    ///
    /// - Remedy: Add the domain to `public-domain`, or resolve the conflict that the finding
    ///   describes.
    /// - Note: That no gateway allows it comes from the instance's node, once that has the lists of
    ///   all gateways. The other causes come from each gateway.
    case hostnameUnserved = "hostname-unserved"

    /// A site's access rule covers nothing or could be bypassed.
    ///
    /// Lesser mistakes, such as a redirect loop, are warnings.
    ///
    /// - Remedy: Correct the [rule](docs/proxy/sites.md), or mark it `intended: true`.
    /// - Note: A host that sets the key itself, even to `off`, is no bypass; nor is a host with any
    ///   access rule, for the rule of a path. An untrusted proxy counts for 15 minutes or until a
    ///   reload, by `X-Forwarded-For` or `X-Real-IP`, unless it is public and names a private
    ///   client.
    case ruleIneffective = "rule-ineffective"

    /// A site requires a login, but API clients can reach its service directly and impersonate any
    /// user.
    ///
    /// - Remedy: Admit only the gateways in `service-allow`, and protect their API with tokens.
    case serviceUnguarded = "service-unguarded"

    /// A service's registered instances have crashed three times in ten minutes at one node.
    ///
    /// - Remedy: Read the application's log.
    /// - Note: A failed start counts too, while the node has no other instance that has been
    ///   healthy.
    case serviceCrashing = "service-crashing"

    /// A service passes its check, but most clients give up after waiting 3 s or more.
    ///
    /// - Remedy: Find the requests with `pingctl requests --slower 3s`, or restart the application.
    case serviceHanging = "service-hanging"

    /// An instance fails its health check, and others get its requests.
    ///
    /// - Remedy: Start or repair the application.
    case instanceFailing = "instance-failing"

    /// An instance went from healthy to failing three times in ten minutes.
    ///
    /// - Remedy: Look for crashes or overload, and drain instances before you restart them.
    case instanceFlapping = "instance-flapping"

    /// A registered instance has crashed, was not renewed within its `ttl`, or is no longer
    /// allowed.
    ///
    /// It is an error if no other instance exists.
    ///
    /// - Remedy: Restart it, or run `pingctl services retire NAME` on its host.
    /// - Note: A failing instance expires after two thirds of its `ttl`. The finding does not time
    ///   out: it ends when an instance of the service becomes healthy at the node, or when the node
    ///   restarts without `--data-dir`.
    case instanceExpired = "instance-expired"

    /// A drained `tcp://` instance fails its check, so it could not take over.
    ///
    /// - Remedy: Repair or remove it.
    case standbyFailing = "standby-failing"

    /// Within ten minutes, a client requested a static file that pingd cannot read.
    ///
    /// - Remedy: Give pingd's user access to the file and its parent directories.
    case fileUnreadable = "file-unreadable"

    /// 2 of 20 consecutive requests to a service have failed, or 5 of 1,000, within three minutes.
    ///
    /// It is an error if most of the last minute's requests failed, and a note if all failures are
    /// one client's.
    ///
    /// - Remedy: Run `pingctl requests --failed`, and read the application's log.
    /// - Note: It ends when a request succeeds 15 s or more after the last error, or else 40 s
    ///   after that error. An error of a second address counts for 40 s, or for five more errors
    ///   within 15 minutes. A private address without `X-Forwarded-For` may be a TCP balancer, so
    ///   it stands for all clients unless other addresses are served.
    case requestsFailing = "requests-failing"

    /// In the last minute, at most 5 % of 20 or more requests from several clients succeeded.
    ///
    /// Redirects do not count.
    ///
    /// - Remedy: Run `pingctl requests --failed`.
    /// - Note: Only `status` reports it, from the sums of all gateways. It needs three addresses by
    ///   a 32-bit sketch, which may count too few.
    case requestsUnsuccessful = "requests-unsuccessful"

    /// A health check passes only by a redirect, which a broken application may send too.
    ///
    /// - Remedy: Check the redirect's target instead.
    case checkRedirected = "check-redirected"

    /// An instance's new address fails its check, so the old one still gets the requests.
    ///
    /// - Remedy: Start the new application, or correct its address.
    case newAddressFailing = "new-address-failing"

    /// Lookups of a service's hostname have failed for 5 s.
    ///
    /// The last known addresses remain in use.
    ///
    /// - Remedy: Repair the DNS resolver.
    case nameNotResolving = "name-not-resolving"

    /// A service's hostname has more than 64 addresses, or more than its node can announce.
    ///
    /// - Remedy: Divide them among several names or nodes.
    case addressesUnused = "addresses-unused"

    /// This node ignores a member's list of instances, because it is malformed or too large.
    ///
    /// - Remedy: Announce fewer instances. If it is malformed, restart that member and report a
    ///   bug.
    case recordRefused = "record-refused"

    /// An instance is drained.
    ///
    /// - Remedy: Run `pingctl services resume NAME` on its host when you are ready.
    case instanceDrained = "instance-drained"

    /// A site shows its maintenance page.
    ///
    /// - Remedy: When you are ready, remove it from `public-maintenance` and reload.
    case siteInMaintenance = "site-in-maintenance"

    // MARK: Job queues

    // A queue's `maxWait` replaces the waiting times below. Set it with `pingctl queues settings
    // NAME --max-wait 25h`.

    /// A job has been due for a minute, and its queue has no worker.
    ///
    /// - Remedy: Start a worker. If a timer starts it, raise `maxWait`.
    /// - Note: A killed worker counts while its job runs. When the first holder restarts or is
    ///   replaced, workers have 5 s to reach the new one.
    case queueWithoutWorker = "queue-without-worker"

    /// The queue has workers, but a job has been due for 15 minutes.
    ///
    /// - Remedy: Look for hung workers, or start more.
    /// - Note: The verdict is already `unknown` when jobs wait and none has begun or ended for a
    ///   minute, for a longer `maxWait`, or for twice the time of the longest job that succeeded in
    ///   the last day.
    case queueBehind = "queue-behind"

    /// The queue is paused.
    ///
    /// It is a warning once a job has waited longer than `maxWait`.
    ///
    /// - Remedy: Run `pingctl queues unpause NAME`.
    case queuePaused = "queue-paused"

    /// A queue uses over 80 % of `--queue-bytes`.
    ///
    /// When full, it rejects jobs.
    ///
    /// - Remedy: Start more workers, discard dead letters, or raise the limit.
    case queueFilling = "queue-filling"

    /// A job has been running for 15 minutes.
    ///
    /// - Remedy: Restart its worker if it hangs; otherwise raise `maxWait`.
    /// - Note: A job may always run for a minute, and for twice the time of the longest job that
    ///   succeeded in the last day. The holder looks at 1,000 running jobs of a queue.
    case jobOverdue = "job-overdue"

    /// 5 of the latest 20 acknowledgements came after the lease had expired, so jobs may run twice.
    ///
    /// - Remedy: Extend leases while jobs run, or give the queue a longer `--lease`.
    /// - Note: They are counted at one node, and must span 15 s. The finding ends ten minutes after
    ///   the last.
    case leaseTooShort = "lease-too-short"

    /// Jobs have failed three times or more.
    ///
    /// - Remedy: Read their errors with `pingctl queues jobs NAME`, and fix the cause.
    case jobsFailing = "jobs-failing"

    /// A queue has dead letters.
    ///
    /// - Remedy: List them with `pingctl queues dead NAME`, then `retry` or `discard` them.
    case jobsDead = "jobs-dead"

    /// Some jobs have only one reachable copy.
    ///
    /// It is a note if the cluster has only one disk, and for up to 90 s after a holder comes or
    /// goes.
    ///
    /// - Remedy: Bring the holder back, or start another node with `--data-dir`.
    case jobsOnOneDisk = "jobs-on-one-disk"

    /// A member has stopped with jobs on its disk, so those without another copy cannot run.
    ///
    /// It is a note for the first minute.
    ///
    /// - Remedy: Start it. If it is gone permanently, run `pingctl forget NAME`.
    case holderAway = "holder-away"

    /// A node has handed over its queues because its disk is slow, full or failing.
    ///
    /// - Remedy: Repair the disk or free space. The queues return within ten minutes.
    case holderSick = "holder-sick"

    /// A stored job has failed its checksum.
    ///
    /// pingd repairs it if another copy is intact.
    ///
    /// - Remedy: Check the disk and memory. Add jobs without a good copy again; `pingctl queues
    ///   jobs NAME --state damaged` lists them.
    /// - Note: A node keeps the warning for an hour, and a queue until the copy is repaired.
    case jobsDamaged = "jobs-damaged"

    /// Every live member that could store jobs is drained, so new jobs are rejected.
    ///
    /// - Remedy: Run `pingctl queues resume` on one, or start another node with `--data-dir`.
    case noHolder = "no-holder"

    /// The node stores no jobs, because its tags leave no room for `pingd.jobs`.
    ///
    /// - Remedy: Shorten its tags, or set `--no-jobs`.
    case holderUnannounced = "holder-unannounced"

    // MARK: One node

    // Counts cover the last ten minutes.

    /// The node has not joined its cluster.
    ///
    /// It is an error if no `--join` address responds, or if the cluster rejects the node.
    ///
    /// - Remedy: Compare `--join`, `--serf`, `--label` and the key with a member's, and open the
    ///   gossip port for TCP and UDP.
    /// - Note: Other nodes report it for a member that answers their pings, but rejects their lanes
    ///   because it does not know them.
    case notJoined = "not-joined"

    /// The node was paused repeatedly for a second or more, or its health score is 3 or more.
    ///
    /// It may wrongly declare members dead.
    ///
    /// - Remedy: Check the host's CPU, memory and network.
    case selfImpaired = "self-impaired"

    /// The host no longer has the address that the node binds or advertises.
    ///
    /// - Remedy: Restore the address, or restart pingd with the new one.
    case addressLost = "address-lost"

    /// This node's name sorts before an Alertmanager's, which delays its notifications by one
    /// `--cluster.peer-timeout`.
    ///
    /// - Remedy: Use a name that sorts last, or `--observe` instead of `--join`.
    case nameDelaysAlerts = "name-delays-alerts"

    /// The disk of `--data-dir` is nearly full, fails, or has hung for 3 s, so messages and jobs
    /// cannot be stored.
    ///
    /// - Remedy: Free space or repair the disk; see [the journal](docs/operate/journal.md).
    /// - Note: Nearly full means that 1 MiB would not fit (less on a disk below 32 MiB). A
    ///   rejection for lack of space counts for 10 s, and for ten minutes while the same data would
    ///   not fit.
    case journalFailing = "journal-failing"

    /// The node started with another member's data directory.
    ///
    /// This lasts at least an hour.
    ///
    /// - Remedy: If it is the same host, restore its previous `--name`. Give a clone an empty
    ///   directory.
    /// - Note: After that hour, it lasts until the durable messages that came with the directory
    ///   are finished. So does `journal-restored`, but a warning about a snapshot lasts until the
    ///   node stops.
    case journalOfOtherMember = "journal-of-other-member"

    /// The journal is a backup or a copy, or was deleted, so messages and jobs may be missing.
    ///
    /// This lasts at least an hour.
    ///
    /// - Remedy: Unless you only moved the directory, resend what came after the copy, and look for
    ///   duplicated work.
    case journalRestored = "journal-restored"

    /// A setting, certificate or password file could not be loaded, so the next start may fail.
    ///
    /// It is an error if a site's new access rule is not in effect.
    ///
    /// - Remedy: Correct what the finding names, and reload.
    case reloadFailed = "reload-failed"

    /// A reload found changed settings that need a restart.
    ///
    /// The log line `reloaded` lists them.
    ///
    /// - Remedy: Restart pingd.
    case restartNeeded = "restart-needed"

    /// The access log is losing lines.
    ///
    /// - Remedy: Free space on its disk, or speed up its reader.
    case accessLogFailing = "access-log-failing"

    /// The disk that buffers transfers for slow clients has not responded for 2 s.
    ///
    /// - Remedy: Check the disk of `TMPDIR`, or else of `/var/tmp`.
    case bufferHangs = "buffer-hangs"

    /// An instance's node rejects a gateway's requests, so clients get 403.
    ///
    /// - Remedy: Add the gateway to that node's `service-allow`, and reload.
    case gatewayRefused = "gateway-refused"

    /// A consumer's messages fill the inbox, or it has not polled for an hour.
    ///
    /// - Remedy: Start more readers, or run `pingctl consumers forget NAME`.
    case consumerBehind = "consumer-behind"

    /// A consumer has received a message three times without acknowledging it, or has left messages
    /// waiting for a minute.
    ///
    /// - Remedy: Restart it or read its log. If it is only slow, use a longer lease.
    /// - Note: A consumer that has come since the node started, and has never waited for messages
    ///   (`--drain`), is reported only as `consumer-behind`.
    case consumerStuck = "consumer-stuck"

    /// A full inbox has deleted unread or unacknowledged messages.
    ///
    /// This lasts at least an hour.
    ///
    /// - Remedy: Keep readers running, send durable messages, or raise `inbox-bytes` and
    ///   `inbox-messages`.
    /// - Note: The hour counts from the consumer's next request, or from the last deletion.
    case messagesLost = "messages-lost"

    /// Within the last hour, a message or another journal row has failed its checksum.
    ///
    /// - Remedy: Check the disk and memory. Resend the messages that the log lists by `id`, `seq`
    ///   or `letter`. If it lists the table `instance`, register that service again.
    /// - Note: The first 20 are logged. A message that the log names by `from` was damaged in
    ///   transit, and has been sent again.
    case messagesDamaged = "messages-damaged"

    /// Messages without a reader fill the inbox, or durable ones have waited for an hour (a minute
    /// if no reader has ever come).
    ///
    /// - Remedy: Start their reader. To discard them, run `pingctl consume trash --drain --topic
    ///   TOPIC`, then `pingctl consumers forget trash`.
    case messagesUnread = "messages-unread"

    /// The inbox is full, so durable messages wait at their senders.
    ///
    /// - Remedy: Start more readers, or discard dead letters; `pingctl consumers` shows who is
    ///   behind.
    case inboxFull = "inbox-full"

    /// Durable messages are waiting for a member that has been away for a minute, or that cannot
    /// store or acknowledge them.
    ///
    /// - Remedy: `pingctl outbox` shows why. Fix the recipient, or run `pingctl outbox cancel
    ///   NAME`.
    case outboxBlocked = "outbox-blocked"

    /// Durable messages expired without an acknowledgement.
    ///
    /// Some may have arrived.
    ///
    /// - Remedy: Resend what is still needed, with a longer `ttl`.
    case messagesExpired = "messages-expired"

    /// One recipient's durable messages fill over half of its share of the outbox.
    ///
    /// - Remedy: Fix the recipient or send less, before new messages are rejected.
    case outboxFilling = "outbox-filling"

    /// A consumer has dead letters.
    ///
    /// - Remedy: List them with `pingctl consumers dead`, then `retry` or `discard` them.
    case deadLetters = "dead-letters"

    /// Over 1,000 messages are waiting to be sent.
    ///
    /// - Remedy: Send less, or check the slow recipients.
    case messagesWaiting = "messages-waiting"

    /// Over 10 % of the sent messages have failed, and at least ten.
    ///
    /// - Remedy: Read the `results` that the senders get.
    case messagesFailing = "messages-failing"

    /// Over 80 % of the file descriptors are in use.
    ///
    /// It is an error with four or fewer left.
    ///
    /// - Remedy: Raise `LimitNOFILE`, or lower `http-max-connections`.
    case descriptorsLow = "descriptors-low"

    /// A listener has rejected connections because too many were open.
    ///
    /// - Remedy: Make clients close idle connections, or raise `http-max-connections` or
    ///   `public-max-connections`.
    case connectionsRefused = "connections-refused"

    /// Responses buffered for slow clients reached the memory limit, so the node closed the slowest
    /// connections.
    ///
    /// - Remedy: Add memory, or serve large files from a directory at the gateway.
    case downloadsCut = "downloads-cut"

    /// Over 5 % of the API's responses were 5xx in each of the last five minutes.
    ///
    /// - Remedy: Read the errors that the clients get.
    /// - Note: Sites, `/readyz` and `/healthz` do not count.
    case apiFailing = "api-failing"

    /// A client has sent an unknown or insufficient token four times or more, over at least 10 s.
    ///
    /// - Remedy: Give it a valid token, or correct `http-token-file` and reload.
    /// - Note: It ends when three further attempts have not come, after 10 to 70 s.
    case tokenRefused = "token-refused"

    /// A gateway serves a certificate that its own host does not trust, such as one from a staging
    /// CA.
    ///
    /// - Remedy: Remove `public-acme-directory` or the wrong file, or add your CA's root to
    ///   `public-acme-ca`.
    /// - Note: A hostname's only file counts as the operator's choice.
    case certificateUntrusted = "certificate-untrusted"

    /// A certificate file is overdue for renewal.
    ///
    /// It is an error once it has expired.
    ///
    /// - Remedy: Replace the file, and reload.
    case certificateExpires = "certificate-expires"

    /// A gateway cannot obtain, renew or store a certificate.
    ///
    /// It is an error if the hostname has no valid one.
    ///
    /// - Remedy: Fix the reported cause. pingd retries automatically, or on `pingctl certificates
    ///   renew HOST`.
    /// - Note: An order that has not failed counts after a minute, and a renewal after an hour. So
    ///   does a trusted certificate that expires during a trial with another CA.
    case certificateFailing = "certificate-failing"

    /// `--public-acme` cannot order a certificate for a wildcard, an IP address or a private name.
    ///
    /// - Remedy: Provide a file with `--public-cert`.
    case certificateImpossible = "certificate-impossible"

    /// Two gateways order certificates separately, which uses up the CA's rate limits.
    ///
    /// - Remedy: Give them the same `public-acme-directory` and `public-acme-secret-file`, and
    ///   check their link.
    case certificatesUnshared = "certificates-unshared"

    /// A `--public-cert` directory has no certificate.
    ///
    /// A hostname with none, or with several, is a note.
    ///
    /// - Remedy: Provide one certificate per hostname, and reload.
    case certificateFiles = "certificate-files"

    /// The kernel dropped packets that the node did not read in time.
    ///
    /// - Remedy: Give the node more CPU, or raise `net.core.rmem_max`.
    case packetsLost = "packets-lost"

    /// The node drops more than one packet or message per second.
    ///
    /// - Remedy: Find the senders with `--log-level debug`.
    case packetsDropped = "packets-dropped"

    /// The node has ignored ten or more packets with another key or label.
    ///
    /// - Remedy: Search the log for "differs from ours". If the sender is yours, invite it with
    ///   `pingctl invite`.
    /// - Note: It is always a note, since anybody can send such packets.
    case foreignPackets = "foreign-packets"

    // MARK: Several views compared

    // A view is one member's list of the cluster. The doctor, `inspect` and the observer compare
    // views; `status` does not.

    /// The cluster has split into groups with no live member in common.
    ///
    /// Only `inspect` and the observer see this, given an address in each group.
    ///
    /// - Remedy: Check the join addresses, and the network between the groups.
    case split

    /// Some members list a live member as dead, or not at all.
    ///
    /// - Remedy: Check the network between them.
    case viewsDiffer = "views-differ"

    /// A member does not know some live members, or most do not know it.
    ///
    /// - Remedy: Run `pingctl join ADDRESS`, then find out what separated them.
    case partialView = "partial-view"

    /// A member's clock is off by over 2 s.
    ///
    /// Gossip still works, but timestamps mislead.
    ///
    /// - Remedy: Synchronize the clocks with NTP.
    case clockOff = "clock-off"

    /// The members run different, compatible versions of pingd.
    ///
    /// - Remedy: Finish the upgrade when convenient.
    case versionsDiffer = "versions-differ"

    /// A member runs a release before 0.9.0, so its messages, jobs and requests may fail.
    ///
    /// - Remedy: Upgrade it now.
    /// - Note: Among more than 16 nodes, `status` does not query a member that announces no
    ///   findings, so only the doctor finds it there.
    case memberTooOld = "member-too-old"

    // MARK: Alertmanager and dskit

    // Only `inspect` and the observer report these. dskit is the ring library of Loki, Mimir and
    // Tempo. pingd cannot see a ring's replication factor, so it cannot tell whether a quorum
    // remains.

    /// Some Alertmanagers are missing a silence, or have an old version of it.
    ///
    /// - Remedy: Check UDP between them.
    case silencesDiffer = "silences-differ"

    /// Members disagree about a ring's instance or partition.
    ///
    /// - Remedy: Check their network and load.
    case ringsDiffer = "rings-differ"

    /// A ring's instance has an old heartbeat and no live member.
    ///
    /// - Remedy: Restart it, or forget it on the application's ring page.
    case instanceLost = "instance-lost"

    /// An instance's heartbeat is older than `--heartbeat-timeout`.
    ///
    /// - Remedy: Check its load and clock, and that the timeout matches the application's.
    case heartbeatOld = "heartbeat-old"

    /// A ring has running instances that belong to no member, so two clusters probably share it.
    ///
    /// - Remedy: Give each cluster its own `-memberlist.cluster-label`, then forget these
    ///   instances.
    case foreignInstances = "foreign-instances"

    /// A ring's instance belongs to no member, and sent no heartbeat between two polls.
    ///
    /// - Remedy: Restart it if it has stopped. To be sure, set `--confirm-after` above its
    ///   heartbeat period.
    case instanceWithoutMember = "instance-without-member"

    /// Instances are PENDING, JOINING or LEAVING, and accept no writes.
    ///
    /// It is an error if at most half of the ring does.
    ///
    /// - Remedy: Unless a restart is in progress, read their logs.
    case instancesNotActive = "instances-not-active"

    /// An active partition has no healthy owner.
    ///
    /// A ring without an active partition is a warning.
    ///
    /// - Remedy: Start the partitions' owners.
    case partitionsUnavailable = "partitions-unavailable"
}
