//go:build linux

package e2e

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/admin/api"
)

// Members of two releases are one cluster to clients and operators, on the way to the new release
// and on the way back.
func TestReleasesInOneCluster(t *testing.T) {
	t.Parallel()
	old := latest.program(t)
	for _, c := range []struct {
		name     string
		programs []string // of the members; "" is that of this tree
		discover discovery
		open     bool // there is no key
	}{
		{name: "one of each release", programs: []string{old, "", release100.program(t)}},
		{name: "one has the old release", programs: []string{"", old, ""}, discover: multicast},
		{name: "without a key", programs: []string{old, ""}, open: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			spec := fleetSpec{Members: len(c.programs), Discovery: c.discover, Extra: relayedEcho}
			if !c.open {
				spec.Cluster = []setting{{"kz:key-file", clusterKey(t)}}
			}
			f := newFleet(t, spec)
			for i, program := range c.programs {
				f.members[i].program = program
			}
			f.start()
			f.seeOneAnother()
			for _, m := range f.members {
				f.sendsTo(m, f.members...)
			}
			if c.open { // members without a key do not believe each other what the rest is about
				return
			}
			f.keepRelayedAddresses()
			for _, program := range []string{old, kzfast(t)} {
				for _, m := range f.members[:2] { // one of each release
					f.answer(program, m)
					f.drain(program, m)
				}
			}
		})
	}
}

// seeOneAnother wants that each member has a link to every other one, and nothing to complain of.
func (f *fleet) seeOneAnother() {
	f.t.Helper()
	for _, m := range f.members {
		var c api.Cluster
		if !holds(patience, func() bool {
			c = api.Cluster{}
			(&operator{m.adminSocket(), f.t, "http://member/api/v1/"}).do("GET cluster", &c)
			n := 0
			for _, o := range c.Members {
				if o.State == api.Up && o.Linked && o.Silent == "" {
					n++
				}
			}
			return n == len(f.members) && len(c.Members) == n && len(c.Alarms) == 0
		}) {
			f.t.Fatalf("%s sees %+v\nand raises %+v", m.name, c.Members, c.Alarms)
		}
	}
}

const relayedPath = "/relayed"

// relayedEcho is a second service, to which each member takes clients itself.
func relayedEcho(m *member) []serviceElement {
	uri := func(authority string) []string { return []string{"ws://" + authority + relayedPath} }
	return []serviceElement{
		{Name: "relay", Type: "balancer", Accepts: uri(m.f.authority()), AcceptOptions: []setting{{"ws.bind", m.addr()}},
			Properties: []setting{{"kz:balancer.mode", "relay"}, {"kz:balancer.policy", "round-robin"}}},
		{Name: "relayed echo", Type: "echo", Accepts: uri(m.addr()), Balances: uri(m.f.authority())},
	}
}

// keepRelayedAddresses wants that every member takes clients to all others, which know them by
// their own addresses. The clients stay.
func (f *fleet) keepRelayedAddresses() {
	f.t.Helper()
	doors := make(map[string]*member) // by the client's address
	for _, m := range f.members {
		for range 2 * len(f.members) {
			c, err := open(from(f.network, len(doors)), m.addr(), "ws://"+f.authority()+relayedPath)
			if err != nil {
				f.t.Fatalf("%s: %v", m.name, err)
			}
			f.t.Cleanup(func() { c.Close() })
			if err := c.echo("hello"); err != nil {
				f.t.Fatalf("%s: %v", m.name, err)
			}
			doors[c.LocalAddr().String()] = m
		}
	}
	ways := make(map[string]int)
	for _, m := range f.members {
		var l api.List[api.Session]
		(&operator{m.adminSocket(), f.t, "http://member/api/v1/"}).do("GET sessions?member=self&limit=1000", &l)
		for _, s := range l.Items {
			if s.Service != "relayed echo" {
				continue
			}
			if door := doors[s.Client.String()]; door != nil {
				ways[door.name+" to "+m.name]++
			} else {
				f.t.Errorf("%s has a client with the address %v, which none has", m.name, s.Client)
			}
		}
	}
	if want := len(f.members) * len(f.members); len(ways) != want {
		f.t.Errorf("clients were taken from %v, want %d ways", ways, want)
	}
}

// answer has a program ask m about all members.
func (f *fleet) answer(program string, m *member) {
	f.t.Helper()
	for _, command := range []string{"members", "services", "sessions", "balancer", "events", "config diff", "alarms", "refusals"} {
		said := m.operate(program, strings.Fields(command)...)
		if strings.Contains(said, `"missing":`) || strings.Contains(said, `"silent":`) {
			f.t.Errorf("%s, asked for %s by %s, did not hear of all:\n%s", m.name, command, program, said)
		}
	}
}

// drain has a program ask m to drain the member behind it, and to take that back.
func (f *fleet) drain(program string, m *member) {
	f.t.Helper()
	other := f.members[slices.Index(f.members, m)+1]
	m.operate(program, "drain", "--member", other.name)
	f.sendsTo(m, f.but(other)...)
	m.operate(program, "undrain", "--member", other.name)
	f.sendsTo(m, f.members...)
}

// sendsTo waits until m has its clients served by these members, and by no other.
func (f *fleet) sendsTo(m *member, members ...*member) {
	f.t.Helper()
	by, err := make(map[*member]int), error(nil)
	if !holds(patience, func() bool {
		clear(by)
		for range 10 * len(members) {
			var to *member
			if to, err = f.visit(m.addr()); err != nil {
				return false
			}
			by[to]++
		}
		return len(by) == len(members) && !slices.ContainsFunc(members, func(o *member) bool { return by[o] == 0 })
	}) {
		f.t.Fatalf("%s sends clients to %v, want %d members; %v", m.name, names(by), len(members), err)
	}
}

// operate has a program ask the member, and answers what it prints.
func (m *member) operate(program string, args ...string) string {
	m.f.t.Helper()
	args = append(args, "--format", "json", "--config", filepath.Join(m.f.dir, m.name+".xml"))
	return output(m.f.t, exec.Command(program, args...))
}
