//go:build linux

package cluster

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestMembersApart: one member only balances, two only serve, at a port and path of their own.
// The loader warns of it, and it works: for clients that follow a redirect, for all others,
// and when a member dies.
func TestMembersApart(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Members: 3})
	port := harness.FreePort()
	front, back := f.Members[0], f.Members[1:]
	front.Conf.Services = front.Conf.Services[:1]
	dial, uris := harness.From(f.Network, 1), make(map[string]*harness.Member)
	for _, m := range back {
		uri := fmt.Sprintf("ws://%s:%d/v2/echo", m.IP, port)
		uris[strings.Replace(uri, "ws:", "http:", 1)] = m
		m.Conf.Services = []harness.ServiceElement{{Name: "echo", Type: "echo", Accepts: []string{uri}, Balances: []string{f.URI()}}}
	}
	for _, m := range f.Members {
		m.Start()
	}
	for _, w := range []struct {
		m    *harness.Member
		rule string
	}{{front, "[H-2] warning"}, {back[0], "[H-1] warning"}, {back[0], "[H-3] warning"}} {
		if !strings.Contains(w.m.Text(0), w.rule) {
			t.Errorf("%s starts without %s", w.m.Name, w.rule)
		}
	}
	// sentTo is the member that a client is redirected to; nil for none.
	sentTo := func() *harness.Member {
		r, err := harness.Ask(dial, front.Addr(), f.URI())
		if err != nil {
			return nil
		}
		return uris[r.Location()]
	}
	echo := func(addr, uri string) {
		t.Helper()
		c, err := harness.Open(dial, addr, uri)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if err := c.Send(harness.OpText, []byte("hello")); err != nil {
			t.Fatal(err)
		}
		if got, err := c.Next(); string(got) != "hello" {
			t.Errorf("%s: %q, %v", uri, got, err)
		}
	}
	for _, m := range back {
		harness.Eventually(t, harness.Patience, func() bool { return sentTo() == m }, "nobody is sent to %s", m.Name)
	}
	for uri, m := range uris {
		echo(fmt.Sprintf("%s:%d", m.IP, port), strings.Replace(uri, "http:", "ws:", 1))
	}
	echo(front.Addr(), f.URI())
	back[0].Kill()
	harness.Eventually(t, harness.Patience, func() bool {
		for range 10 {
			if sentTo() != back[1] {
				return false
			}
		}
		return true
	}, "clients are sent to a dead member")
	echo(front.Addr(), f.URI())
}
