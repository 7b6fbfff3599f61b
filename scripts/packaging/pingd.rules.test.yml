# What makes the alerts of pingd.rules.yml fire, and what does not.
# promtool test rules pingd.rules.test.yml
#
# AlertTests gives the rules every finding, and the series of real nodes.

rule_files: [pingd.rules.yml]
evaluation_interval: 1m

tests:
  - name: a scale-in, restarts, pauses and a queue that waits give no alert while all is well
    interval: 1m
    input_series:
      - { series: 'up{job="pingd",instance="a"}', values: 1x120 }
      - { series: 'pingd_verdict{job="pingd",instance="a",member="a"}', values: 0x120 }
      - { series: 'pingd_members{job="pingd",instance="a",state="alive"}', values: 8x30 3x90 }
      - { series: 'process_start_time_seconds{job="pingd",instance="a"}', values: 0+600x120 }
      - { series: 'pingd_pauses_total{job="pingd",instance="a"}', values: 0+1x120 }
      - { series: 'pingd_job_queue_oldest_seconds{job="pingd",instance="a",queue="q"}', values: 0+60x120 }
      - { series: 'pingd_node_ready{job="pingd",instance="a"}', values: 1x100 0x20 }
      - { series: 'pingd_node_leaving{job="pingd",instance="a"}', values: 0x100 1x20 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS[2h])', eval_time: 2h, exp_samples: [] }

  - name: a trouble that a later scrape lacks is over, also without a stale marker
    interval: 1m
    input_series:
      - { series: 'up{job="pingd",instance="a"}', values: 1x10 }
      - series: 'pingd_trouble{job="pingd",instance="a",code="unresponsive",severity="error",member="b",state="dead"}'
        values: 1
    promql_expr_test:
      - expr: count(job:pingd_trouble:seen)
        eval_time: 1m
        exp_samples: [{ labels: '{}', value: 1 }]
      - { expr: 'job:pingd_trouble:seen', eval_time: 2m, exp_samples: [] }

  - name: what a node cannot say
    interval: 1m
    input_series:
      - { series: 'up{job="pingd",instance="down"}', values: 0x40 }
      - { series: 'pingd_node_responding{job="pingd",instance="hung"}', values: 0x40 }
      - { series: 'memberlist_node_instances{job="pingd",instance="a",node_state="alive"}', values: 8x40 }
      - { series: 'memberlist_node_instances{job="pingd",instance="alone",node_state="alive"}', values: 1x40 }
      - { series: 'pingd_members{job="pingd",instance="alone",state="alive"}', values: 1x40 }
      - { series: 'process_start_time_seconds{job="pingd",instance="alone"}', values: 0+600x40 }
      - { series: 'pingd_troubles_omitted{job="pingd",instance="a",code="jobs-dead"}', values: 7x40 }
      - { series: 'pingd_verdict{job="pingd",instance="b:8946",member="b"}', values: 2x40 }
      - { series: 'pingd_member_trouble{job="pingd",instance="a",member="b",severity="error"}', values: 1x40 }
      - { series: 'pingd_member_trouble{job="pingd",instance="a",member="c",severity="error"}', values: 1x40 }
      - { series: 'pingd_node_ready{job="pingd",instance="blind"}', values: 0x40 }
      - { series: 'pingd_verdict{job="pingd",instance="stuck",member="s"}', values: 1x40 }
      - { series: 'pingd_observer_unchecked{job="pingd",instance="observer"}', values: 1x40 }
    promql_expr_test:
      - expr: count by (alertname, instance, member, severity) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - { labels: '{alertname="PingdDown",instance="down",severity="critical"}', value: 1 }
          - { labels: '{alertname="PingdNodeHung",instance="hung",severity="critical"}', value: 1 }
          - { labels: '{alertname="PingdVerdictUnknown",instance="stuck",member="s",severity="warning"}', value: 1 }
          - { labels: '{alertname="PingdViewsDiffer",severity="critical"}', value: 1 }
          - { labels: '{alertname="PingdRestarts",instance="alone",severity="warning"}', value: 1 }
          - { labels: '{alertname="PingdMetricsMissing",severity="warning"}', value: 1 }
          - { labels: '{alertname="PingdNotScraped",member="c",severity="critical"}', value: 1 }
          - { labels: '{alertname="PingdNotReady",instance="blind",severity="critical"}', value: 1 }
          - { labels: '{alertname="PingdObservedUnknown",instance="observer",severity="warning"}', value: 1 }

  - name: a trouble that several nodes see is one alert, with the worse severity and its words
    interval: 1m
    input_series:
      - series: 'pingd_trouble{job="pingd",instance="a",code="requests-failing",severity="warning",subject="shop"}'
        values: 1x10
      - series: 'pingd_trouble{job="pingd",instance="b",code="requests-failing",severity="error",subject="shop"}'
        values: 1x10
      - series: 'pingd_trouble{job="pingd",instance="a",code="new",severity="warning",member="{{ b }}",subject="q"}'
        values: 1x10
      - series: 'pingd_trouble_info{job="pingd",instance="a",code="requests-failing",severity="warning",subject="shop",summary="Some fail at a."}'
        values: 1x10
      - series: 'pingd_trouble_info{job="pingd",instance="b",code="requests-failing",severity="error",subject="shop",summary="All fail at b."}'
        values: 1x10
    alert_rule_test:
      - eval_time: 10m
        alertname: PingdRequestsFail
        exp_alerts:
          - exp_labels: { job: pingd, code: requests-failing, severity: critical, subject: shop, service: shop }
            exp_annotations:
              summary: All fail at b.
              description: >-
                On any node, pingctl status shows the cause and the next step. See also
                /usr/share/doc/pingd/docs/reference/findings.md#requests-failing
      - eval_time: 10m
        alertname: PingdFindsWarning
        exp_alerts:
          - exp_labels: { job: pingd, code: new, severity: warning, subject: q, member: "{{ b }}" }
            exp_annotations:
              summary: new of q at {{ b }}
              description: >-
                On any node, pingctl status shows the cause and the next step. See also
                /usr/share/doc/pingd/docs/reference/findings.md#new
      - { eval_time: 10m, alertname: PingdFindsError, exp_alerts: [] }

  - name: a death is one alert whatever its causes, and two of five are a quarter
    interval: 1m
    input_series:
      - series: 'pingd_trouble{job="pingd",instance="a",code="unreachable",severity="error",member="d",state="dead"}'
        values: 1x20
      - series: 'pingd_trouble{job="pingd",instance="b",code="process-ended",severity="error",member="d",state="dead"}'
        values: 1x20
      - series: 'pingd_trouble{job="pingd",instance="a",code="unreachable",severity="error",member="e",state="dead"}'
        values: _x10 1x10
      - series: 'pingd_trouble{job="pingd",instance="a",code="redundancy-lost",severity="warning",member="d"}'
        values: _x2 1x18
      - { series: 'pingd_members{job="pingd",instance="a",state="alive"}', values: 4x9 3x10 }
      - { series: 'up{job="pingd",instance="d"}', values: 0x20 }
      - { series: 'up{job="pingd",instance="10.0.0.5:8946"}', values: 1x9 0x10 }
      - { series: 'pingd_verdict{job="pingd",instance="10.0.0.5:8946",member="e"}', values: 0x9 stale }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS)
        eval_time: 9m
        exp_samples: [{ labels: '{alertname="PingdMembersDead"}', value: 1 }]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 19m
        exp_samples:
          - { labels: '{alertname="PingdMembersDead"}', value: 2 }
          - { labels: '{alertname="PingdViewShrinking"}', value: 1 }

  - name: raw series only choose the name for a finding
    interval: 1m
    input_series:
      - { series: 'up{job="pingd",instance="a"}', values: 1x20 }
      - { series: 'pingd_verdict{job="pingd",instance="a",member="a"}', values: 2x20 }
      - { series: 'pingd_pauses_total{job="pingd",instance="a"}', values: 0+1x20 }
      - { series: 'memberlist_quarantine{job="pingd",instance="a",kind="packet"}', values: 1x20 }
      - series: 'pingd_trouble{job="pingd",instance="a",code="self-impaired",severity="warning",member="a"}'
        values: 1x20
      - series: 'pingd_trouble{job="pingd",instance="a",code="packets-dropped",severity="warning",member="a"}'
        values: 1x20
      - series: 'pingd_trouble{job="pingd",instance="a",code="messages-lost",severity="error",member="a"}'
        values: 1x20
      - { series: 'pingd_observer_findings{job="pingd",instance="o"}', values: 1x20 }
      - { series: 'pingd_trouble{job="pingd",instance="o",code="split",severity="error"}', values: 1x20 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="PingdPaused",instance="a"}', value: 1 }
          - { labels: '{alertname="PingdQuarantine",instance="a"}', value: 1 }
          - { labels: '{alertname="PingdInboxLosesMessages",instance="a"}', value: 1 }
          - { labels: '{alertname="PingdObservedTrouble",instance="o"}', value: 1 }

  - name: Prometheus that has lost its targets says so before their alerts end
    interval: 1m
    input_series:
      - { series: 'up{job="pingd",instance="a"}', values: 1x5 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS[6m])', eval_time: 6m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: [{ labels: '{alertname="PingdNoTargets"}', value: 1 }]

  - name: a retired member that stays a target for 90 s fires nothing
    interval: 30s
    input_series:
      - { series: 'up{job="pingd",instance="a"}', values: 1x20 }
      - { series: 'up{job="pingd",instance="b"}', values: 1x3 0x3 stale }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[10m])', eval_time: 10m, exp_samples: [] }

  - name: a warning fires and stays while its severity and its node change, and ends with the trouble
    interval: 1m
    input_series:
      - { series: 'up{job="pingd",instance="a"}', values: 1x20 }
      - series: 'pingd_trouble{job="pingd",instance="a",code="requests-failing",severity="warning",subject="shop"}'
        values: 1 stale 1 stale 1 stale 1 stale
      - series: 'pingd_trouble{job="pingd",instance="b",code="requests-failing",severity="error",subject="shop"}'
        values: _ 1 stale 1 stale 1 stale 1x5 stale
    promql_expr_test:
      - expr: sum by (alertname, severity) (count_over_time(ALERTS{alertstate="firing"}[20m]))
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="PingdRequestsFail",severity="warning"}', value: 10 }
          - { labels: '{alertname="PingdRequestsFail",severity="critical"}', value: 3 }

  - name: a critical alert outlasts a dip to a warning, and gives way to a lasting one
    interval: 1m
    input_series:
      - { series: 'up{job="pingd",instance="a"}', values: 1x30 }
      - { series: 'pingd_verdict{job="pingd",instance="a",member="a"}', values: 2x30 }
      - series: 'pingd_trouble{job="pingd",instance="a",code="descriptors-low",severity="error",member="a"}'
        values: 1x9 stale 1x3 stale
      - series: 'pingd_trouble{job="pingd",instance="a",code="descriptors-low",severity="warning",member="a"}'
        values: _x10 1 stale _x3 1x15
    promql_expr_test:
      - expr: count by (severity) (ALERTS{alertstate="pending"})
        eval_time: 11m
        exp_samples: [{ labels: '{severity="warning"}', value: 1 }]
      - expr: count by (severity) (ALERTS{alertstate="firing"})
        eval_time: 17m
        exp_samples: [{ labels: '{severity="warning"}', value: 1 }, { labels: '{severity="critical"}', value: 1 }]
      - expr: count by (alertname, instance, severity) (ALERTS)
        eval_time: 21m
        exp_samples: [{ labels: '{alertname="PingdDescriptorsRunOut",instance="a",severity="warning"}', value: 1 }]

  - name: a restart ends no alert that fires, and makes none fire
    interval: 1m
    input_series:
      - { series: 'up{job="pingd",instance="a"}', values: 1x9 0 1x10 }
      - { series: 'process_start_time_seconds{job="pingd",instance="a"}', values: 0x9 stale 650x10 }
      - { series: 'pingd_verdict{job="pingd",instance="a",member="a"}', values: 2x9 stale 2x10 }
      - series: 'pingd_trouble{job="pingd",instance="a",code="reload-failed",severity="warning",member="a"}'
        values: 1x9 stale _ 1x3 stale
      - series: 'pingd_trouble{job="pingd",instance="a",code="service-down",severity="error",subject="db"}'
        values: _x9 1 stale
    promql_expr_test:
      - expr: sum by (alertname) (count_over_time(ALERTS{alertstate="firing"}[20m]))
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="PingdReloadFailed"}', value: 11 }]

  - name: a start with a wrong clock holds an alert as long as any other start
    interval: 1m
    input_series:
      - { series: 'up{job="pingd",instance="a"}', values: 1x20 }
      - { series: 'process_start_time_seconds{job="pingd",instance="a"}', values: 700000x7 -700000x12 }
      - series: 'pingd_trouble{job="pingd",instance="a",code="unreachable",severity="error",member="c",state="dead"}'
        values: 1x4 stale
      - series: 'pingd_trouble{job="pingd",instance="a",code="unreachable",severity="error",member="d",state="dead"}'
        values: 1x7 stale _ 1x2 stale
    promql_expr_test:
      - expr: count by (member) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: [{ labels: '{member="c"}', value: 1 }, { labels: '{member="d"}', value: 1 }]
      - expr: count by (member) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: [{ labels: '{member="d"}', value: 1 }]
      - expr: count by (member) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: [{ labels: '{member="d"}', value: 1 }]

  - name: the failing requests of a service that is down have no alert of their own
    interval: 1m
    input_series:
      - { series: 'up{job="pingd",instance="a"}', values: 1x10 }
      - series: 'pingd_trouble{job="pingd",instance="a",code="service-down",severity="error",subject="db"}'
        values: 1x10
      - series: 'pingd_trouble{job="pingd",instance="b",code="requests-failing",severity="warning",subject="db"}'
        values: 1x10
    promql_expr_test:
      - expr: count by (alertname) (ALERTS)
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="PingdServiceDown"}', value: 1 }]

  - name: a short absence fires nothing, also while another member's death is an alert
    interval: 30s
    input_series:
      - { series: 'up{job="pingd",instance="a"}', values: 1x20 }
      - { series: 'up{job="pingd",instance="b"}', values: 1x9 0 1x10 }
      - { series: 'process_start_time_seconds{job="pingd",instance="b"}', values: 0x9 stale 320x10 }
      - series: 'pingd_trouble{job="pingd",instance="a",code="unreachable",severity="error",member="d",state="dead"}'
        values: 1x20
      - series: 'pingd_trouble{job="pingd",instance="a",code="unreachable",severity="error",member="b",state="dead"}'
        values: _x10 1 stale
    promql_expr_test:
      - expr: count by (member) (count_over_time(ALERTS{alertstate="firing"}[10m]))
        eval_time: 10m
        exp_samples: [{ labels: '{member="d"}', value: 1 }]

  - name: the alerts of a death and of an outage outlast a dip, and the restart of the node that sees them
    interval: 1m
    input_series:
      - { series: 'up{job="pingd",instance="a"}', values: 1x9 0 1x9 }
      - series: 'pingd_trouble{job="pingd",instance="a",code="unreachable",severity="error",member="d",state="dead"}'
        values: 1x9 stale 1x9
      - series: 'pingd_trouble{job="pingd",instance="a",code="service-down",severity="error",subject="db"}'
        values: 1x4 stale 1x3 stale 1x9
      - series: 'pingd_trouble{job="pingd",instance="a",code="service-down",severity="warning",subject="db"}'
        values: _x5 1 stale
    promql_expr_test:
      - expr: sum by (alertname) (count_over_time(ALERTS{alertstate="firing",severity="critical"}[20m]))
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="PingdMembersDead"}', value: 20 }
          - { labels: '{alertname="PingdServiceDown"}', value: 20 }
