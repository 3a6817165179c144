//go:build linux

package soak

import (
	"fmt"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/e2e/harness"
)

// drillRelay compares what a member pays for a message that it relays to
// another member with what it pays for one that a proxy service carries there. The two
// take turns, so that whatever else the machine does meets both.
func drillRelay(t *testing.T, r *report) {
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2, Balancer: []harness.Setting{{Name: "kz:balancer.mode", Text: "relay"}}})
	near, far := f.Members[0], f.Members[1]
	// A balancer needs a service of its own configuration. This one never has
	// its back end, so that everybody is relayed.
	own := &near.Conf.Services[1]
	own.Type, own.Connects, own.Properties = "proxy", []string{"tcp://" + near.IP + ":1"}, []harness.Setting{{Name: "maximum.recovery.interval", Text: "3600"}}
	near.Conf.Services = append(near.Conf.Services, harness.ServiceElement{
		Name: "proxy", Type: "proxy", Accepts: []string{"ws://" + near.Addr() + "/proxy"}, Connects: []string{far.URI()}})
	far.Start()
	near.Start()
	harness.Eventually(t, harness.Patience, func() bool { _, err := harness.Open(harness.Plain, near.Addr(), f.URI()); return err == nil }, "nothing is relayed")

	defer debug.SetGCPercent(debug.SetGCPercent(100)) // load.Run changes it
	cost := func(path, host string) float64 {
		before := far.CPU()
		result, err := load.Run(load.Options{
			Mode: load.Echo, URL: "ws://" + near.Addr() + path, Host: host, Conns: 100,
			Warmup: 500 * time.Millisecond, Duration: 2 * time.Second, PID: near.Cmd.Process.Pid,
		})
		if err != nil {
			t.Fatal(err)
		}
		if far.CPU() == before {
			t.Fatalf("%s: the messages did not reach the other member", path)
		}
		return result.PerMillion()
	}
	var relays, proxies, ratios []float64
	for i := range rounds(15) {
		relay, proxy := cost("/echo", f.Authority()), cost("/proxy", near.Addr())
		r.say("round %d: relay %.2f, proxy %.2f µs a message", i+1, relay, proxy)
		relays, proxies, ratios = append(relays, relay), append(proxies, proxy), append(ratios, relay/proxy)
	}
	r.goal("CPU of a relayed message against a proxied one", median(ratios) <= 1.1, fmt.Sprintf("%.2f x", median(ratios)), "1.10 x")
	r.fact("the two, medians of the rounds", fmt.Sprintf("%.2f and %.2f µs", median(relays), median(proxies)))
}

func median(list []float64) float64 {
	sorted := slices.Sorted(slices.Values(list))
	return sorted[len(sorted)/2]
}
