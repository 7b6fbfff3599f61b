# SPDX-License-Identifier: Apache-2.0
#
# Alerts for a cluster with pingd nodes, for Prometheus. The scrape job must have the name pingd.
# promtool check rules pingd.rules.yml; promtool test rules pingd.rules.test.yml
#
# critical: act now. warning: act today.
# All metrics are described in docs/operate/metrics.md.

groups:
  - name: pingd
    rules:
      # The node itself

      - alert: PingdDown
        expr: up{job="pingd"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: pingd on {{ $labels.instance }} cannot be scraped
          description: >-
            Nothing answers there, or pingd refuses the token. On that machine, run systemctl status
            pingd and journalctl -u pingd -n 50. If the exit code is 64 or 78, a setting is wrong;
            the last line of the log names it. On another node, pingctl status shows what happened.

      - alert: PingdNodeHung
        expr: pingd_node_responding == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The gossip thread of {{ $labels.instance }} does not respond
          description: >-
            The HTTP API still works, but other members will declare this node dead. Under systemd,
            the watchdog restarts it after 30 s. If that does not happen, save the stacks (gdb -p
            PID -batch -ex 'thread apply all bt') and restart pingd.

      - alert: PingdNotReady
        expr: pingd_node_ready == 0 unless pingd_node_leaving == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has not joined its cluster"
          description: >-
            It has reached no member since its start, and keeps trying. Look for "not joined" in its
            log, which has the reason for each address. The usual causes are another label or key,
            and a firewall that blocks the gossip port for TCP or UDP. With --observe, no member
            answers; pingctl status says why.

      - alert: PingdFindsError
        # One alert for a cause, however many nodes see it. The other codes have alerts below.
        expr: >-
          count by (job, code) (pingd_findings{severity="error",
          code!~"service-down|service-missing|instance-expired|messages-lost"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} nodes have found the error {{ $labels.code }} for a minute"
          description: On any node, pingctl status shows the cause and the next step.

      - alert: PingdRedundancyLost
        # A stopped member is no target, so no other alert misses it. The finding has waited 2 min.
        expr: count by (job) (pingd_findings{code="redundancy-lost"})
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: A member has stopped or died, and a site, a service or a group has no reserve
          description: pingctl status names the member. Start it, or retire it with pingctl forget.

      - alert: PingdRestarts
        expr: changes(process_start_time_seconds{job="pingd"}[1h]) > 2
        labels: { severity: warning }
        annotations:
          summary: pingd on {{ $labels.instance }} started {{ $value }} times within an hour
          description: >-
            journalctl -u pingd shows why it stopped each time. Signal 9 often means that the
            machine ran out of memory (see dmesg). If the watchdog stopped it, a thread was stuck.

      # The members

      - alert: PingdViewShrinking
        expr: >-
          memberlist_node_instances{node_state="alive"}
          < 0.75 * max_over_time(memberlist_node_instances{node_state="alive"}[1h])
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} sees {{ $value }} members alive, a quarter fewer than before"
          description: >-
            pingctl members --state dead lists the others. If all nodes see the same number, those
            members have failed. If the numbers differ, the network between the nodes is cut
            (PingdViewsDiffer).

      - alert: PingdViewsDiffer
        expr: >-
          max by (job) (memberlist_node_instances{node_state="alive"})
          - min by (job) (memberlist_node_instances{node_state="alive"}) > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: The nodes of {{ $labels.job }} do not agree on who is alive
          description: >-
            The highest and the lowest number of members alive have differed by {{ $value }} for ten
            minutes; news takes seconds. The network between the nodes is probably cut: compare
            pingctl members on a node that sees many members and on one that sees few. The cluster
            heals by itself when the network works again.

      - alert: PingdMembersDead
        expr: pingd_members{state="dead"} > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} lists {{ $value }} dead members"
          description: >-
            They stopped without leaving, or cannot be reached. pingctl status on that node has
            their names and the cause. If a member will not come back, run pingctl forget NAME.

      - alert: PingdNameConflict
        expr: increase(pingd_name_conflicts_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: Two nodes use the same name, according to {{ $labels.instance }}
          description: >-
            Its log has both addresses ("two nodes have the same name"). Rename one of them with --name;
            until then its messages go to the other.

      - alert: PingdObservedTrouble
        expr: pingd_observer_findings > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Something is wrong in the cluster that {{ $labels.instance }} observes
          description: pingctl doctor on that machine says what it is, and what to do.

      - alert: PingdObservedUnknown
        expr: pingd_observer_unchecked > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot check all of the cluster that it observes"
          description: pingctl status on that machine says what is not known, and why.

      # Failure detection

      - alert: PingdUnhealthy
        expr: memberlist_health_score >= 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is slow: health score {{ $value }}"
          description: >-
            Members answer its probes late or not at all, so it waits longer before it suspects
            them. If only this node has a high score, check its machine: CPU (steal time), memory
            (swap), dropped packets. If many nodes have one, check the network.

      - alert: PingdPaused
        expr: increase(pingd_pauses_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: pingd on {{ $labels.instance }} was paused for a while
          description: >-
            The process got no CPU for a second or more. Usual causes are a suspended or migrating
            machine, a container at its CPU limit, and swapping. Other members may have declared it
            dead.

      - alert: PingdPacketsLost
        expr: increase(pingd_probe_outcomes_total{outcome="stream"}[15m]) > 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reaches some members over TCP, but not over UDP"
          description: >-
            A firewall or security group blocks UDP, or large packets get lost (udp-buffer-size).
            Open the gossip port for UDP in both directions.

      - alert: PingdProbesFail
        expr: >-
          sum by (job, instance) (rate(pingd_probe_outcomes_total{outcome="failed"}[10m]))
          / sum by (job, instance) (rate(pingd_probe_outcomes_total[10m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the probes of {{ $labels.instance }} fail"
          description: >-
            It cannot reach these members, not even through others. Its log names them ("member
            suspected"). If other nodes reach them, check this machine.

      - alert: PingdRefutes
        expr: increase(pingd_refutations_total[15m]) > 3
        labels: { severity: warning }
        annotations:
          summary: Other members keep suspecting {{ $labels.instance }}, although it is alive
          description: >-
            Its answers come late or get lost. Check its CPU and network. For slow links between
            sites, use the profile wan.

      # Dropped packets

      - alert: PingdKeyOrLabelDiffers
        expr: >-
          sum by (job, instance, reason) (rate(memberlist_dropped_total{
          reason=~".*(label-mismatch|no-key-fits|encrypted|envelope-version)"}[5m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot read some packets: {{ $labels.reason }}"
          description: >-
            They come from a node with another key or label, or without one. The log has its
            address. While you replace keys, every node must have the new key before one of them
            encrypts with it.

      - alert: PingdDrops
        expr: sum by (job, instance, reason) (rate(memberlist_dropped_total[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} drops {{ $value | humanize }} a second: {{ $labels.reason }}"
          description: >-
            The reason begins with the cause. packet- and stream-: a peer; the log at level debug
            has its address. send-: this machine, such as a full buffer or a missing route.
            message-: messages that could not be delivered, see PingdMessagesFail.

      - alert: PingdQuarantine
        expr: sum by (job, instance) (memberlist_quarantine) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} ignores {{ $value }} addresses that send malformed data"
          description: >-
            They are not members: a scanner, a node of another cluster, or an attacker. The log has
            the addresses. Consider a firewall for the gossip port.

      # Messages

      - alert: PingdMessagesFail
        expr: >-
          sum by (job, instance) (rate(pingd_message_copies_total{outcome!="sent"}[5m]))
          / sum by (job, instance) (rate(pingd_message_copies_total[5m])) > 0.1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the messages from {{ $labels.instance }} fail"
          description: >-
            To see why, query sum by (outcome) (rate(pingd_message_copies_total[5m])).
            connection-refused: no program listens there. timed-out: the member hangs, or a firewall
            drops packets. overloaded: the member cannot keep up.

      - alert: PingdMessagesWait
        expr: pingd_queue_depth{queue="messages-waiting"} > 1000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} messages wait at {{ $labels.instance }}"
          description: >-
            Some members accept messages more slowly than they are sent. If 2,048 wait for one
            member, or 16,384 in all, further ones are refused.

      - alert: PingdInboxLosesMessages
        expr: increase(pingd_inbox_forgotten_messages_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: The inbox of {{ $labels.instance }} dropped {{ $value | humanize }} messages to make room
          description: >-
            Readers that missed them see "gap". Check whether the program that reads GET /messages
            still runs, or raise inbox-messages and inbox-bytes. If no program reads the inbox,
            silence this alert.

      - alert: PingdReaderLosesMessages
        expr: sum without (reader) (increase(pingd_inbox_owed_lost_messages_total[10m])) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} deleted {{ $value | humanize }} messages that waited for a reader"
          description: >-
            Its inbox is full. pingctl status names the reader, and pingctl consumers shows how far
            each consumer is behind.

      - alert: PingdInboxFull
        expr: pingd_inbox_full == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The inbox of {{ $labels.instance }} is full
          description: >-
            Durable messages wait at their senders. Start the node's readers, and retry or discard
            its dead letters.

      - alert: PingdConsumerStuck
        expr: pingd_consumers_stuck > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Jobs are not getting done at {{ $labels.instance }}
          description: >-
            A consumer has stopped, or keeps failing at its messages. pingctl status names it.

      - alert: PingdMessagesPileUp
        # The last part keeps a node that has just started from counting as an hour.
        expr: >-
          min_over_time(pingd_inbox_owed_messages[1h]) > 0
          and resets(pingd_inbox_owed_messages[1h]) == 0
          and pingd_inbox_owed_messages offset 1h > 0
        labels: { severity: warning }
        annotations:
          summary: Messages pile up at {{ $labels.instance }}
          description: >-
            Those that wait for a reader have not got fewer for an hour. Start their reader;
            pingctl status names the consumer or topic.

      - alert: PingdJournalFails
        expr: increase(pingd_journal_failures_total[5m]) > 0 or increase(pingd_inbox_lost_messages_total[5m]) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot store messages"
          description: >-
            The disk of its data directory is full, broken or read-only; the log says which
            ("messages cannot be stored"). Members with lanes keep unconfirmed messages and send
            them again; others lose them when the memory is full. pingd recovers when the disk works
            again, unless the file is damaged.

      - alert: PingdOutboxGrows
        expr: pingd_outbox_held_messages > 50000 or pingd_outbox_held_bytes > 128 * 1024 * 1024
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Many durable messages wait at {{ $labels.instance }}
          description: >-
            pingctl outbox shows for which members, and why. At 100,000 messages or 256 MiB for one
            member, further ones are refused. Messages older than their ttl are removed.

      # Job queues. Each node has its own part of a queue, so these rules join the parts.

      - alert: PingdQueueWithoutWorker
        expr: >-
          max by (job, queue) (pingd_job_queue_oldest_seconds) >= 60
          and max by (job, queue) (pingd_job_queue_workers) == 0
          and sum by (job, queue) (pingd_job_queue_jobs{state="running"}) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Jobs wait in the queue {{ $labels.queue }}, and it has no worker
          description: Start one with pingctl consume --queue {{ $labels.queue }} -- COMMAND.

      - alert: PingdQueueBehind
        expr: >-
          max by (job, queue) (pingd_job_queue_oldest_seconds) >= 900
          and (max by (job, queue) (pingd_job_queue_workers) > 0
            or sum by (job, queue) (pingd_job_queue_jobs{state="running"}) > 0)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The workers of {{ $labels.queue }} are {{ $value | humanizeDuration }} behind
          description: >-
            See with pingctl queues {{ $labels.queue }} whether the jobs get fewer. If not, look for
            workers that hang, or start more.

      - alert: PingdQueueFills
        expr: >-
          sum by (job, queue) (pingd_job_queue_bytes)
          / min by (job, queue) (pingd_job_queue_limit_bytes) > 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The queue {{ $labels.queue }} is {{ $value | humanizePercentage }} full
          description: >-
            A full queue refuses jobs. Start more workers, retry or discard dead letters, or raise
            queue-bytes at the holders that pingctl queues names.

      - alert: PingdJobsFailing
        expr: sum by (job, queue) (pingd_job_queue_failing_jobs) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Jobs of the queue {{ $labels.queue }} have kept failing for 5 minutes
          description: >-
            Read the log of its workers, and mend the cause. pingctl queues {{ $labels.queue }}
            counts the jobs.

      - alert: PingdJobsDead
        expr: sum by (job, queue) (pingd_job_queue_jobs{state="dead"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The queue {{ $labels.queue }} has dead letters
          description: >-
            Read them with pingctl queues dead {{ $labels.queue }}. Give them back with pingctl
            queues retry, or delete them with pingctl queues discard.

      - alert: PingdJobsOnOneDisk
        expr: sum by (job, queue) (pingd_job_queue_one_disk_jobs) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Jobs of the queue {{ $labels.queue }} are on only one disk
          description: >-
            They would be lost with that disk. Two nodes must have data-dir, and not be drained.
            pingctl doctor checks their disks and links.

      - alert: PingdHolderAway
        expr: max by (job) (pingd_job_holders{state="stopped"}) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: A member has stopped with jobs on its disk
          description: >-
            Jobs without another copy cannot run or be counted. pingctl status names the member.
            Start it again, or remove it with pingctl forget if it is gone for good.

      - alert: PingdNoHolder
        expr: >-
          max by (job) (pingd_job_holders{state="holding"}) == 0
          and sum by (job) (pingd_job_queues) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: No member holds queues, so new jobs are refused
          description: Run pingctl queues resume at a node that is drained, or start one with data-dir.

      - alert: PingdQueuesNotCounted
        expr: pingd_job_holders{state="holding"} unless ignoring (state) pingd_job_queues
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot count its jobs"
          description: >-
            Its disk hangs or fails, so the other alerts miss its queues. Run pingctl status there.

      # HTTP

      - alert: PingdHTTPErrors
        expr: >-
          sum by (job, instance) (rate(pingd_http_requests_total{code=~"5.."}[5m]))
          / sum by (job, instance) (rate(pingd_http_requests_total[5m])) > 0.05
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the responses of {{ $labels.instance }} are 5xx"
          description: >-
            To see which, query sum by (route, code)
            (rate(pingd_http_requests_total{code=~"5.."}[5m])). 502 of /send: see PingdMessagesFail.
            503 of /readyz: see PingdNotReady. Other 503: the node hangs, is stopping, or is
            overloaded.

      - alert: PingdHTTPConnectionsRefused
        expr: >-
          sum by (job, instance) (increase(pingd_http_connections_refused_total[10m])) > 0
          or increase(pingd_http_accept_failures_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses HTTP connections"
          description: >-
            It has reached http-max-connections, public-max-connections, the limit for one address,
            or its limit of descriptors. Check whether clients close their connections;
            pingd_http_connections has the number of open ones.

      - alert: PingdReloadFailed
        expr: pingd_reload_failed > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} could not load a setting or certificate"
          description: >-
            Its next start may fail. Correct what its log names, and reload it.

      - alert: PingdCertificateExpires
        expr: >-
          pingd_http_certificate_expiry_timestamp_seconds - time() < 14 * 86400
          unless pingd_http_certificate_renewal_timestamp_seconds > time()
        labels: { severity: warning }
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: >-
            Replace the file of http-tls-cert or public-cert, then reload pingd. For public-acme, see
            pingctl certificates.

      - alert: PingdCertificateFails
        expr: pingd_acme_hosts_failing > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot get or renew the certificate of {{ $value }} of its hosts"
          description: >-
            pingctl certificates has the authority's reason, and the next step.

      - alert: PingdServiceDown
        # Not for a service whose members have all left on purpose.
        expr: >-
          count by (job, service) (
            pingd_service_instances{health="healthy"} == 0
            and ignoring (health) pingd_service_instances{health!~"healthy|left"}
            or pingd_service_missing > 0
          )
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The service {{ $labels.service }} has no healthy instance"
          description: Its requests get 503. pingctl doctor and pingctl services show why.

      - alert: PingdServiceCrashes
        expr: pingd_service_crashes >= 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.service }} has crashed {{ $value }} times at {{ $labels.instance }} in 10 minutes"
          description: Read the application's log there.

      - alert: PingdRequestsFail
        # Longer than the range, so that one error at a quiet service is no alert.
        expr: >-
          sum by (job, service) (rate(pingd_service_errors_total[2m]))
          / sum by (job, service) (rate(pingd_service_requests_total[2m])) > 0.01
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.service }} fail"
          description: pingctl doctor names the instances and the reasons.

      - alert: PingdInstanceFails
        expr: >-
          sum by (job, service, member, id) (rate(pingd_instance_errors_total[2m]))
          / sum by (job, service, member, id) (rate(pingd_instance_requests_total[2m])) > 0.05
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "Requests to {{ $labels.service }} fail at {{ $labels.member }}"
          description: >-
            Other instances may hide that from clients. Read the application's log, or drain it.

      - alert: PingdInstanceFlaps
        expr: max by (job, service, member, id) (pingd_instance_flaps) >= 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.service }} at {{ $labels.member }} keeps failing its check"
          description: Look for crashes or overload in the application's log.

      - alert: PingdAccessLogLosesLines
        expr: increase(pingd_access_log_lost_lines_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} loses lines of its access log"
          description: Free its disk, or check the program that reads the log.

      - alert: PingdDescriptorsRunOut
        expr: process_open_fds{job="pingd"} / process_max_fds{job="pingd"} > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its descriptors"
          description: >-
            Each connection needs one. Compare pingd_http_connections and pingd_queue_depth. Lower
            http-max-connections, or raise LimitNOFILE of the service.

      - alert: PingdMetricsMissing
        expr: pingd_metrics_refused_series_total > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has more metrics than it shows"
          description: >-
            The node has had more than 1,000 job queues since its start. The emptiest have no
            series, so the alerts on queues do not see them. Use fewer queues.
