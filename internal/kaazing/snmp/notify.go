package snmp

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// The intervals, by their places in agent.intervals. Those behind sampling belong to the
// feeds: how often each is sent and how often it is read.
const (
	ofGateway = iota
	ofServices
	ofSessions
	sampling
)

// A feed is a chart of the page: samples that are collected and sent together.
type feed struct {
	notification []int
	object       []int
	sample       func(*reading) sample
}

var feeds = []feed{
	{[]int{5, 33}, []int{5, 31, 0, 1}, hostData},
	{[]int{5, 43}, []int{5, 41, 0, 1}, processData},
	{[]int{6, 6}, []int{6, 4, 0, 1}, processorData},
	{[]int{7, 6}, []int{7, 4, 0, 1}, cardData},
}

func newIntervals() (list []*interval) {
	for _, at := range [][]int{{2, 3, 0}, {3, 3, 0}, {4, 3, 0}} {
		list = append(list, &interval{at: at, every: 5 * time.Second})
	}
	for _, at := range [][2][]int{{{5, 32, 0}, {5, 34, 0}}, {{5, 42, 0}, {5, 44, 0}}, {{6, 5, 0}, {6, 7, 0}}, {{7, 5, 0}, {7, 7, 0}}} {
		list = append(list, &interval{at: at[0], every: 2 * time.Second}, &interval{at: at[1], every: beat})
	}
	return list
}

// Bounds of what is sent.
const (
	maxSamples = 100  // that a feed keeps until they are sent
	maxEvents  = 1000 // sessions that opened or closed, a second
)

// told is what subscribers know already.
type told struct {
	at      time.Time // of the last look for changes
	cluster cluster
	samples [4][]sample
}

// notices are notifications on their way to all subscribers. Each is a message of its own.
type notices struct {
	session.Gathering
	uptime ticks
}

// add appends a notification with its data.
func (n *notices) add(notification []int, bindings ...binding) {
	all := append([]binding{
		{oid{1, 3, 6, 1, 2, 1, 1, 3, 0}, n.uptime},
		{oid{1, 3, 6, 1, 6, 3, 1, 1, 4, 1, 0}, named(notification...)},
	}, bindings...)
	n.Add(wsproto.OpBinary, encode(trap, element{2, 1, 1}, 0, 0, all))
}

func bind(value any, at ...int) binding { return binding{named(at...), value} }

// begin takes note of how things are when somebody subscribes: the page reads them after that,
// and wants to be told of all that changes meanwhile.
func (a *agent) begin() {
	a.now = time.Now()
	a.changes(new(notices))
}

// changes tells of what has changed since the last time; at first, of nothing.
func (a *agent) changes(n *notices) {
	a.clusterChanges(n)
	a.sessionEvents(n)
	a.told.at = a.now
}

// forget is for when nobody has subscribed any more.
func (a *agent) forget() { a.told, a.sessions.known = told{}, nil }

// notify gives what there is to tell now. It is called every [beat] while somebody has
// subscribed.
func (a *agent) notify() *session.Shared {
	a.now = time.Now()
	n := notices{uptime: ticks(a.now.Sub(a.o.Members.Self().Started) / (10 * time.Millisecond))}
	if a.now.Sub(a.told.at) >= fresh-beat/2 {
		a.changes(&n)
	}
	a.summaries(&n)
	for i, f := range feeds {
		send, gather, list := a.intervals[sampling+2*i], a.intervals[sampling+2*i+1], &a.told.samples[i]
		if gather.due(a.now) && len(*list) < maxSamples {
			*list = append(*list, f.sample(a.machine.read(a.now, beat/2)))
		}
		if send.due(a.now) && len(*list) > 0 {
			n.add(f.notification, bind(sampled(*list...), f.object...))
			*list = nil
		}
	}
	if n.Empty() {
		return nil
	}
	all := new(session.Shared)
	n.Move(all)
	return all
}

// summaries are the figures of the gateway, its services and its sessions.
func (a *agent) summaries(n *notices) {
	if a.intervals[ofGateway].due(a.now) {
		n.add([]int{2, 4}, bind(a.summary(), 2, 1, 9, 1))
	}
	if a.intervals[ofServices].due(a.now) {
		for i, s := range a.o.Services.Services() {
			if a.switched[i+1] && managed(&s) {
				n.add([]int{3, 4}, bind(asJSON(a.serviceValues(i+1, &s)), 3, 1, 25, 1, i+1))
			}
		}
	}
	if a.intervals[ofSessions].due(a.now) {
		for _, r := range a.look() {
			if a.switched[r.service] {
				n.add([]int{4, 4}, bind(r.summary(), 4, 1, 14, 1, r.service, int(r.ID)))
			}
		}
	}
}

// clusterChanges tells of members that came and went, of where they are managed, and of
// targets of balancers.
func (a *agent) clusterChanges(n *notices) {
	before, now := a.told.cluster, a.cluster()
	a.told.cluster = now
	if a.told.at.IsZero() {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(now.offers)) {
		if _, ok := before.offers[key]; !ok {
			n.add([]int{2, 5}, bind("join", 2, 6, 0), bind(key, 2, 1, 8, 1))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(before.offers)) {
		if _, ok := now.offers[key]; !ok {
			n.add([]int{2, 5}, bind("leave", 2, 6, 0), bind(key, 2, 1, 8, 1))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(now.management)) {
		if uris := now.management[key]; !slices.Equal(before.management[key], uris) {
			n.add([]int{2, 8}, bind("add", 2, 9, 0), bind(key, 2, 1, 8, 1), bind(strings.Join(uris, "\n"), 2, 10, 0))
		}
	}
	balancer := func(what, uri string) {
		n.add([]int{2, 11}, bind(what, 2, 12, 0), bind(uri, 2, 13, 0), bind(strings.Join(now.balancers[uri], "\n"), 2, 14, 0))
	}
	for _, uri := range slices.Sorted(maps.Keys(now.balancers)) {
		if targets, ok := before.balancers[uri]; !ok {
			balancer("add", uri)
		} else if !slices.Equal(targets, now.balancers[uri]) {
			balancer("update", uri)
		}
	}
	for _, uri := range slices.Sorted(maps.Keys(before.balancers)) {
		if _, ok := now.balancers[uri]; !ok {
			balancer("remove", uri)
		}
	}
}

// sessionEvents tells of sessions that opened and closed since the last time: the first
// [maxEvents], and how many there were besides in an object of our own, which the page does
// not look at.
func (a *agent) sessionEvents(n *notices) {
	known := a.sessions.known
	first := known == nil
	if first {
		known = make(map[uint32]int)
	}
	for id, service := range known {
		known[id] = -service
	}
	var opened []row
	missed := 0
	err := a.follow(func(r *row) {
		old, ok := known[r.ID]
		known[r.ID] = r.service
		switch {
		case ok && old == -r.service, first, !a.switched[r.service]:
		case len(opened) < maxEvents:
			opened = append(opened, *r)
		default:
			missed++
		}
	})
	a.sessions.known = known
	for _, r := range opened {
		a.parts[4] = part{} // the cached session table lacks it
		n.add([]int{3, 5}, bind(r.opening(), 3, 5))
	}
	if err != nil { // those that were not seen may be open
		for id, service := range known {
			known[id] = max(service, -service)
		}
	}
	events, left := len(opened), make(map[int]int)
	for _, service := range known {
		left[max(service, 0)]++
	}
	for id, service := range known {
		if service > 0 {
			continue
		}
		delete(known, id)
		switch {
		case !a.switched[-service]:
		case events < maxEvents:
			events++
			n.add([]int{3, 6}, bind(uint64(left[-service]), 3, 1, 6, 1, -service), bind(0, 4, 1, 7, 1, -service, int(id)))
		default:
			missed++
		}
	}
	if missed > 0 {
		n.add([]int{2, 4}, bind(a.summary(), 2, 1, 9, 1), bind(uint64(missed), 3, 7, 0))
	}
}

// opening is what the page wants to know of a new session.
func (r *row) opening() string {
	v := map[string]any{
		"sessionId": r.ID, "serviceId": r.service, "createTime": millis(r.Opened), "localAddress": "", "remoteAddress": r.client(),
		"sessionTypeName": r.carrier(), "sessionDirection": "ACCEPT",
	}
	if r.User != "" {
		v["principals"] = map[string]string{r.User: "user"}
	}
	return asJSON(v)
}
