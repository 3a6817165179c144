//go:build linux

package soak

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// chaosGauges count what clients hold.
var chaosGauges = []string{
	"gateway_sessions", "gateway_listener_connections", "gateway_http_requests_in_flight", "gateway_session_write_queue_bytes",
	"gateway_upstream_connections", "gateway_upstream_waiting", "gateway_tunnel_clients", "gateway_tunnel_waiting",
	"gateway_shutdown_remaining_sessions", "gateway_auth_queue_length", "gateway_tls_queue_length", "gateway_wse_buffered_bytes",
}

const (
	chaosDescriptors = "process_open_fds"
	chaosGoroutines  = "goroutines" // counted by the function that they run
)

// A chaosUsage has the series of all gateways that are not 0, by the gateway's name and the series.
type chaosUsage map[string]float64

// get asks the gateway at its admin socket, and leaves no connection behind.
func (g *chaosGateway) get(path string) (status int, body string, err error) {
	client := g.AdminSocket()
	client.Timeout = harness.Patience
	client.Transport.(*http.Transport).DisableKeepAlives = true
	response, err := client.Get("http://localhost" + path)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	b, err := io.ReadAll(response.Body)
	return response.StatusCode, string(b), err
}

var (
	chaosSample = regexp.MustCompile(`(?m)^((?:` + strings.Join(append(chaosGauges, chaosDescriptors), "|") + `)(?:\{.*\})?) (\S+)$`)
	// chaosTransient matches goroutines that come and go without clients: the reader of this very request, and the timer of
	// a ping on behalf of another member.
	chaosTransient = regexp.MustCompile(`\.backgroundRead$|\.handleIndirectPing\.`)
	// chaosStack matches the count and the outermost function of a stack in the goroutine profile.
	chaosStack = regexp.MustCompile(`(?m)^(\d+) @.*\n(?:#.*\n)*#\s+\S+\s+(\S+)\+0x.*\n`)
)

func (c *chaosRun) usage() chaosUsage {
	usage := make(chaosUsage)
	for _, g := range c.all() {
		find := func(path string, pattern *regexp.Regexp) [][]string {
			_, text, err := g.get(path)
			matches := pattern.FindAllStringSubmatch(text, -1)
			if len(matches) == 0 {
				c.t.Fatalf("%s: %s: %.200q, %v\n%s", g.Name, path, text, err, c.report(c.verdict()))
			}
			return matches
		}
		for _, sample := range find("/metrics", chaosSample) {
			// The session of an event stream waits for its client to return for a minute, which is longer than a run.
			if value, _ := strconv.ParseFloat(sample[2], 64); value != 0 && !strings.Contains(sample[1], `transport="sse"`) {
				usage[g.Name+" "+sample[1]] = value
			}
		}
		for _, stack := range find("/debug/pprof/goroutine?debug=1", chaosStack) {
			if !chaosTransient.MatchString(stack[2]) {
				usage[g.Name+" "+stack[2]+" "+chaosGoroutines] += float64(harness.Atoi(c.t, stack[1]))
			}
		}
		// Under the profile wan, the old address of a member that has moved counts as a member for up to three minutes,
		// and one goroutine keeps dialing it.
		if listed := strings.Count(g.lastMembers(), "Member ["); listed > len(c.outer) {
			usage[g.Name+" sync.(*WaitGroup).Go.func1 "+chaosGoroutines]--
		}
	}
	return usage
}

// lastMembers returns the latest list of members in the gateway's log.
func (g *chaosGateway) lastMembers() string {
	text := g.Text(0)
	list, _, _ := strings.Cut(text[max(0, strings.LastIndex(text, "Members [")):], "}")
	return list
}

// chaosSettleTime is longer than idle connections to backends are kept.
const chaosSettleTime = 1200 * time.Millisecond

// baseUsage waits until the usage of the gateways is steady, and returns it. All their clients have left.
func (c *chaosRun) baseUsage() chaosUsage {
	base := c.usage()
	for end := harness.Deadline(); ; {
		time.Sleep(chaosSettleTime)
		now := c.usage()
		if maps.Equal(now, base) || time.Now().After(end) {
			return now
		}
		base = now
	}
}

// chaosStanding matches the series that need not be 0 without clients: tunnels and the feed keep their connections.
var chaosStanding = regexp.MustCompile(`gateway_listener_connections|gateway_upstream_connections.*service="feed"|` + chaosDescriptors + "|" + chaosGoroutines)

// excess lists the series that are not 0, and the standing ones that are above their base or negative. Less than the base is
// no fault: that may include the connections by which the inner gateway looks for outer ones.
func (u chaosUsage) excess(base chaosUsage) (list []string) {
	for _, series := range slices.Sorted(maps.Keys(u)) {
		if !chaosStanding.MatchString(series) || u[series] > base[series] || u[series] < 0 {
			list = append(list, fmt.Sprintf("%s is %v, its base %v", series, u[series], base[series]))
		}
	}
	return list
}

func (c *chaosRun) leaks(base chaosUsage) []string { return c.usage().excess(base) }

// checkLeaks waits until the usage is back at its base.
func (c *chaosRun) checkLeaks(base chaosUsage) {
	leaks := c.leaks(base)
	for end := time.Now().Add(harness.Patience / 2); len(leaks) > 0 && time.Now().Before(end); leaks = c.leaks(base) {
		time.Sleep(300 * time.Millisecond)
	}
	for _, leak := range leaks {
		c.failf("leak: %s", leak)
	}
}
