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
	const file = "../../docs/reference/metrics.md"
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
	BuildInfo: "The process", ListenerConnections: "Listeners and TLS", HTTPRequests: "HTTP",
	Sessions: "Sessions: conversations, whatever carries them", UpstreamConnections: "Back ends and services",
	TunnelUp: "Tunnels", AuthAttempts: "Logins", BalancerRedirects: "The balancer", ClusterInfo: "The cluster", ManagementSessions: "Management",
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

const preface = `# Metrics

Made from package [admin/metrics](../../admin/metrics); a test keeps this file equal to it, and ` + "`make golden`" + ` rewrites it.

` + "`/metrics`" + ` gives them to Prometheus, or as OpenMetrics if asked for, with the usual ` + "`go_*` and `process_*`" + ` of a Go process.
Files for Prometheus and Grafana are in [deploy](../../deploy); [operating.md](../operating.md) says what each alert wants of you.

- Times are in seconds, sizes in bytes. What ends in ` + "`_total`" + ` grows until the process ends.
- A reload changes none of these: counters go on, also those of what the new configuration has no more. The ` + "`go_*`" + ` of the runtime begin
  anew, as the runtime does; ` + "`process_*`" + ` are the kernel's and go on.
- ` + "`service`" + ` is the name in the configuration. ` + "`transport`" + ` is ws, wse, sse, http, httpxe, tcp, tls or udp. ` + "`dir`" + ` is in or out, seen from the gateway.
  ` + "`side`" + ` is accept for clients and connect for back ends. ` + "`peer`" + ` is another member.
- No label holds a session, user, client address, path or origin. A metric has at most 2000 series; what is beyond is summed up in one
  whose labels are all ` + "`other`" + `.
`

// document is docs/reference/metrics.md.
func document() string {
	var b strings.Builder
	b.WriteString(preface)
	for _, m := range All {
		if title := chapters[m]; title != "" {
			fmt.Fprintf(&b, "\n## %s\n\n| metric | type | labels | meaning |\n|---|---|---|---|\n", title)
		}
		labels := ""
		if len(m.Labels) > 0 {
			labels = "`" + strings.Join(m.Labels, "`, `") + "`"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", m.Name, m.Type, labels, m.Help)
	}
	b.WriteString("\n## What the names of SNMP became\n\nNumbers are those below 1.3.6.1.4.1.29197, as in [spec/management.md](../dev/spec/management.md#22-objects).\n\n" +
		"| number | was | is |\n|---|---|---|\n")
	for _, row := range formerly {
		fmt.Fprintf(&b, "| %s | %s | `%s` |\n", row[0], row[1], row[2])
	}
	return b.String()
}
