# Each alert is raised by what it is for, not too early, and by nothing that looks like it.
# Run by: promtool test rules deploy/alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 30s
tests:
  - name: GatewayUnreachable
    interval: 30s
    input_series:
      - {series: 'up{job="kzfast", instance="a"}', values: '1 1 0x20'}
      - {series: 'up{job="other", instance="b"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 90s, alertname: GatewayUnreachable, exp_alerts: []}
      - eval_time: 3m
        alertname: GatewayUnreachable
        exp_alerts:
          - exp_labels: {job: kzfast, instance: a, severity: critical}
            exp_annotations:
              summary: 'a is unreachable'
              description: 'Prometheus has not reached it for a minute. The member may be down, or only its metrics endpoint.'
              runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewayunreachable
  - name: GatewayMemberFailed
    interval: 30s
    input_series:
      - {series: 'gateway_cluster_members{job="kzfast", instance="a", state="failed"}', values: '0 0 1x20'}
      - {series: 'gateway_cluster_members{job="kzfast", instance="b", state="failed"}', values: '0 0 1x20'}
      - {series: 'gateway_cluster_members{job="kzfast", instance="a", state="left"}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 90s, alertname: GatewayMemberFailed, exp_alerts: []}
      - eval_time: 3m
        alertname: GatewayMemberFailed
        exp_alerts:
          - exp_labels: {job: kzfast, severity: critical}
            exp_annotations:
              summary: 'Failed members of kzfast: 1'
              description: 'They stopped responding without a graceful shutdown. Their clients have moved to the other members, which now have less spare capacity.'
              runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewaymemberfailed
  - name: GatewayNoActiveTarget
    interval: 30s
    input_series:
      - {series: 'gateway_balancer_targets{job="kzfast", instance="a", balance_uri="ws://h:80/a", state="active"}', values: '1 1 0x20'}
      - {series: 'gateway_balancer_targets{job="kzfast", instance="b", balance_uri="ws://h:80/a", state="active"}', values: '1x20'}
      - {series: 'gateway_balancer_targets{job="kzfast", instance="a", balance_uri="ws://h:80/a", state="draining"}', values: '1x20'}
      - {series: 'gateway_balancer_targets{job="kzfast", instance="a", balance_uri="ws://h:80/b", state="active"}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 60s, alertname: GatewayNoActiveTarget, exp_alerts: []}
      - eval_time: 2m
        alertname: GatewayNoActiveTarget
        exp_alerts:
          - exp_labels: {job: kzfast, balance_uri: 'ws://h:80/a', severity: critical}
            exp_annotations:
              summary: 'No member serves clients of ws://h:80/a'
              description: 'At least one member has no target for this balancer, and rejects its clients.'
              runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewaynoactivetarget
  - name: GatewayClientsWithoutTarget
    interval: 30s
    input_series:
      - {series: 'gateway_balancer_no_target_total{job="kzfast", instance="a", balance_uri="ws://h:80/a", secure="false"}', values: '0 0 60+60x40'}
      - {series: 'gateway_balancer_no_target_total{job="kzfast", instance="a", balance_uri="ws://h:80/b", secure="false"}', values: '7x40'}
    alert_rule_test:
      - {eval_time: 90s, alertname: GatewayClientsWithoutTarget, exp_alerts: []}
      - eval_time: 5m
        alertname: GatewayClientsWithoutTarget
        exp_alerts:
          - exp_labels: {job: kzfast, balance_uri: 'ws://h:80/a', severity: critical}
            exp_annotations:
              summary: 'Clients of ws://h:80/a are being rejected'
              description: 'For two minutes the balancer has had no target for some clients: 2.0 a second.'
              runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewayclientswithouttarget
  - name: GatewayBackEndFails
    interval: 30s
    input_series:
      - {series: 'gateway_alarms{job="kzfast", instance="a", alarm="back_end_down", severity="critical"}', values: '_ _ 1x20'}
      - {series: 'gateway_alarms{job="kzfast", instance="b", alarm="back_end_down", severity="warning"}', values: '_ _ 1x20'}
      - {series: 'gateway_alarms{job="kzfast", instance="a", alarm="gossip_open", severity="warning"}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 60s, alertname: GatewayBackEndFails, exp_alerts: []}
      - eval_time: 2m
        alertname: GatewayBackEndFails
        exp_alerts:
          - exp_labels: {job: kzfast, alarm: back_end_down, severity: critical}
            exp_annotations:
              summary: 'A backend of kzfast is failing: back_end_down'
              description: "A backend or authentication server is down, fails repeatedly, or is slow. 'kzfast alarms' names it, with the reason."
              runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewaybackendfails
  - name: GatewayTunnelFails
    interval: 30s
    input_series:
      - {series: 'gateway_alarms{job="kzfast", instance="a", alarm="tunnel_missing", severity="warning"}', values: '_ _ 1x99'}
      - {series: 'gateway_alarms{job="kzfast", instance="b", alarm="tunnel_missing", severity="warning"}', values: '_ _ 1x99'}
      - {series: 'gateway_alarms{job="kzfast", instance="b", alarm="gossip_open", severity="warning"}', values: '1x99'}
    alert_rule_test:
      - {eval_time: 1m, alertname: GatewayTunnelFails, exp_alerts: []}
      - eval_time: 3m
        alertname: GatewayTunnelFails
        exp_alerts:
          - exp_labels: {job: kzfast, alarm: tunnel_missing, severity: warning}
            exp_annotations:
              summary: 'A tunnel of kzfast is missing or refused: tunnel_missing'
              description: "An inner gateway has no working tunnel to an outer gateway. 'kzfast tunnels' names them, with the reason."
              runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewaytunnelfails
  - name: GatewayRecordLate
    interval: 30s
    input_series:
      - {series: 'gateway_cluster_registry_lag_seconds{job="kzfast", instance="a", peer="tcp://b:5942"}', values: '0 0 15x20'}
      - {series: 'gateway_cluster_registry_lag_seconds{job="kzfast", instance="a", peer="tcp://c:5942"}', values: '9x20'}
    alert_rule_test:
      - {eval_time: 30s, alertname: GatewayRecordLate, exp_alerts: []}
      - eval_time: 1m
        alertname: GatewayRecordLate
        exp_alerts:
          - exp_labels: {job: kzfast, instance: a, peer: 'tcp://b:5942', severity: warning}
            exp_annotations:
              summary: 'a has stale information about tcp://b:5942'
              description: 'tcp://b:5942 announced a change 15 s ago that has not arrived. Clients may be sent where they are no longer served.'
              runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewayrecordlate
  - name: GatewayCertificateExpires
    interval: 30s
    input_series:
      - {series: 'gateway_tls_certificate_expiry_timestamp_seconds{job="kzfast", instance="a", store="keystore", alias="h"}', values: '864060x20'}
      - {series: 'gateway_tls_certificate_expiry_timestamp_seconds{job="kzfast", instance="a", store="keystore", alias="i"}', values: '1296060x20'}
      - {series: 'gateway_tls_certificate_expiry_timestamp_seconds{job="kzfast", instance="a", store="truststore", alias="ca"}', values: '60x20'}
    alert_rule_test:
      - eval_time: 1m
        alertname: GatewayCertificateExpires
        exp_alerts:
          - exp_labels: {job: kzfast, alias: h, severity: warning}
            exp_annotations:
              summary: 'The certificate for h expires in 10d 0h 0m 0s'
              description: 'Once it has expired, clients refuse to connect.'
              runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewaycertificateexpires
  - name: GatewayCertificateExpires by lifetime
    interval: 30s
    input_series:
      - {series: 'gateway_tls_certificate_expiry_timestamp_seconds{job="kzfast", instance="a", store="keystore", alias="due"}', values: '172860x20'}
      - {series: 'gateway_tls_certificate_lifetime_seconds{job="kzfast", instance="a", store="keystore", alias="due"}', values: '518400x20'}
      - {series: 'gateway_tls_certificate_expiry_timestamp_seconds{job="kzfast", instance="a", store="keystore", alias="overdue"}', values: '86460x20'}
      - {series: 'gateway_tls_certificate_lifetime_seconds{job="kzfast", instance="a", store="keystore", alias="overdue"}', values: '518400x20'}
      - {series: 'gateway_tls_certificate_expiry_timestamp_seconds{job="kzfast", instance="a", store="keystore", alias="yearly"}', values: '1296060x20'}
      - {series: 'gateway_tls_certificate_lifetime_seconds{job="kzfast", instance="a", store="keystore", alias="yearly"}', values: '31536000x20'}
    alert_rule_test:
      - eval_time: 1m
        alertname: GatewayCertificateExpires
        exp_alerts:
          - exp_labels: {job: kzfast, alias: overdue, severity: warning}
            exp_annotations:
              summary: 'The certificate for overdue expires in 1d 0h 0m 0s'
              description: 'Once it has expired, clients refuse to connect.'
              runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewaycertificateexpires
  - name: GatewayCertificateMissing
    interval: 30s
    input_series:
      - {series: 'gateway_tls_certificate_missing{job="kzfast", instance="a", host="h"}', values: '1x20'}
      - {series: 'gateway_tls_certificate_missing{job="kzfast", instance="b", host="h"}', values: '0 0 0 1 1 0x20'}
    alert_rule_test:
      - eval_time: 2m
        alertname: GatewayCertificateMissing
        exp_alerts:
          - exp_labels: {job: kzfast, instance: a, host: h, severity: critical}
            exp_annotations:
              summary: 'a has no certificate for h'
              description: 'Neither the CA nor another member has supplied one. TLS clients of that host cannot connect.'
              runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewaycertificatemissing
  - name: GatewayFilesScarce
    interval: 30s
    input_series:
      - {series: 'process_open_fds{job="kzfast", instance="a"}', values: '10 10 900x20'}
      - {series: 'process_max_fds{job="kzfast", instance="a"}', values: '1000x20'}
      - {series: 'gateway_build_info{job="kzfast", instance="a", version="1"}', values: '1x20'}
      - {series: 'process_open_fds{job="node", instance="b"}', values: '900x20'}
      - {series: 'process_max_fds{job="node", instance="b"}', values: '1000x20'}
    alert_rule_test:
      - {eval_time: 90s, alertname: GatewayFilesScarce, exp_alerts: []}
      - eval_time: 3m
        alertname: GatewayFilesScarce
        exp_alerts:
          - exp_labels: {job: kzfast, instance: a, severity: warning}
            exp_annotations:
              summary: 'a has used 90% of its file descriptors'
              description: 'Each connection takes one. When none is left, new clients are rejected.'
              runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewayfilesscarce
  - name: GatewayReloadFailed
    interval: 30s
    input_series:
      - {series: 'gateway_config_last_reload_successful{job="kzfast", instance="a"}', values: '1 1 0x20'}
      - {series: 'gateway_config_last_reload_successful{job="kzfast", instance="b"}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 30s, alertname: GatewayReloadFailed, exp_alerts: []}
      - eval_time: 1m
        alertname: GatewayReloadFailed
        exp_alerts:
          - exp_labels: {job: kzfast, instance: a, severity: warning}
            exp_annotations:
              summary: 'a has refused its new configuration'
              description: 'The old configuration stays active, but a restart would fail.'
              runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewayreloadfailed
  - name: GatewayConfigurationsDiffer
    interval: 30s
    input_series:
      - {series: 'gateway_config_hash{job="kzfast", instance="a", hash="1"}', values: '1x99'}
      - {series: 'gateway_config_hash{job="kzfast", instance="b", hash="2"}', values: '1x99'}
      - {series: 'gateway_config_hash{job="kzfast-two", instance="c", hash="3"}', values: '1x99'}
    alert_rule_test:
      - {eval_time: 14m, alertname: GatewayConfigurationsDiffer, exp_alerts: []}
      - eval_time: 20m
        alertname: GatewayConfigurationsDiffer
        exp_alerts:
          - exp_labels: {job: kzfast, severity: warning}
            exp_annotations:
              summary: 'Members of kzfast have 2 different configurations'
              description: 'Members may treat the same client differently.'
              runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewayconfigurationsdiffer
  - name: GatewayHandshakesFail
    interval: 30s
    input_series:
      - {series: 'gateway_handshake_failures_total{job="kzfast", instance="a", service="echo", reason="unauthorized"}', values: '0+30x99'}
      - {series: 'gateway_sessions_opened_total{job="kzfast", instance="b", service="echo", transport="ws", side="accept"}', values: '0+270x99'}
      - {series: 'gateway_handshake_failures_total{job="kzfast-two", instance="c", service="echo", reason="unauthorized"}', values: '0+1x99'}
      - {series: 'gateway_sessions_opened_total{job="kzfast-two", instance="c", service="echo", transport="ws", side="accept"}', values: '0+99x99'}
    alert_rule_test:
      - {eval_time: 4m, alertname: GatewayHandshakesFail, exp_alerts: []}
      - eval_time: 15m
        alertname: GatewayHandshakesFail
        exp_alerts:
          - exp_labels: {job: kzfast, severity: warning}
            exp_annotations:
              summary: '10% of the clients of kzfast are rejected'
              description: 'More than 5% of handshakes have failed for five minutes.'
              runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewayhandshakesfail
  - name: GatewayGossipSlow
    interval: 30s
    input_series:
      - {series: 'gateway_cluster_health_score{job="kzfast", instance="a"}', values: '0 0 3x99'}
      - {series: 'gateway_cluster_health_score{job="kzfast", instance="b"}', values: '2x99'}
    alert_rule_test:
      - {eval_time: 4m, alertname: GatewayGossipSlow, exp_alerts: []}
      - eval_time: 10m
        alertname: GatewayGossipSlow
        exp_alerts:
          - exp_labels: {job: kzfast, instance: a, severity: warning}
            exp_annotations:
              summary: 'a has late or unanswered gossip probes'
              description: 'This member, a peer or the network is slow. A member that stays late is declared dead and gets no new clients.'
              runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewaygossipslow
