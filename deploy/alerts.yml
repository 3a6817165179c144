# What should wake somebody, or be seen to in the morning. Each runbook is a heading of docs/operating.md.
# Try a change: promtool test rules deploy/alerts_test.yml
groups:
  - name: kzfast
    rules:
      - alert: GatewayUnreachable
        expr: up{job=~"kzfast.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is unreachable"
          description: Prometheus has not reached it for a minute. The member may be down, or only its metrics endpoint.
          runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewayunreachable

      - alert: GatewayMemberFailed
        expr: max by (job) (gateway_cluster_members{state="failed"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Failed members of {{ $labels.job }}: {{ $value }}"
          description: They stopped responding without a graceful shutdown. Their clients have moved to the other members, which now have less spare capacity.
          runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewaymemberfailed

      - alert: GatewayNoActiveTarget
        expr: min by (job, balance_uri) (sum by (job, instance, balance_uri) (gateway_balancer_targets{state="active"})) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: No member serves clients of {{ $labels.balance_uri }}
          description: At least one member has no target for this balancer, and rejects its clients.
          runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewaynoactivetarget

      - alert: GatewayClientsWithoutTarget
        expr: sum by (job, balance_uri) (rate(gateway_balancer_no_target_total[1m])) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Clients of {{ $labels.balance_uri }} are being rejected
          description: 'For two minutes the balancer has had no target for some clients: {{ printf "%.1f" $value }} a second.'
          runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewayclientswithouttarget

      - alert: GatewayBackEndFails
        expr: max by (job, alarm) (gateway_alarms{alarm=~"back_end_.+|login_server_.+"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: 'A backend of {{ $labels.job }} is failing: {{ $labels.alarm }}'
          description: A backend or authentication server is down, fails repeatedly, or is slow. 'kzfast alarms' names it, with the reason.
          runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewaybackendfails

      - alert: GatewayTunnelFails
        expr: max by (job, alarm, severity) (gateway_alarms{alarm=~"tunnel_.+"}) > 0 # as grave as the gateway finds it
        for: 30s
        annotations:
          summary: 'A tunnel of {{ $labels.job }} is missing or refused: {{ $labels.alarm }}'
          description: An inner gateway has no working tunnel to an outer gateway. 'kzfast tunnels' names them, with the reason.
          runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewaytunnelfails

      - alert: GatewayRecordLate
        expr: gateway_cluster_registry_lag_seconds > 10
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has stale information about {{ $labels.peer }}"
          description: '{{ $labels.peer }} announced a change {{ printf "%.0f" $value }} s ago that has not arrived. Clients may be sent where they are no longer served.'
          runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewayrecordlate

      - alert: GatewayCertificateExpires
        # Not before the last quarter of its lifetime, because ACME clients renew at a third. The rule also covers a member that reports no lifetime.
        expr: |
          min by (job, alias) (
            gateway_tls_certificate_expiry_timestamp_seconds{store="keystore"} - time() < 14 * 86400
            unless gateway_tls_certificate_expiry_timestamp_seconds - time() > gateway_tls_certificate_lifetime_seconds / 4
          )
        labels: {severity: warning}
        annotations:
          summary: The certificate for {{ $labels.alias }} expires in {{ humanizeDuration $value }}
          description: Once it has expired, clients refuse to connect.
          runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewaycertificateexpires

      - alert: GatewayCertificateMissing
        expr: gateway_tls_certificate_missing == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no certificate for {{ $labels.host }}"
          description: Neither the CA nor another member has supplied one. TLS clients of that host cannot connect.
          runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewaycertificatemissing

      - alert: GatewayFilesScarce
        expr: (process_open_fds / process_max_fds and on (job, instance) gateway_build_info) > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used {{ humanizePercentage $value }} of its file descriptors"
          description: Each connection takes one. When none is left, new clients are rejected.
          runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewayfilesscarce

      - alert: GatewayReloadFailed
        expr: gateway_config_last_reload_successful == 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has refused its new configuration"
          description: The old configuration stays active, but a restart would fail.
          runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewayreloadfailed

      - alert: GatewayConfigurationsDiffer
        expr: count by (job) (count by (job, hash) (gateway_config_hash)) > 1
        for: 15m # as long as a change takes to reach all members
        labels: {severity: warning}
        annotations:
          summary: Members of {{ $labels.job }} have {{ $value }} different configurations
          description: Members may treat the same client differently.
          runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewayconfigurationsdiffer

      - alert: GatewayHandshakesFail
        expr: |
          sum by (job) (rate(gateway_handshake_failures_total[5m]))
            / (sum by (job) (rate(gateway_handshake_failures_total[5m])) + sum by (job) (rate(gateway_sessions_opened_total{side="accept"}[5m])))
            > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ humanizePercentage $value }} of the clients of {{ $labels.job }} are rejected"
          description: More than 5% of handshakes have failed for five minutes.
          runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewayhandshakesfail

      - alert: GatewayGossipSlow
        expr: gateway_cluster_health_score > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has late or unanswered gossip probes"
          description: This member, a peer or the network is slow. A member that stays late is declared dead and gets no new clients.
          runbook: https://github.com/kzfast/kzfast/blob/main/docs/operating.md#gatewaygossipslow
