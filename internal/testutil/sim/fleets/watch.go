//go:build linux

package fleets

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
)

const progressInterval = 5 * time.Second

// Within a second, members may open this many connections to each other's client ports.
const (
	maxRelaysPerDial = 3 // of a client
	maxProbesPerPair = 20
)

// reportProgress writes the measures of each interval into the timeline.
func (f *fleet) reportProgress() {
	for at, seen := progressInterval, 0; ; at += progressInterval {
		f.sleepUntil(at)
		if f.isOver() {
			return
		}
		arrived := f.clients[seen:]
		seen = len(f.clients)
		var sessions strings.Builder
		for _, m := range f.members {
			fmt.Fprintf(&sessions, " %s=%d", m.name, m.sessions)
		}
		f.w.Notef("at %v: sessions%s; %d new clients, of which %d had to retry and %d were relayed; %d residents offline; %d reconnects",
			at, &sessions, len(arrived),
			count(arrived, func(c *client) bool { return c.hasFailedFirst() }),
			count(arrived, func(c *client) bool { return c.isRelayed }),
			count(f.clients, func(c *client) bool { return c.role == resident && c.server == nil && c.quit != nil }),
			movesBetween(f.clients, at-progressInterval, at))
	}
}

// watchRelays cuts the members off from each other's client ports, and sets isLooping, as soon as they open far more
// connections there than clients have asked for. A loop would take up all the real time otherwise.
func (f *fleet) watchRelays() {
	var second time.Duration
	opened := 0
	f.w.Filter(func(p kernel.Packet) kernel.Verdict {
		if !p.SYN || p.To.Port() != f.port() || f.byAddr[p.From.Addr()] == nil {
			return kernel.Verdict{}
		}
		if now := f.now().Truncate(time.Second); now != second {
			second, opened = now, 0
		}
		if opened++; !f.isLooping && opened > maxRelaysPerDial*f.recentDials()+maxProbesPerPair*f.size*(f.size-1) {
			f.isLooping = true
			f.w.Failf("relay-loop", "within a second, members have opened %d connections to each other for %d of clients", opened, f.recentDials())
		}
		return kernel.Verdict{Reject: f.isLooping}
	})
}

// recentDials returns the number of connections of clients that members may still be working on.
func (f *fleet) recentDials() int {
	since := f.now() - plainTimeout
	if f.Is("illness", "freeze") {
		since = 0 // they wait in the listen queue
	}
	first, _ := slices.BinarySearch(f.dials, since)
	return len(f.dials) - first
}

// checkAlarms writes the cluster's alarms into the timeline. A healthy fleet must have none in the end.
func (f *fleet) checkAlarms() {
	f.checkAddressAlarms()
	for _, a := range f.alarmsOf(f.members[0]) {
		f.w.Notef("alarm %s: %s", a.Name, a.Text)
		if f.Is("illness", "none") && a.Severity != api.Info && !f.deserves(a) {
			f.w.Failf("false-alarm", "a healthy fleet has the alarm %s: %s", a.Name, a.Text)
		}
	}
}

// deserves reports whether a healthy fleet has had the failures that an alarm is about.
func (f *fleet) deserves(a api.Alarm) bool {
	switch a.Name {
	case "member_failing":
		// The retries of one rejected client can make a streak, and only a success ends one early.
		return f.Is("visits", "rejected") || slices.ContainsFunc(f.members, f.awaitsSuccess)
	case "back_end_faulty", "back_end_unsteady":
		return !f.Is("incident", "none") // they outlast the errors
	}
	return false
}

// awaitsSuccess reports whether m has been repaired, and has had no client since whose success all members could know of.
func (f *fleet) awaitsSuccess(m *member) bool {
	servedAt, hasServed := f.firstServiceOf(m, m.repairedAt)
	return m.repairedAt > 0 && (!hasServed || f.now() < servedAt+successTime+newsTime)
}

// addressAlarms are the alarms about a member's address, each with the illness that it names.
var addressAlarms = map[string]string{"member_port_closed": "closed-port", "member_misdirected": "wrong-dns", "member_url_shared": "clone"}

// checkAddressAlarms requires that a lasting fault of a member's address has its alarm, and that nothing else has such an alarm.
func (f *fleet) checkAddressAlarms() {
	host, isRaised := f.last().domain(), false
	if f.Is("illness", "clone") {
		host = f.members[0].domain()
	}
	for _, m := range f.members {
		for _, a := range f.alarmsOf(m) {
			illness, ok := addressAlarms[a.Name]
			switch {
			case !ok:
			case f.Is("illness", illness) && f.Is("course", "lasting") && strings.Contains(a.Text, host):
				isRaised = true
			default:
				f.w.Failf("false-alarm", "%s has the alarm %s: %s", m.name, a.Name, a.Text)
			}
		}
	}
	if !isRaised && f.needsAddressAlarm() {
		f.w.Failf("no-alarm", "no member has an alarm that names %s", host)
	}
}

// needsAddressAlarm reports whether members are certain to notice a fault of an address: they learn of most by relaying clients.
func (p *plan) needsAddressAlarm() bool {
	relaysInTurn := p.Is("policy", "round-robin", "weighted") && (p.Is("client", "ordinary", "browser") || p.Is("mode", "relay"))
	isResolved := p.Is("illness", "wrong-dns") && p.Is("who", "newcomer")        // otherwise members may have the old record in their caches
	hasFewVisitors := p.Is("members", "10") && p.Is("traffic", "sparse", "rare") // no balancer completes a turn
	isRelayedTo := relaysInTurn && !hasFewVisitors
	return p.Is("course", "lasting") && (p.Is("illness", "clone") || isRelayedTo && (p.Is("illness", "closed-port") || isResolved))
}

// alarmsOf returns the alarms that a healthy member has raised.
func (f *fleet) alarmsOf(m *member) []api.Alarm {
	var alarms api.List[api.Alarm]
	if m.isIll {
		return nil
	}
	if err := m.gateway.Admin(http.MethodGet, "/api/v1/alarms?member=self", nil, &alarms); err != nil {
		f.w.Failf("no-admin", "%s: %v", m.name, err)
	}
	return alarms.Items
}

func count(clients []*client, matches func(*client) bool) int { return len(only(clients, matches)) }

func only(clients []*client, matches func(*client) bool) (found []*client) {
	for _, c := range clients {
		if matches(c) {
			found = append(found, c)
		}
	}
	return found
}

// movesBetween counts how often residents have come online again between two times.
func movesBetween(clients []*client, from, to time.Duration) (n int) {
	for _, c := range clients {
		for _, at := range c.moves {
			if c.role == resident && from < at && at <= to {
				n++
			}
		}
	}
	return n
}
