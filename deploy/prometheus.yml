# Scrapes the members of a cluster and watches the alerts of alerts.yml. Try it:
#
#   prometheus --config.file=deploy/prometheus.yml
#
# Prometheus does not read unix sockets. Give each member an address for it:
#
#   <kz:gateway>
#     <kz:probe.listen>10.0.0.4:9000</kz:probe.listen>
#     <kz:probe.metrics>enabled</kz:probe.metrics>
#   </kz:gateway>
#
# That listener needs no login, so keep it on a network that clients cannot reach.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: kzfast # one job for each cluster: alerts compare the members of a job
    static_configs:
      - targets: [10.0.0.4:9000, 10.0.0.5:9000]

# alerting:
#   alertmanagers:
#     - static_configs:
#         - targets: [localhost:9093]
