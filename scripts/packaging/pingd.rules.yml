# SPDX-License-Identifier: Apache-2.0
#
# Alerts for a cluster with pingd nodes, for Prometheus. The scrape job must have the name pingd.
# promtool check rules pingd.rules.yml; promtool test rules pingd.rules.test.yml
#
# The nodes judge, and these rules only give names to their findings. An error of pingctl status
# is critical (act now), and a warning is a warning (act today). A finding that has no rule of its
# own fires one of the last two, so keep the order. See docs/operate/monitoring.md#alerts.

groups:
  - name: pingd
    rules:
      # The troubles that the targets still report. One that has ended while Prometheus was down
      # gets no stale marker, and would count for five minutes. This rule reads the next one's last
      # result, so it passes such a trouble on once. Only then can later rules mark theirs as stale.
      - record: instance:pingd_trouble:current
        expr: >-
          pingd_trouble
          unless (timestamp(pingd_trouble) < on (job, instance) group_left instance:up:timestamp)
      - record: instance:up:timestamp
        expr: max by (job, instance) (timestamp(up{job="pingd"}))

      # Each trouble once, however many nodes see it. A warning outlasts one scrape that lacks it.
      - record: job:pingd_trouble:seen
        expr: >-
          label_replace(max by (job, code, severity, member, subject, state) (
            instance:pingd_trouble:current{severity="error"} or on (job, code, member, subject)
            (instance:pingd_trouble:current or last_over_time(pingd_trouble{severity="warning"}[30s]))
          ), "severity", "critical", "severity", "error")

      # The same without what follows from a member's death, or from a service's outage.
      - record: job:pingd_trouble:cause
        expr: >-
          job:pingd_trouble:seen
          unless (job:pingd_trouble:seen{severity="warning"}
            and on (job, member) job:pingd_trouble:seen{state="dead"})
          unless (job:pingd_trouble:seen{code=~"requests-failing|service-hanging"}
            and on (job, subject)
            job:pingd_trouble:seen{code=~"service-down|service-missing", severity="critical"})

      # Those whose alerts fired at the last evaluation. Two alerts have fewer labels.
      - record: job:pingd_trouble:firing
        expr: >-
          job:pingd_trouble and on (job, code, member, subject, severity) ALERTS{alertstate="firing"}
          or job:pingd_trouble{state="dead"}
            and on (job, member) ALERTS{alertname="PingdMembersDead", alertstate="firing"}
          or job:pingd_trouble{code=~"service-down|service-missing|instance-expired"}
            and on (job, subject, severity) ALERTS{alertname="PingdServiceDown", alertstate="firing"}

      # What the alerts follow. The rule reads its own last result, so that an alert stays
      # 1. as a warning, when the trouble becomes an error;
      # 2. if it fires, for 5 min after the trouble has last had its severity;
      # 3. if it fires, for 3 min while a node that may report the trouble has just gone or started.
      #    A start shows as a new start time, since the node's clock may be wrong.
      - record: job:pingd_trouble
        expr: >-
          job:pingd_trouble:cause
          or (job:pingd_trouble{severity="warning"} and ignoring (severity) job:pingd_trouble:cause)
          or (job:pingd_trouble:firing{code!="instance-expired"} and ignoring (severity)
            job:pingd_trouble:seen and last_over_time(job:pingd_trouble:seen[5m]))
          or (job:pingd_trouble:firing and ignoring (severity) last_over_time(job:pingd_trouble:seen[3m])
            and on (job) ((max_over_time(up[2m]) == 1 unless up == 1)
              or (process_start_time_seconds
                unless process_start_time_seconds == process_start_time_seconds offset 70s)))

      # The part of that which a node has found about itself, or an observer has found, with the
      # labels of its target.
      - record: instance:pingd_trouble:reported
        expr: >-
          max without (severity) (
            last_over_time(pingd_trouble[4m])
              and on (job, instance, member) last_over_time(pingd_verdict[4m])
            or last_over_time(pingd_trouble[4m])
              and on (job, instance) last_over_time(pingd_observer_findings[4m]))
      - record: instance:pingd_trouble
        expr: >-
          instance:pingd_trouble:reported * on (job, code, member, subject, state)
            group_left (severity) job:pingd_trouble{severity="warning"}
          or instance:pingd_trouble:reported * on (job, code, member, subject, state)
            group_left (severity) job:pingd_trouble{severity="critical"}

      # The member of each target, also after its last answer; else the target's name stands for it.
      - record: instance:pingd_verdict:member
        expr: >-
          group by (job, instance, member) (pingd_verdict)
          or on (job, instance) (instance:pingd_verdict:member and on (job, instance) up)
          or on (job, instance)
          label_replace(group by (job, instance) (up{job="pingd"}), "member", "$1", "instance", "(.*)")

      # What a node cannot say

      - alert: PingdNoTargets
        expr: absent_over_time(up{job="pingd"}[2m])
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Prometheus scrapes no pingd, so no other alert can fire
          description: >-
            The node that lists the targets is down or refuses the token, or the scrape job has
            another name than pingd. The log of Prometheus has the reason.

      - alert: PingdDown
        # A retired member stays a target for up to 90 s, and a dead one has PingdMembersDead.
        expr: >-
          up{job="pingd"} == 0 unless on (job, instance)
          (instance:pingd_verdict:member and on (job, member) job:pingd_trouble{state="dead"})
        for: 2m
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

      - alert: PingdVerdictUnknown
        # After 10 min, a node that still checks itself has the finding not-recovering instead.
        expr: pingd_verdict{member!=""} == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} is not well, and has no finding"
          description: On that machine, pingctl status --local says what is not known.

      - alert: PingdNotScraped
        expr: >-
          label_replace(max by (job, member, severity) (last_over_time(pingd_member_trouble[2m]))
            and on (job, member) pingd_member_trouble
            unless on (job, member) (pingd_verdict or job:pingd_trouble{state="dead"}),
            "severity", "critical", "severity", "error")
        for: 3m
        annotations:
          summary: "{{ $labels.member }} announces a trouble, and its findings are not scraped"
          description: >-
            On any node, pingctl status shows the trouble. To get an alert for each, scrape that
            member too, or upgrade it.

      - alert: PingdViewsDiffer
        expr: >-
          max by (job) (memberlist_node_instances{node_state="alive"})
          - min by (job) (memberlist_node_instances{node_state="alive"}) > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: The nodes of {{ $labels.job }} do not agree on who is alive
          description: >-
            The numbers of members alive have differed by {{ $value }} for ten minutes; news takes
            seconds. The network is cut, or the nodes have never met. Compare pingctl members on a
            node that sees many members and on one that sees few.

      - alert: PingdMetricsMissing
        expr: max by (job, code) (pingd_troubles_omitted)
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} more troubles, such as {{ $labels.code }}, have no alert of their own"
          description: Mend those that have one; the others then take their place.

      # Members

      - alert: PingdMembersDead
        expr: max by (job, member, severity) (job:pingd_trouble{state="dead"})
        for: 1m
        annotations:
          summary: "{{ $labels.member }} is dead"
          description: >-
            It has stopped without leaving, or cannot be reached. On any node, pingctl status shows
            the cause. If it will not come back, remove it with pingctl forget.

      - alert: PingdViewShrinking
        expr: >-
          count by (job) (max by (job, member) (job:pingd_trouble{state="dead"})) > 1
          > max by (job) (pingd_members{state="alive"}) / 3
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} members are dead, more than a quarter of the cluster"
          description: They have failed together, or the network is cut. pingctl status says which.

      - alert: PingdNameConflict
        expr: job:pingd_trouble{code="name-claimed", state!="dead"}
        annotations: &finding
          # The words of pingctl status, those of an error first; else the labels.
          summary: >-
            {{ $of := printf "job=%q,code=%q,member=%q,subject=%q"
              $labels.job $labels.code $labels.member $labels.subject -}}
            {{ with printf "pingd_trouble_info{%s,severity='error'} or pingd_trouble_info{%s}"
              $of $of | query }}{{ . | first | label "summary" }}{{ else -}}
            {{ $labels.code }}{{ with $labels.subject }} of {{ . }}{{ end }}{{ with $labels.member }}
            at {{ . }}{{ end }}{{ end }}
          description: >-
            On any node, pingctl status shows the cause and the next step. See also
            /usr/share/doc/pingd/docs/reference/findings.md#{{ $labels.code }}

      - alert: PingdRestarts
        # A node without other members has nobody who sees its crashes.
        expr: >-
          max without (severity) (job:pingd_trouble{code="crash-loop", state!="dead"})
          or (changes(process_start_time_seconds{job="pingd"}[1h]) > 2
            and on (job, instance) max_over_time(pingd_members{state="alive"}[1h]) == 1)
        labels: { severity: warning }
        annotations:
          summary: pingd on {{ or $labels.member $labels.instance }} starts again and again
          description: >-
            journalctl -u pingd shows why it stopped each time. Signal 9 often means that the
            machine ran out of memory (see dmesg). If the watchdog stopped it, a thread was stuck.

      - { alert: PingdProbesFail, for: 10m, annotations: *finding,
          expr: 'job:pingd_trouble{code=~"unreachable|unresponsive|one-way|member-suspect", state!="dead"}' }

      - { alert: PingdPacketsLost, for: 3m, annotations: *finding,
          expr: 'job:pingd_trouble{code=~"udp-blocked|lossy-link", state!="dead"}' }

      - { alert: PingdRefutes, for: 3m, annotations: *finding,
          expr: 'job:pingd_trouble{code="flapping", state!="dead"}' }

      - { alert: PingdKeyOrLabelDiffers, for: 5m, annotations: *finding,
          expr: 'job:pingd_trouble{code=~"other-key|other-label", state!="dead"}' }

      - { alert: PingdRedundancyLost, for: 3m, annotations: *finding,
          expr: 'job:pingd_trouble{code="redundancy-lost"}' }

      # One node

      - alert: PingdNotReady
        # Only an observer lacks pingd_node_leaving.
        expr: >-
          max without (severity) (instance:pingd_trouble{code="not-joined"})
          or (pingd_node_ready == 0 unless pingd_node_leaving)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has not reached its cluster"
          description: On that machine, pingctl status shows the reason for each address.

      - alert: PingdPaused
        expr: >-
          instance:pingd_trouble{code="self-impaired"}
          and on (job, instance) increase(pingd_pauses_total[10m]) > 1
        for: 1m
        annotations: *finding

      - alert: PingdUnhealthy
        expr: >-
          instance:pingd_trouble{code="self-impaired"}
          unless on (job, instance) ALERTS{alertname="PingdPaused"}
        for: 5m
        annotations: *finding

      - alert: PingdQuarantine
        expr: >-
          instance:pingd_trouble{code="packets-dropped"}
          and on (job, instance) max_over_time(memberlist_quarantine[10m]) > 0
        for: 5m
        annotations: *finding

      - alert: PingdDrops
        expr: >-
          instance:pingd_trouble{code="packets-dropped"}
          unless on (job, instance) ALERTS{alertname="PingdQuarantine"}
        for: 10m
        annotations: *finding

      - { alert: PingdHTTPErrors, annotations: *finding,
          expr: 'instance:pingd_trouble{code="api-failing"}' }

      - { alert: PingdHTTPConnectionsRefused, annotations: *finding,
          expr: 'instance:pingd_trouble{code="connections-refused"}' }

      - { alert: PingdDescriptorsRunOut, for: 5m, annotations: *finding,
          expr: 'instance:pingd_trouble{code="descriptors-low"}' }

      - { alert: PingdReloadFailed, for: 5m, annotations: *finding,
          expr: 'instance:pingd_trouble{code="reload-failed"}' }

      - { alert: PingdAccessLogLosesLines, annotations: *finding,
          expr: 'instance:pingd_trouble{code="access-log-failing"}' }

      - { alert: PingdCertificateExpires, annotations: *finding,
          expr: 'instance:pingd_trouble{code="certificate-expires"}' }

      - { alert: PingdCertificateFails, for: 5m, annotations: *finding,
          expr: 'instance:pingd_trouble{code="certificate-failing"}' }

      # Messages

      - { alert: PingdJournalFails, for: 1m, annotations: *finding,
          expr: 'instance:pingd_trouble{code="journal-failing"}' }

      - { alert: PingdMessagesFail, for: 5m, annotations: *finding,
          expr: 'instance:pingd_trouble{code="messages-failing"}' }

      - { alert: PingdMessagesWait, for: 5m, annotations: *finding,
          expr: 'instance:pingd_trouble{code="messages-waiting"}' }

      - { alert: PingdReaderLosesMessages, annotations: *finding,
          expr: 'instance:pingd_trouble{code="messages-lost", subject!=""}' }

      - { alert: PingdInboxLosesMessages, annotations: *finding,
          expr: 'instance:pingd_trouble{code="messages-lost", subject=""}' }

      - { alert: PingdInboxFull, for: 10m, annotations: *finding,
          expr: 'instance:pingd_trouble{code="inbox-full"}' }

      - { alert: PingdConsumerStuck, for: 2m, annotations: *finding,
          expr: 'instance:pingd_trouble{code="consumer-stuck"}' }

      - { alert: PingdMessagesPileUp, for: 3m, annotations: *finding,
          expr: 'instance:pingd_trouble{code=~"consumer-behind|messages-unread"}' }

      - { alert: PingdOutboxGrows, for: 10m, annotations: *finding,
          expr: 'instance:pingd_trouble{code="outbox-filling"}' }

      # Job queues

      - { alert: PingdQueueWithoutWorker, for: 1m, labels: &queue { queue: "{{ $labels.subject }}" },
          annotations: *finding, expr: 'job:pingd_trouble{code="queue-without-worker"}' }

      - { alert: PingdQueueBehind, for: 2m, labels: *queue, annotations: *finding,
          expr: 'job:pingd_trouble{code="queue-behind"}' }

      - { alert: PingdQueueFills, for: 1m, labels: *queue, annotations: *finding,
          expr: 'job:pingd_trouble{code="queue-filling"}' }

      - { alert: PingdJobsFailing, for: 5m, labels: *queue, annotations: *finding,
          expr: 'job:pingd_trouble{code="jobs-failing"}' }

      - { alert: PingdJobsDead, for: 1m, labels: *queue, annotations: *finding,
          expr: 'job:pingd_trouble{code="jobs-dead"}' }

      - { alert: PingdJobsOnOneDisk, for: 2m, labels: *queue, annotations: *finding,
          expr: 'job:pingd_trouble{code="jobs-on-one-disk"}' }

      - { alert: PingdHolderAway, for: 1m, annotations: *finding,
          expr: 'job:pingd_trouble{code="holder-away"}' }

      - { alert: PingdNoHolder, for: 1m, annotations: *finding,
          expr: 'job:pingd_trouble{code="no-holder"}' }

      - { alert: PingdQueuesNotCounted, for: 5m, annotations: *finding,
          expr: 'instance:pingd_trouble{code="holder-sick"}' }

      # Services

      - alert: PingdServiceDown
        expr: >-
          max by (job, subject, severity) (job:pingd_trouble{code=~"service-down|service-missing"}
            or job:pingd_trouble{code="instance-expired", severity="critical"})
        for: 1m
        labels: &service { service: "{{ $labels.subject }}" }
        annotations:
          summary: The service {{ $labels.subject }} has no healthy instance
          description: Its requests get 503. On any node, pingctl status shows why.

      - { alert: PingdServiceCrashes, labels: *service, annotations: *finding,
          expr: 'job:pingd_trouble{code="service-crashing"}' }

      - { alert: PingdRequestsFail, for: 3m, labels: *service, annotations: *finding,
          expr: 'job:pingd_trouble{code=~"requests-failing|service-hanging"}' }

      - { alert: PingdInstanceFails, for: 3m, labels: *service, annotations: *finding,
          expr: 'job:pingd_trouble{code=~"instance-failing|instance-expired", severity="warning"}' }

      - { alert: PingdInstanceFlaps, labels: *service, annotations: *finding,
          expr: 'job:pingd_trouble{code="instance-flapping"}' }

      # An observer

      - alert: PingdObservedTrouble
        expr: >-
          instance:pingd_trouble{state!="dead"}
          and on (job, instance) last_over_time(pingd_observer_findings[4m])
        for: 5m
        annotations: *finding

      - alert: PingdObservedUnknown
        expr: pingd_observer_unchecked > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot check all of the cluster that it observes"
          description: pingctl status on that machine says what is not known, and why.

      # All other findings, also those of later releases

      - alert: PingdFindsError
        expr: >-
          job:pingd_trouble{severity="critical", state!="dead",
            code!~"service-down|service-missing|instance-expired"}
          unless on (job, code, member, subject) ALERTS{alertname!~"PingdFinds.*|PingdInstanceFails"}
        for: 1m
        annotations: *finding

      - alert: PingdFindsWarning
        expr: >-
          job:pingd_trouble{severity="warning", code!~"service-down|service-missing"}
          unless on (job, code, member, subject) ALERTS{alertname!~"PingdFinds.*"}
        for: 3m
        annotations: *finding
