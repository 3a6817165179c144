package admin

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// A back end is drained by the members that use it, unless one is named. One on localhost is another one on each host.
func TestBackEndIsDrainedByItsUsers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		uses := func(uris ...string) (list []api.Service) {
			for _, u := range uris {
				list = append(list, api.Service{Name: "chat", Type: "proxy", BackEnds: []api.Target{{URI: u}}})
			}
			return list
		}
		g := newRig(t, 3, func(g *rig) {
			g.members[0].services = uses("ws://b:80/", "ws://localhost:90/")
			g.members[1].services = uses("ws://c:80/", "ws://localhost:90/")
			g.members[2].services = uses("ws://b:80/")
		})
		for _, c := range []struct {
			request, does string
			by            [3]bool
		}{
			{`POST backends/drain {"backEnd":"ws://b:80/","service":"chat","deadline":"5m","force":true}`, "drain ws://b:80/chat5m0s true", [3]bool{0: true, 2: true}},
			{`POST backends/drain?member=member-3 {"backEnd":"ws://b:80/"}`, "drain b:800s false", [3]bool{2: true}},
			{`POST backends/undrain {"backEnd":"ws://c:80/"}`, "undrain c:80", [3]bool{1: true}},
			{`POST backends/drain {"backEnd":"ws://localhost:90/"}`, "drain localhost:900s false", [3]bool{0: true}},
			{`POST backends/undrain?member=all {"backEnd":"ws://localhost:90/"}`, "undrain localhost:90", [3]bool{0: true, 1: true}},
		} {
			var d api.Done
			if code := g.ask(c.request, &d); code != http.StatusOK || d.Text == "" || d.BackEnd == "" || len(d.Missing) > 0 {
				t.Errorf("%s: status %d, %+v", c.request, code, d)
			}
			for i, f := range g.members {
				if f.did(c.does) != c.by[i] {
					t.Errorf("%s: %q done by member %d: %v", c.request, c.does, i+1, !c.by[i])
				}
			}
		}
		for request, want := range map[string]string{
			`POST backends/drain {"backEnd":"ws://d:80/"}`:                      "no service has the backend ws://d:80/: there are ws://b:80/ of chat, ws://c:80/ of chat, ws://localhost:90/ of chat",
			`POST backends/drain {"backEnd":"ws://b:80/","service":"news"}`:     "service news has no backend ws://b:80/: there are",
			`POST backends/undrain?member=member-3 {"backEnd":"ws://c:80/"}`:    "there are ws://b:80/ of chat",
			`POST backends/drain {"backEnd":"ws://b:80/","deadline":"at noon"}`: "deadline must be a duration",
		} {
			var p api.Problem
			if g.ask(request, &p); !strings.Contains(p.Error(), want) {
				t.Errorf("%s: %v, want %s", request, &p, want)
			}
		}
	})
}

// sharedDrains counts what a member has shared.
type sharedDrains struct{ atomic.Int32 }

func (s *sharedDrains) ShareDrain(string, string, time.Duration)                      { s.Add(1) }
func (s *sharedDrains) ShareUndrain(string, string)                                   { s.Add(1) }
func (s *sharedDrains) Discover(_, _ string)                                          {}
func (s *sharedDrains) WasDrained(string) bool                                        { return false }
func (s *sharedDrains) CheckFallbacks(context.Context, string, string) []api.Fallback { return nil }

func TestWhichDrainsAreShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 2, func(g *rig) {
			for _, f := range g.members {
				f.services = []api.Service{{Name: "chat", BackEnds: []api.Target{
					{URI: "ws://b:80/chat", Addresses: []api.Address{{URI: "ws://10.0.0.7:80/chat"}}}, {URI: "ws://localhost:90/"},
				}}}
			}
		})
		for request, want := range map[string][2]int32{
			`drain {"backEnd":"ws://b:80/chat"}`:                   {1, 0},
			`drain {"backEnd":"ws://10.0.0.7:80/"}`:                {1, 0},
			`undrain {"backEnd":"ws://b:80/chat"}`:                 {1, 1},
			`drain?member=member-2 {"backEnd":"ws://b:80/chat"}`:   {},
			`undrain?member=member-2 {"backEnd":"ws://b:80/chat"}`: {},
			`drain {"backEnd":"ws://localhost:90/"}`:               {},
			`drain?member=all {"backEnd":"ws://localhost:90/"}`:    {1, 0},
		} {
			code := g.ask("POST backends/"+request, new(api.Done))
			if got := [2]int32{g.members[0].shared.Swap(0), g.members[1].shared.Swap(0)}; code != http.StatusOK || got != want {
				t.Errorf("%s: status %d, shared by %v, want %v", request, code, got, want)
			}
		}
	})
}

// A member of an earlier release lists its back ends, and does not know how to drain them. The operator is told: it goes on
// to send clients there.
func TestBackEndOfAnEarlierRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 2, func(g *rig) {
			for _, f := range g.members {
				f.services = []api.Service{{Name: "chat", Type: "proxy", BackEnds: []api.Target{{URI: "ws://b:80/"}}}}
			}
			g.members[1].impostor = func(c net.Conn) {
				defer c.Close()
				for in := bufio.NewReader(c); ; {
					r, err := http.ReadRequest(in)
					if err != nil {
						return
					}
					_, _ = io.Copy(io.Discard, r.Body)
					rec := &http.Response{StatusCode: http.StatusNotFound, ProtoMajor: 1, ProtoMinor: 1, Body: io.NopCloser(strings.NewReader("404 page not found\n")), ContentLength: 19}
					if r.URL.Path == "/api/v1/services" {
						text := `{"items":[{"name":"chat","type":"proxy","backEnds":[{"uri":"ws://b:80/"}]}]}`
						rec.StatusCode, rec.Body, rec.ContentLength = http.StatusOK, io.NopCloser(strings.NewReader(text)), int64(len(text))
					}
					_ = rec.Write(c)
				}
			}
		})
		var d api.Done
		code := g.ask(`POST backends/drain {"backEnd":"ws://b:80/"}`, &d)
		if code != http.StatusOK || len(d.Missing) != 1 || d.Missing[0].Reason != "its release cannot do this: upgrade it first" {
			t.Errorf("status %d, %+v", code, d)
		}
	})
}

// An undrain reports a backend that is down, even if only another member finds it so.
func TestUndrainedBackEndIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 2, func(g *rig) {
			for _, f := range g.members {
				f.services = []api.Service{{Name: "chat", Type: "proxy", BackEnds: []api.Target{{URI: "ws://b:80/"}}}}
			}
			g.members[1].backEndDown = "connection refused"
		})
		var d api.Done
		g.ask(`POST backends/undrain {"backEnd":"ws://b:80/"}`, &d)
		if !d.Down || d.Text != "b:80 is undrained, but down: connection refused" {
			t.Errorf("%+v", d)
		}
	})
}
