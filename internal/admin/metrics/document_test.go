package metrics

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite docs/reference/metrics.md")

func TestDocument(t *testing.T) {
	const file = "../../../docs/reference/metrics.md"
	if *update {
		if err := os.WriteFile(file, []byte(document()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != document() {
		t.Errorf("%s is not what the catalogue says: make golden", file)
	}
}

// chapters are the headings of docs/reference/metrics.md, each with the first metric below it.
var chapters = map[*Metric]string{
	BuildInfo: "Process", ListenerConnections: "Listeners and TLS", HTTPRequests: "HTTP",
	Sessions: "Sessions", UpstreamConnections: "Backends and services",
	TunnelUp: "Tunnels", AuthAttempts: "Authentication", BalancerRedirects: "Balancer", ClusterInfo: "Cluster", ManagementSessions: "Management",
	TLSQueueLength: "Overload",
}

// formerly says where the figures are that the predecessor gave by SNMP (spec/management.md
// §2.2, below 1.3.6.1.4.1.29197).
var formerly = [][3]string{
	{"2.1.3", "totalCurrentSessions", "sum(" + Sessions.Name + ")"},
	{"2.1.4, 2.1.5", "totalBytesReceived, totalBytesSent", "sum by (dir) (" + Bytes.Name + ")"},
	{"2.1.6, 2.1.7", "uptime, startTime", StartTime.Name},
	{"2.1.8", "instanceKey", "label instance_key of " + ClusterInfo.Name},
	{"2.1.10", "clusterMembers", ClusterMemberUp.Name},
	{"2.1.11", "balancerMap", BalancerTargets.Name},
	{"3.1.2", "state of a service", ServiceUp.Name},
	{"3.1.3", "serviceConnected", UpstreamUp.Name},
	{"3.1.4, 3.1.5", "totalBytesReceived, totalBytesSent", Bytes.Name},
	{"3.1.6", "totalCurrentSessions", Sessions.Name},
	{"3.1.7, 3.1.8", "native, emulated", Sessions.Name + `{transport="ws"}, {transport="wse"}`},
	{"3.1.9", "totalCumulativeSessions", SessionsOpened.Name},
	{"3.1.10, 3.1.11", "native, emulated", SessionsOpened.Name + `{transport="ws"}, {transport="wse"}`},
	{"3.1.12", "totalExceptionCount", ServiceExceptions.Name},
	{"3.1.19 to 3.1.21", "heartbeat count, successes, failures", UpstreamHeartbeats.Name},
	{"5.9", "cpu percentage", "rate(process_cpu_seconds_total[1m])"},
	{"5.41", "memHeapUsed, threadingLiveThreads", "go_memstats_heap_alloc_bytes, go_goroutines"},
}

const preface = `# Prometheus metrics

<!-- Generated from internal/admin/metrics by ` + "`make golden`" + `. -->

` + "`/metrics`" + ` serves these metrics in the Prometheus or OpenMetrics format, together with the standard ` + "`go_*`" + ` and ` + "`process_*`" + ` metrics.
Alert rules and a Grafana dashboard are in [deploy](../../deploy), and the [runbook](../operating.md) explains each alert.

- Durations are in seconds and sizes in bytes.
- Counters and ` + "`process_*`" + ` keep their values across reloads, as do the latest 2,000 series of services that were removed. ` + "`go_*`" + ` metrics start again from zero in an upgrade, as do the series of backend addresses, such as ` + "`gateway_upstream_address_latency_seconds`" + `, and ` + "`gateway_upstream_dropped_connections_total`" + `.
- ` + "`service`" + ` is the name in the configuration. ` + "`transport`" + ` is ws, wse, sse, http, httpxe, tcp, tls or udp. ` + "`dir`" + ` is in or out, seen from the gateway.
  ` + "`side`" + ` is accept for clients and connect for backends. ` + "`peer`" + ` is another member. The backends and the queue of a [pool](configuration.md#pools) have the ` + "`service`" + ` pool://NAME.
- Cardinality is bounded: no label contains a session, user, client address, path or origin. A metric has at most 2000 series, and the excess is summed into a series
  whose labels are all ` + "`other`" + `. A counter or histogram that has counted stays where it is, in or out of that sum, until a restart.
- Four scrapes run at a time, and a fifth gets 503. A scrape yields the processor every millisecond, so that clients do not wait for it.
`

// document is docs/reference/metrics.md.
func document() string {
	var b strings.Builder
	b.WriteString(preface)
	for _, m := range All {
		if title := chapters[m]; title != "" {
			fmt.Fprintf(&b, "\n## %s\n\n| Metric | Type | Labels | Description |\n|---|---|---|---|\n", title)
		}
		labels := ""
		if len(m.Labels) > 0 {
			labels = "`" + strings.Join(m.Labels, "`, `") + "`"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", m.Name, m.Type, labels, m.Help)
	}
	b.WriteString("\n## SNMP equivalents\n\nKAAZING Gateway's OIDs are relative to 1.3.6.1.4.1.29197; see [spec/management.md](../dev/spec/management.md#22-objects).\n\n" +
		"| OID | SNMP object | Prometheus |\n|---|---|---|\n")
	for _, row := range formerly {
		fmt.Fprintf(&b, "| %s | %s | `%s` |\n", row[0], row[1], row[2])
	}
	return b.String()
}
