global: {scrape_interval: 15s, evaluation_interval: 15s}
rule_files: [/usr/share/pingd/pingd.rules.yml]
alerting:
  alertmanagers: [{static_configs: [{targets: ["127.0.0.1:9093"]}]}]
scrape_configs:
  - job_name: pingd
    authorization: {type: Bearer, credentials_file: /etc/prometheus/metrics.token}
    http_sd_configs:
      - url: http://127.0.0.1:8946/sd/prometheus
        authorization: {type: Bearer, credentials_file: /etc/prometheus/metrics.token}
    relabel_configs: [{source_labels: [__meta_pingd_name], target_label: instance}]
