//go:build linux

package webapp

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// timeDependent matches the metrics whose sums depend on the clock, or on how the machine schedules a run.
var timeDependent = regexp.MustCompile(`^(` + strings.Join([]string{
	`(go|process)_.*`,
	`.*_seconds(_total|_sum)?|.*_bucket`, // the count of a histogram remains
	`gateway_wire_bytes_total`,           // the pieces in which data arrives decide the framing
	`gateway_log_messages_total`,         // repeated lines are throttled
	`gateway_http_file_memory_bytes`,     // cached files expire
	`gateway_alarms`,                     // timers raise and clear them
	`gateway_upstream_heartbeats_total`,  // a timer sends health checks
	`gateway_ws_rtt_seconds_count`,       // a timer sends pings
	`gateway_management_requests_total`,  // the test polls
}, "|") + `)$`)

// keepAliveMetrics begin the names of the metrics that count connections. In an application that sends one request after
// another, timing decides whether the client and the gateway reuse a connection.
var keepAliveMetrics = []string{"gateway_listener_connections_total", "gateway_tls_", "gateway_upstream_connect", "gateway_upstream_address_connections"}

// A gatewayProcess is a running gateway, as its admin socket shows it.
type gatewayProcess struct {
	*harness.Process
	admin  *http.Client
	config *Gateway
}

var adminSocket = regexp.MustCompile(`/\S+\.sock`)

func newGatewayProcess(t *testing.T, p *harness.Process, g *Gateway) *gatewayProcess {
	p.WaitFor(".sock", 0, harness.Patience)
	socket := adminSocket.FindString(p.Text(0))
	transport := &http.Transport{DisableCompression: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}}
	t.Cleanup(transport.CloseIdleConnections)
	return &gatewayProcess{Process: p, admin: &http.Client{Transport: transport, Timeout: harness.Patience}, config: g}
}

func (p *gatewayProcess) get(path string) string {
	response, err := p.admin.Get("http://localhost" + path)
	if err != nil {
		p.T.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		p.T.Fatalf("GET %s: %s, %v\n%s", path, response.Status, err, body)
	}
	return string(body)
}

// absentSessions returns the IDs of the sessions that wait for their clients. A direct run has none.
func (p *gatewayProcess) absentSessions() (ids []uint32) {
	if p == nil {
		return nil
	}
	var page api.SessionPage
	if err := json.Unmarshal([]byte(p.get("/api/v1/sessions")), &page); err != nil || page.Next != "" {
		p.T.Fatalf("the sessions are not on one page: %v", err)
	}
	for _, s := range page.Items {
		if !s.AbsentSince.IsZero() {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// sums returns each metric, summed over its labels. A direct run has none.
func (p *gatewayProcess) sums() map[string]float64 {
	sums := make(map[string]float64)
	if p == nil {
		return sums
	}
	p.absentSessions() // which waits for each event loop, so that the scrape has all that the loops have begun
	for line := range strings.Lines(p.get("/metrics")) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		value, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64)
		if err != nil {
			p.T.Fatalf("%q: %v", line, err)
		}
		sums[line[:strings.IndexAny(line, "{ ")]] += value
	}
	return sums
}

// records reports whether a metric belongs in the transcript.
func (p *gatewayProcess) records(name string) bool {
	if name == "gateway_bytes_total" && p.config.Options&Compression != 0 {
		return false // the pieces in which data arrives decide how well it is compressed
	}
	return !timeDependent.MatchString(name) && p.config.Metrics(name)
}

// recordMetrics adds the sums to the transcript once they have stopped changing, except those that are zero and those whose
// names begin with one of the prefixes. Clients and backends must be at rest.
func (d *deployment) recordMetrics(t *testing.T, step string, omitted ...string) {
	if d.gateway == nil || d.gateway.config.Metrics == nil {
		return
	}
	var sums map[string]float64
	harness.Eventually(t, harness.Patience, func() bool {
		previous := sums
		sums = d.gateway.sums()
		maps.DeleteFunc(sums, func(name string, sum float64) bool {
			isOmitted := slices.ContainsFunc(omitted, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
			return sum == 0 || isOmitted || !d.gateway.records(name)
		})
		return previous != nil && maps.Equal(previous, sums)
	}, "%s: the metrics do not settle", step)
	for name, sum := range sums {
		d.seen.add("metrics", step, name, strconv.FormatFloat(sum, 'f', -1, 64))
	}
}

// recordFinalMetrics disconnects all clients first.
func (d *deployment) recordFinalMetrics(t *testing.T, omitted ...string) {
	if d.gateway == nil || d.gateway.config.Metrics == nil {
		return
	}
	d.conns.cut()
	harness.Eventually(t, harness.Patience, func() bool { return d.gateway.sums()["gateway_listener_connections"] == 0 }, "the gateway still counts clients")
	d.recordMetrics(t, "at the end", omitted...)
}

// expectDeparture is called before a client loses its connection. The returned function waits until the backend signals on
// left that it has noticed, or the gateway keeps the session for a return, and records which of the two has happened.
func (d *deployment) expectDeparture(t *testing.T, step string, left <-chan struct{}) (await func()) {
	before := d.gateway.absentSessions()
	isNew := func(id uint32) bool { return !slices.Contains(before, id) }
	return func() {
		noticed := false
		harness.Eventually(t, harness.Patience, func() bool {
			select {
			case <-left:
				noticed = true
				return true
			default:
				return slices.ContainsFunc(d.gateway.absentSessions(), isNew)
			}
		}, "%s: neither the backend nor the gateway notices that the client has left", step)
		d.seen.add("backend", step, "noticed", noticed)
	}
}
