package gateway

import (
	"strings"
	"testing"
	"time"
)

// pollEvery makes the member believe that a load balancer has just polled it for the second time.
func (p *plainPair) pollEvery(interval time.Duration) {
	now := time.Now()
	p.members.Own.Probes.Restore(now.Add(-interval).UnixNano(), now.UnixNano())
}

// setLinger replaces the kz:drain.linger of the first member by other options.
func (p *plainPair) setLinger(options string) {
	p.reload(strings.Replace(p.config, "<kz:drain.linger>1ms</kz:drain.linger>", options, 1))
}

const threeFailures = "<kz:drain.failure.threshold>3</kz:drain.failure.threshold>"

func TestLingerFollowsThePolling(t *testing.T) {
	t.Parallel()
	const s = time.Second
	p := newPlainPair(t, "finish")
	for _, tt := range []struct {
		name, options               string
		interval, deadline, drained time.Duration
		drain, shutdown, timeout    time.Duration
	}{
		{"no threshold", "<kz:drain.failure.threshold>0</kz:drain.failure.threshold>", 5 * s, 0, 0, 16 * s, s, 30 * s},
		{"every 5 s", "", 5 * s, 0, 0, 16 * s, 16 * s, 15 * s},
		{"every 30 s", threeFailures, 30 * s, 0, 0, 91 * s, 20 * s, 11 * s},
		{"a short deadline, then SIGTERM", threeFailures, 5 * s, 20 * s, 12 * s, 10 * s, 4 * s, 26 * s},
		{"SIGTERM after a whole drain", threeFailures, 5 * s, time.Minute, 17 * s, 16 * s, 0, 30 * s},
		{"no grace period", threeFailures + "<kz:drain.timeout>0</kz:drain.timeout>", 5 * s, 0, 0, 16 * s, 0, 0},
		{"configured", threeFailures + "<kz:drain.linger>2 s</kz:drain.linger>", 5 * s, 0, 0, 2 * s, 2 * s, 30 * s},
	} {
		p.setLinger(tt.options)
		p.pollEvery(tt.interval)
		shutdown, timeout := p.drain.ShutdownLinger(tt.drained)
		if got, want := [3]time.Duration{p.drain.Linger(tt.deadline), shutdown, timeout}, [3]time.Duration{tt.drain, tt.shutdown, tt.timeout}; got != want {
			t.Errorf("%s: a drain's linger, a shutdown's and its timeout are %v, want %v", tt.name, got, want)
		}
	}
}

func TestShutdownWaitsForTheLoadBalancer(t *testing.T) {
	t.Parallel()
	p := newPlainPair(t, "gradual")
	p.setLinger(threeFailures + "<kz:drain.timeout>2250 ms</kz:drain.timeout>")
	p.pollEvery(30 * time.Second)
	began := time.Now()
	if p.Drain(t.Context()); time.Since(began) < 1500*time.Millisecond {
		t.Errorf("the listeners closed after %v", time.Since(began))
	}
}
