package admin

import (
	"context"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// says sends a request that must succeed, and fails the test unless the response has want, or lacks it after a "!".
func (g *rig) says(request string, wants ...string) (d api.Done) {
	g.t.Helper()
	code := g.ask(request, &d)
	said := strings.Join(slices.Concat([]string{d.Text}, d.Details, d.Warnings), ". ")
	for _, want := range wants {
		if text, isUnwanted := strings.CutPrefix(want, "!"); code != http.StatusOK || strings.Contains(said, text) == isUnwanted {
			g.t.Errorf("%s: status %d, %q; want %q", request, code, said, want)
		}
	}
	return d
}

// withEcho gives each member the service echo, in the state at its position.
func withEcho(states ...string) func(*rig) {
	return func(g *rig) {
		for i, f := range g.members {
			f.services = []api.Service{{Name: "echo", State: states[i], BackEnds: []api.Target{{URI: "ws://b:80/"}, {URI: "ws://localhost:90/"}}}}
		}
	}
}

func TestActionsNameTheMembersTheyMiss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 3, withEcho("up", "up", "up"), func(g *rig) {
			g.members[1].self.State, g.members[1].self.Paused, g.members[2].self.State = api.Failed, true, api.Left
		})
		const skipped = "does not reach member-2 (paused); "
		for request, want := range map[string]string{
			"services/echo/stop?member=all":               skipped + "repeat this",
			`backends/drain {"backEnd":"localhost:90"}`:   skipped + "repeat this",
			`backends/undrain {"backEnd":"localhost:90"}`: skipped + "repeat this",
			`backends/drain {"backEnd":"b:80"}`:           skipped + "such a member learns of the change",
			"services/echo/stop":                          "!member-2",
		} {
			for _, prefix := range []string{"POST preview/", "POST "} {
				if d := g.says(prefix+request, want); len(d.Missing) > 0 {
					t.Errorf("%s: missing %v would change the exit status", request, d.Missing)
				}
			}
		}
	})
}

func TestActionsNameASilentMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 2, withEcho("up", "up"), func(g *rig) {
			g.members[1].impostor = func(c net.Conn) { _, _ = io.Copy(io.Discard, c) }
		})
		g.says("POST services/echo/stop?member=all", "may not reach member-2")
		g.says(`POST backends/drain {"backEnd":"localhost:90"}`, "member-2")
		g.says("POST preview/members/self/drain", "is known to run service echo")
	})
}

func TestPartlyStoppedService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 2, withEcho("up", "stopped"))
		for _, action := range []string{"drain", "shutdown"} {
			g.says("POST preview/members/member-1/"+action, "no other available member runs service echo", "!can go to")
		}
		g.says("POST preview/members/member-2/drain", "clients can go to member-1", "!echo")
		g.says("POST preview/services/echo/restart?member=all", "on member-2, an operator had stopped the service")
		d := g.says("POST services/echo/start?member=all", "already started on member-1")
		if len(d.Missing)+len(d.Warnings) > 0 || g.members[0].did("start echo") || !g.members[1].did("start echo") {
			t.Errorf("the start should concern only member-2, and raise no warning: %+v", d)
		}
	})
}

// withFallback is the steering of a member that has a fixed fallback.
type withFallback struct {
	*fake
	*sharedDrains
	fallback api.Fallback
}

func (w *withFallback) SharedDrains() Drains { return w }
func (w *withFallback) CheckFallbacks(context.Context, string, string) []api.Fallback {
	return []api.Fallback{w.fallback}
}

func TestDrainTrustsNoStaleRelay(t *testing.T) {
	for _, canPeerReach := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			g := newRig(t, 2, withEcho("up", "up"), func(g *rig) {
				for i, f := range g.members {
					f.server.o.Steering = &withFallback{f, &f.shared, api.Fallback{Service: "pool://app", CanRelay: i == 0 || !canPeerReach}}
				}
			})
			const drain = `backends/drain {"backEnd":"b:80"}`
			want, status := "!relay", http.StatusConflict
			if canPeerReach {
				want, status = "pool app will try to reach its other backends through member-2", http.StatusOK
			}
			if d := g.says("POST preview/"+drain, want); d.NeedsForce == canPeerReach {
				t.Errorf("the peer can reach the standby: %v; needs force: %v", canPeerReach, d.NeedsForce)
			}
			if code := g.ask("POST "+drain, nil); code != status {
				t.Errorf("the peer can reach the standby: %v; status %d, want %d", canPeerReach, code, status)
			}
			g.says(`POST backends/drain {"backEnd":"b:80","force":true,"deadline":"90m"}`, "within 1h30m0s")
		})
	}
}

func TestClosingSparesNewcomers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 3, func(g *rig) { g.members[2].self.State = api.Failed })
		g.members[1].have(2)
		g.says(`POST preview/sessions/close {"filter":["service=echo"]}`, "2 sessions would be closed", "does not reach member-3 (failed)")
		g.says(`POST preview/sessions/close {"filter":["member=tcp://10.0.0.2:5942"]}`, "!member-3")
		for _, f := range g.members[:2] {
			f.set(func() {
				f.sessions = slices.Insert(f.sessions, 0, api.Session{Member: f.self.ID, ID: 9, Service: "echo", Opened: time.Now().Add(time.Second)})
			})
		}
		time.Sleep(5 * time.Second)
		g.says(`POST sessions/close?minAge=5s {"filter":["service=echo"],"max":2}`, "2 sessions closed", "left open: 2 sessions")
		for _, f := range g.members[:2] {
			if len(f.sessions) != 1 || f.sessions[0].ID != 9 {
				t.Errorf("%s has kept %v, want only the newcomer", f.self.Name, f.sessions)
			}
		}
	})
}
