//go:build linux

package soak

import (
	"fmt"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// drillBackEnd restarts the back ends of a proxy, one after the other, under clients that ask numbered questions.
func drillBackEnd(t *testing.T, r *report) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // the clients share the CPUs with the proxy
	least := []string{"kz:connect.policy", "least-connections"}
	for _, p := range []struct {
		name     string
		backs    int
		restarts int
		end      func(*backend.Handover, int)
	}{
		{"three back ends", 3, 10, (*backend.Handover).Stop},
		{"a single back end", 1, 3, (*backend.Handover).Stop},
		{"a reload during each restart", 3, 10, (*backend.Handover).StopInReload},
	} {
		r.part(t, p.name, func(t *testing.T) {
			h := backend.NewHandover(t, p.backs, size(5000), askPace, append(least, "kz:handover", "resume")...)
			n, got := r.restarts(p.name, h, rounds(p.restarts), warmUp, p.end)
			r.goal(fmt.Sprintf("%s: of %d clients, closed in %d restarts", p.name, len(h.List), rounds(p.restarts)), n.Closed == 0, harness.Itoa(n.Closed), "0")
			r.goal(fmt.Sprintf("%s: of %d messages, lost, doubled, out of order", p.name, h.Questions()),
				got == backend.Faults{} && n.Missing+n.Doubled == 0, fmt.Sprintf("%d, %d, %d", max(got.Lost, n.Missing), max(got.Doubled, n.Doubled), got.Disordered), "0, 0, 0")
			r.goal(p.name+": answers without the state of the client", n.Forgotten == 0, harness.Itoa(n.Forgotten), "0")
			if p.backs > 1 {
				r.goal(p.name+": longest silence of a client", n.Silence <= time.Second, harness.Seconds(n.Silence), "1 s")
			} else {
				r.goal(p.name+": longest silence after its start", n.Silence <= 2*time.Second, harness.Seconds(n.Silence), "2 s")
			}
		})
	}
	r.part(t, "kill", func(t *testing.T) {
		h := backend.NewHandover(t, 3, size(5000), askPace, append(least, "kz:handover", "any-end")...)
		n, got := r.restarts("kill -9", h, rounds(10), time.Second, (*backend.Handover).Kill)
		r.goal(fmt.Sprintf("kill -9: of %d clients, closed in %d kills", len(h.List), rounds(10)), n.Closed == 0, harness.Itoa(n.Closed), "0")
		r.goal(fmt.Sprintf("kill -9: of %d messages, doubled", h.Questions()), got.Doubled+n.Doubled == 0, harness.Itoa(max(got.Doubled, n.Doubled)), "0")
		r.fact("kill -9: messages without an answer", harness.Itoa(n.Missing))
		r.fact("kill -9: longest silence of a client", harness.Seconds(n.Silence))
	})
	for _, policy := range []string{"least-connections", "round-robin"} {
		r.part(t, policy, func(t *testing.T) {
			h := backend.NewHandover(t, 3, size(5000), askPace, "kz:connect.policy", policy)
			r.even(policy, h)
		})
	}
	r.backEndPeers(t)
}

const (
	askPace = time.Second // between two questions of a client
	// warmUp is how long a back end that has returned gets fewer clients than the others.
	warmUp = 10 * time.Second
)

// restarts ends the back ends in turn, with a pause after each, and adds up what the clients and the back ends say of it.
func (r *report) restarts(name string, h *backend.Handover, times int, pause time.Duration, end func(*backend.Handover, int)) (sum backend.Noticed, got backend.Faults) {
	h.T.Helper()
	for i := range times {
		n := h.Restart(i%len(h.Backs.Addrs), end)
		r.say("%s, restart %d: %v; clients of each: %v", name, i+1, n, h.Shares())
		sum.Add(n)
		time.Sleep(pause)
	}
	h.Settle()
	sum.Add(h.Look())
	got = h.Backs.Taken(h.Askers)
	h.End()
	return sum, got
}

// even reports how far the back ends are from having the same number of clients.
func (r *report) even(policy string, h *backend.Handover) {
	shares := h.Shares()
	mean := float64(len(h.List)) / float64(len(shares))
	off := max(float64(slices.Max(shares))/mean-1, 1-float64(slices.Min(shares))/mean)
	r.goal(policy+": clients of each back end", off <= 0.1, fmt.Sprintf("%v", shares), "even within 10 %")
}

// backEndPeers shows what the same clients and back ends go through behind other proxies.
func (r *report) backEndPeers(t *testing.T) {
	for _, p := range []perimeter.Peer{{Name: "nginx", Argv: perimeter.Nginx("")}, {Name: "HAProxy", Argv: perimeter.HAProxy("")}} {
		r.part(t, p.Name, func(t *testing.T) {
			rig := harness.NewRig(t, 1)
			backs := backend.NewCounters(rig, 3)
			d := &perimeter.PeerDrill{T: t, Dir: harness.TestFolder(t), Front: rig.Members[0].Addr(), Backs: backs.Addrs}
			d.Start(p)
			h := &backend.Handover{Askers: backend.NewAskers(t, d.Front, size(5000), askPace), Backs: backs}
			n, got := r.restarts(p.Name, h, rounds(10), time.Second, (*backend.Handover).Stop)
			r.fact(fmt.Sprintf("%s: of %d clients, closed in %d restarts", p.Name, len(h.List), rounds(10)), harness.Itoa(n.Closed))
			r.fact(fmt.Sprintf("%s: of %d messages, lost", p.Name, h.Questions()), harness.Itoa(max(got.Lost, n.Missing)))
		})
	}
}
