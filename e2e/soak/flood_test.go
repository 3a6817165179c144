//go:build linux

package soak

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	floodLimit  = 100                   // messages a second
	floodFactor = 100                   // how many times its limit the flooder offers
	floodPace   = 50 * time.Millisecond // between the messages of each other client
	floodWindow = 2 * time.Second       // of one measurement
)

// drillFlood: 1,000 clients have messages echoed by a member without limits, by one with all of them, and by that one
// while another client floods it. The three alternate, so that a change in the machine's load affects them all.
func drillFlood(t *testing.T, r *report) {
	rig := harness.NewRig(t, 2)
	free := rig.Run(0, harness.Svc("echo", "echo", "ws", "/echo", "", ""))
	limited := rig.Run(1, harness.Svc("echo", "echo", "ws", "/echo", "", harness.Options(
		"kz:client.allow", "127.0.0.0/8", "kz:client.deny", "192.0.2.0/24", "kz:client.connections", "100000", "kz:user.connections", "100000",
		"kz:client.handshake.rate", "100000/s", "kz:client.message.rate", fmt.Sprint(floodLimit, "/s"), "kz:client.byte.rate", "1 MB/s")))
	n := size(1000)
	var atFree, atLimited []*harness.WSConn
	for range n {
		atFree, atLimited = append(atFree, free.Connect(t, "/echo")), append(atLimited, limited.Connect(t, "/echo"))
	}
	var without, calm, flooded echoLoad
	for range rounds(15) {
		without.measure(t, free, atFree)
		calm.measure(t, limited, atLimited)
		stop := flood(limited.Connect(t, "/echo"))
		flooded.measure(t, limited, atLimited)
		stop()
	}
	limited.WantSum(1, 1e12, "gateway_client_limited_total", "kz:client.message.rate")

	r.fact(fmt.Sprintf("round trips of %d clients, no limits", n), without.times.Ms())
	r.fact("with all limits", calm.times.Ms())
	r.fact("with all limits, during the flood", flooded.times.Ms())
	slower := flooded.p99Over(&calm)
	r.goal("p99 during the flood against that without, median of the rounds", slower <= 1.5, fmt.Sprintf("%.2f x", slower), "1.5 x")
	r.fact("the same for two members without a flood, which shows the noise", fmt.Sprintf("%.2f x", calm.p99Over(&without)))
	r.fact("CPU time without limits, and with all, in ticks of 10 ms", fmt.Sprintf("%v, %v", without.cpu, calm.cpu))
	more := 100 * (float64(calm.cpu)/float64(without.cpu) - 1)
	r.goal("more CPU time with all limits, for as many messages", more <= 5, fmt.Sprintf("%+.1f %%", more), "5 %")
}

// An echoLoad adds up the measurements of one setting.
type echoLoad struct {
	times harness.Spread
	p99   []time.Duration // of each round
	cpu   time.Duration
}

// p99Over returns the median ratio of the p99 to that of base in the same round. The p99 of all rounds together is that
// of the one or two in which the machine hesitated.
func (l *echoLoad) p99Over(base *echoLoad) float64 {
	ratios := make([]float64, len(l.p99))
	for i := range ratios {
		ratios[i] = float64(l.p99[i]) / float64(base.p99[i])
	}
	slices.Sort(ratios)
	return ratios[len(ratios)/2]
}

// measure has each client send a fixed number of messages to m, one at a time.
func (l *echoLoad) measure(t *testing.T, m *harness.Member, clients []*harness.WSConn) {
	times := make([]harness.Spread, len(clients))
	before := m.CPU()
	var all sync.WaitGroup
	for i, c := range clients {
		all.Go(func() {
			time.Sleep(rand.N(floodPace))
			tick := time.NewTicker(floodPace)
			defer tick.Stop()
			for range floodWindow / floodPace {
				<-tick.C
				began := time.Now()
				if err := c.Echo("an ordinary message"); err != nil {
					t.Errorf("client %d: %v", i, err)
					return
				}
				times[i] = append(times[i], time.Since(began))
			}
		})
	}
	all.Wait()
	l.cpu += m.CPU() - before
	round := slices.Concat(times...)
	l.times, l.p99 = append(l.times, round...), append(l.p99, round.At(0.99))
}

// flood offers floodFactor times the limit on c until stop is called, which closes c.
func flood(c *harness.WSConn) (stop func()) {
	const batchesPerSecond = 100
	batch := slices.Repeat(harness.Frame(harness.OpText, []byte("one of too many")), floodLimit*floodFactor/batchesPerSecond)
	var both sync.WaitGroup
	both.Go(func() { _, _ = io.Copy(io.Discard, c.In) }) // until c is closed
	both.Go(func() {
		tick := time.NewTicker(time.Second / batchesPerSecond)
		defer tick.Stop()
		for range tick.C {
			if _, err := c.Write(batch); err != nil {
				return
			}
		}
	})
	return func() {
		_ = c.Close()
		both.Wait()
	}
}
