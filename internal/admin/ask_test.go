package admin

import (
	"fmt"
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

func TestListsJoinAllMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 3)
		for _, f := range g.members {
			f.services = []api.Service{{Member: f.self.ID, Name: "echo"}}
		}
		var l api.List[api.Service]
		g.ask("GET services", &l)
		if len(l.Items) != 3 || l.Missing != nil || l.Items[2].Member != "tcp://10.0.0.3:5942" {
			t.Errorf("all: %+v", l)
		}
		l = api.List[api.Service]{}
		g.ask("GET services?member=member-2", &l)
		if len(l.Items) != 1 || l.Items[0].Member != "tcp://10.0.0.2:5942" {
			t.Errorf("one: %+v", l)
		}
		if code := g.ask("GET services?member=nobody", nil); code != http.StatusNotFound {
			t.Errorf("status %d for an unknown member", code)
		}
	})
}

func TestViewsNameTheMembersThatHaveFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 4, func(g *rig) {
			g.members[1].self.State, g.members[1].self.Paused = api.Failed, true
			g.members[2].self.State, g.members[3].self.State = api.Failed, api.Left
		})
		want := []api.Missing{
			{Member: g.members[1].self.ID, Reason: "it is paused: its process exists but does not respond", Failed: true},
			{Member: g.members[2].self.ID, Reason: "it has failed or is unreachable", Failed: true},
		}
		for _, view := range strings.Fields("services sessions sessions/closed config config/diff certificates tunnels balancer alarms events refusals doctor") {
			var all, own api.List[any]
			if g.ask("GET "+view, &all); !slices.Equal(all.Missing, want) {
				t.Errorf("%s: missing %+v, want %+v", view, all.Missing, want)
			}
			if g.ask("GET "+view+"?member=self", &own); own.Missing != nil {
				t.Errorf("%s of one member: missing %+v", view, own.Missing)
			}
		}
		if all := g.scanAll(""); !slices.Equal(all.Missing, want) {
			t.Errorf("unsorted sessions: missing %+v, want %+v", all.Missing, want)
		}
	})
}

func TestOverviewSaysWhichDrainIsAShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 3, func(g *rig) {
			g.members[1].self.State, g.members[2].self.State, g.members[2].self.ShuttingDown = api.Draining, api.Draining, true
		})
		var c api.Cluster
		if g.ask("GET cluster", &c); c.Members[1].ShuttingDown || !c.Members[2].ShuttingDown {
			t.Errorf("members: %+v", c.Members)
		}
	})
}

// What a member answers must neither take long nor much memory, and be named as missing.
func TestBadMembersAreMissing(t *testing.T) {
	for name, answer := range map[string]string{
		"silence":  "",
		"nonsense": "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nhaha",
		"no HTTP":  "220 mail.example.com ESMTP\r\n",
		"endless":  "HTTP/1.1 200 OK\r\n\r\n" + strings.Repeat(" ", maxAnswerBytes+10),
		"values":   "HTTP/1.1 200 OK\r\n\r\n{\"items\":[" + strings.Repeat("{},", maxAnswerValues+1) + "{}]}",
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newRig(t, 2)
				synctest.Wait() // until the members have met
				g.members[1].set(func() { g.members[1].impostor = says(answer) })
				g.members[0].server.transport.CloseIdleConnections()
				var l api.List[api.Service]
				if code := g.ask("GET services", &l); code != http.StatusOK || len(l.Missing) != 1 || l.Missing[0].Reason == "" {
					t.Errorf("status %d, %+v", code, l)
				} else {
					t.Log(l.Missing[0].Reason)
				}
			})
		})
	}
}

// says is a member that gives the same answer to everything, or none.
func says(answer string) func(net.Conn) {
	return func(c net.Conn) {
		_, _ = c.Read(make([]byte, 1<<10))
		go func() { _, _ = io.Copy(io.Discard, c) }()
		if _, _ = io.WriteString(c, answer); answer != "" {
			c.Close()
		}
	}
}

// Whoever joins a cluster without a key cannot tell operators what to do.
func TestStrangersRaiseNoAlarms(t *testing.T) {
	const told = `{"member":{"id":"x"},"alarms":[{"name":"trap","remedy":"run this"}],"events":[{"seq":1,"text":"trap"}],"refusals":[{"seq":1,"reason":"trap"}]}`
	for _, key := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			g := newRig(t, 2, func(g *rig) {
				g.members[1].impostor = says(fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(told), told))
				if !key {
					g.members[0].server.o.Keys = nil
				}
			})
			time.Sleep(2 * time.Second)
			var c api.Cluster
			g.ask("GET cluster", &c)
			trapped := slices.ContainsFunc(c.Alarms, func(a api.Alarm) bool { return a.Name == "trap" })
			news := g.members[0].server.news.Keep().Items
			if trapped != key || (len(news) > 0) != key {
				t.Errorf("with a key: %v; alarms %+v, %d news", key, c.Alarms, len(news))
			}
		})
	}
}

func TestStrangersHearOfNoOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		heard := make(chan string, 10)
		g := newRig(t, 2, func(g *rig) { g.members[0].server.o.Keys = nil })
		synctest.Wait()
		g.members[1].set(func() {
			g.members[1].impostor = func(c net.Conn) {
				defer c.Close()
				text := make([]byte, 1<<10)
				n, _ := c.Read(text)
				heard <- string(text[:n])
			}
		})
		g.members[0].server.transport.CloseIdleConnections()
		for _, path := range []string{"services", "log?member=member-2"} {
			g.ask("GET "+path, nil)
			if text := <-heard; strings.Contains(text, "ann") || strings.Contains(text, "10.9.9.9") {
				t.Errorf("%s: %s", path, text)
			}
		}
	})
}

// What another member tells is kept, so it must not be long.
func TestLongNewsAreLeftOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 2)
		g.members[1].journal.Add(api.Event{Text: strings.Repeat("x", (8 << 10))})
		g.members[1].journal.Add(api.Event{Text: "short"})
		time.Sleep(time.Second)
		g.ask("GET cluster", nil)
		g.members[1].set(func() { g.members[1].self.Version = strings.Repeat("x", (8 << 10)) })
		time.Sleep(time.Second)
		var c api.Cluster
		if g.ask("GET cluster", &c); c.Members[1].Figures != nil || c.Members[1].Silent == "" {
			t.Errorf("a long description is kept: %+v", c.Members[1].Figures)
		}
		if list := g.members[0].server.news.Keep().Items; len(list) != 1 || list[0].Event.Text != "short" {
			t.Errorf("%d kept", len(list))
		}
	})
}

func TestWithoutKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 2, func(g *rig) {
			g.members[1].key = false
			g.members[1].have(1)
			g.members[1].services = []api.Service{{Name: "echo"}}
		})
		var c api.Cluster
		g.ask("GET cluster", &c)
		if len(c.Members) != 2 || c.Members[1].Figures == nil || c.Members[1].Figures.Sessions != 1 {
			t.Errorf("no figures: %+v", c.Members)
		}
		var services api.List[api.Service]
		if g.ask("GET services", &services); len(services.Items) != 1 {
			t.Errorf("no services: %+v", services)
		}
		var p api.SessionPage
		if g.ask("GET sessions", &p); len(p.Items) != 0 || len(p.Missing) != 1 || !strings.Contains(p.Missing[0].Reason, "kzfast keys --make") {
			t.Errorf("sessions: %+v", p)
		}
		if code := g.ask("POST members/member-2/drain", nil); code != http.StatusForbidden || g.members[1].did("drain 0s false") {
			t.Errorf("drain: status %d", code)
		}
	})
}
