package rulestest

import (
	"fmt"
	"testing"
)

// The WebSockets of an http.proxy may be listed as a service of their own, which must not change any total.
func TestSumsOverAllSeriesCountEachEventOnce(t *testing.T) {
	t.Parallel()
	for _, mode := range socketModes {
		t.Run(mode.name, func(t *testing.T) {
			t.Parallel()
			c := newPoolCell(t, mode, false)
			c.start()
			first := c.request("/hold").replica()
			for range 4 {
				c.socket("/").replica()
			}
			c.replicas[first].Listener.Close()
			c.wantAt(c.socket("/"), c.other(first))
			c.awaitSum(6, "gateway_upstream_connections{")
			c.awaitSum(6, "gateway_upstream_address_connections{")
			c.awaitSum(6, "gateway_upstream_connects_total{", `"ok"`)
			c.awaitSum(1, "gateway_upstream_connects_total{", `"refused"`)
			c.awaitSum(6, "gateway_upstream_connect_duration_seconds_count{")
			await(t, "the first replica is probed", func() bool { return c.metric("gateway_upstream_heartbeats_total{") > 0 })
			if n := c.metric("gateway_upstream_heartbeats_total{", "-websockets"); n > 0 {
				t.Errorf("the view repeats %v health checks", n)
			}
			if got := c.services()[0].BackEnds[0]; got.Sessions != 5 || got.Sent != 5 {
				t.Errorf("the service lists %d connections of %d, want its WebSockets too", got.Sessions, got.Sent)
			}
		})
	}
}

func TestSumOfWaitingClientsCountsEachOnce(t *testing.T) {
	t.Parallel()
	for _, mode := range socketModes {
		t.Run(mode.name, func(t *testing.T) {
			t.Parallel()
			c := newPoolCell(t, mode, false)
			c.start(element("kz:connect.maximum", "1"))
			c.socket("/").replica()
			c.socket("/").replica()
			c.socket("/")
			c.awaitSum(1, "gateway_upstream_waiting{")
		})
	}
}

func (c *poolCell) awaitSum(want float64, parts ...string) {
	c.t.Helper()
	await(c.t, fmt.Sprint("the sum of ", parts, " is ", want), func() bool { return c.metric(parts...) == want })
}
