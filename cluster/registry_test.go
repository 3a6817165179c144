package cluster

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/kzfast/kzfast/internal/util/throttle"
)

const (
	selfName = "10.0.0.1:5942"
	peerName = "10.0.0.2:5942"
)

func testRegistry() *registry {
	addr := netip.MustParseAddrPort(selfName)
	return newRegistry(Member{ID: idOf(selfName), Addr: addr, Instance: 1, Epoch: 1000, Self: true}, meta{instance: 1})
}

func metaOf(instance, epoch, version uint64) meta {
	return meta{instance: instance, stamp: stamp{epoch, version}}
}

func (r *registry) alive(m meta) []Event {
	events, again := r.confirm(peerName, netip.MustParseAddrPort(peerName), m, time.Now())
	if again {
		more, _ := r.confirm(peerName, netip.MustParseAddrPort(peerName), m, time.Now())
		events = append(events, more...)
	}
	return events
}

func (r *registry) offer(instance, epoch, version uint64, st state, advert string) []Event {
	events, _ := r.put(newRecord(peerName, instance, stamp{epoch, version}, st, []byte(advert)), direct, time.Now())
	return events
}

var kindNames = [...]string{"?", "online", "gone", "changed", "link down", "link up", "conflict", "load", "not joined"}

func (k Kind) String() string {
	if int(k) < len(kindNames) {
		return kindNames[k]
	}
	return kindNames[0]
}

// say writes events as one line.
func say(events []Event) string {
	var out []string
	for _, e := range events {
		s := fmt.Sprintf("%v %d", e.Kind, e.Member.Instance)
		if e.Kind == Changed {
			s += fmt.Sprintf(" %q", e.Advert)
		}
		if e.Left {
			s += " left"
		}
		out = append(out, s)
	}
	return strings.Join(out, ", ")
}

func TestRegistryStories(t *testing.T) {
	type step struct {
		do   func(r *registry) []Event
		want string
	}
	alive := func(i, e, v uint64, want string) step {
		return step{func(r *registry) []Event { return r.alive(metaOf(i, e, v)) }, want}
	}
	put := func(i, e, v uint64, advert, want string) step {
		return step{func(r *registry) []Event { return r.offer(i, e, v, stateUp, advert) }, want}
	}
	leaving := func(i, e, v uint64, want string) step {
		return step{func(r *registry) []Event { return r.offer(i, e, v, stateLeaving, "") }, want}
	}
	dead := func(want string) step {
		return step{func(r *registry) []Event { return r.lost(peerName, time.Now()) }, want}
	}
	link := func(i uint64, up bool, want string) step {
		return step{func(r *registry) []Event { return r.report(life{peerName, i}, up) }, want}
	}
	for name, story := range map[string][]step{
		"record after gossip":            {alive(2, 5, 1, "online 2"), put(2, 5, 1, "a", `changed 2 "a"`), put(2, 5, 1, "a", ""), put(2, 5, 2, "b", `changed 2 "b"`)},
		"record before gossip is parked": {put(2, 5, 1, "a", ""), alive(2, 5, 1, `online 2, changed 2 "a"`)},
		"older record does not count":    {alive(2, 5, 3, "online 2"), put(2, 5, 3, "new", `changed 2 "new"`), put(2, 5, 2, "old", ""), put(2, 4, 9, "older", "")},
		"same words, new version":        {alive(2, 5, 1, "online 2"), put(2, 5, 1, "a", `changed 2 "a"`), put(2, 5, 2, "a", "")},
		"withdrawn":                      {alive(2, 5, 1, "online 2"), put(2, 5, 1, "a", `changed 2 "a"`), put(2, 5, 2, "", `changed 2 ""`), put(2, 5, 3, "b", `changed 2 "b"`)},
		"hidden, not deleted":            {alive(2, 5, 1, "online 2"), put(2, 5, 1, "a", `changed 2 "a"`), dead("gone 2"), put(2, 5, 2, "b", ""), alive(2, 5, 2, `online 2, changed 2 "b"`)},
		"restart seen by gossip first":   {alive(2, 5, 1, "online 2"), put(2, 5, 1, "a", `changed 2 "a"`), alive(3, 6, 1, "gone 2, online 3"), put(3, 6, 1, "b", `changed 3 "b"`)},
		"restart seen by record first":   {alive(2, 5, 1, "online 2"), put(2, 5, 1, "a", `changed 2 "a"`), put(3, 6, 1, "b", ""), alive(3, 6, 1, `gone 2, online 3, changed 3 "b"`)},
		"leave":                          {alive(2, 5, 1, "online 2"), leaving(2, 5, 2, "gone 2 left"), dead(""), alive(2, 5, 2, "")},
		"leave known from gossip only":   {alive(2, 5, 1, "online 2"), {func(r *registry) []Event { m := metaOf(2, 5, 2); m.flags = metaLeaving; return r.alive(m) }, "gone 2 left"}, dead("")},
		"leave, then another life":       {alive(2, 5, 1, "online 2"), leaving(2, 5, 2, "gone 2 left"), dead(""), alive(3, 6, 1, "online 3")},
		"death twice":                    {alive(2, 5, 1, "online 2"), dead("gone 2"), dead("")},
		"link words":                     {link(2, true, ""), alive(2, 5, 1, "online 2"), link(2, true, "link up 2"), link(2, true, ""), link(9, false, ""), link(2, false, "link down 2"), dead("gone 2"), link(2, true, ""), alive(2, 5, 1, "online 2"), link(2, true, "link up 2")},
	} {
		t.Run(name, func(t *testing.T) {
			r := testRegistry()
			for i, s := range story {
				if got := say(s.do(r)); got != s.want {
					t.Fatalf("step %d: got %s, want %s", i, got, s.want)
				}
			}
		})
	}
}

// What a member said before it ended may come after the news of its end.
func TestLateLeave(t *testing.T) {
	r := testRegistry()
	r.alive(metaOf(2, 5, 1))
	r.lost(peerName, time.Now())
	for _, left := range []bool{false, true} {
		if o := r.others(time.Now(), time.Minute); len(o) != 1 || o[0].Left != left {
			t.Errorf("%+v, want one that has left: %v", o, left)
		}
		r.offer(2, 5, 2, stateLeaving, "")
	}
}

func TestOnlyTheOwnerWrites(t *testing.T) {
	r := testRegistry()
	r.advertise([]byte("mine"))
	forged := newRecord(selfName, 1, stamp{1000, r.own.stamp.Version + 99}, stateUp, []byte("theirs"))
	if events, _ := r.put(forged, direct, time.Now()); len(events) > 0 || string(r.own.advert) != "mine" {
		t.Errorf("another member changed our record to %q", r.own.advert)
	}
	if !r.outrank(forged.instance, forged.stamp) || string(r.own.advert) != "mine" || !forged.stamp.less(r.own.stamp) {
		t.Errorf("own record %+v does not outrank the forged one", r.own.stamp)
	}
	if r.outrank(r.self.Instance, r.own.stamp) {
		t.Error("the echo of our own record raised our epoch")
	}
	if r.outrank(7, stamp{r.own.stamp.Epoch - 1, 1000}) {
		t.Error("an earlier life's record raised our epoch")
	}
}

func TestConflictingRecordsAgreeEverywhere(t *testing.T) {
	a := newRecord(peerName, 2, stamp{5, 1}, stateUp, []byte("a"))
	b := newRecord(peerName, 2, stamp{5, 1}, stateUp, []byte("b"))
	var got [2]string
	for i, order := range [][]*record{{a, b}, {b, a}} {
		r := testRegistry()
		for _, rec := range order {
			r.put(rec, direct, time.Now())
		}
		got[i] = string(r.slots[peerName].rec.advert)
	}
	if got[0] != got[1] {
		t.Errorf("members disagree: %q and %q", got[0], got[1])
	}
}

func TestAdmit(t *testing.T) {
	r := testRegistry()
	r.alive(metaOf(2, 500, 1))
	addr := netip.MustParseAddrPort(peerName)
	if err := r.admit(peerName, addr, metaOf(9, 499, 1)); !errors.Is(err, errStale) {
		t.Errorf("stale incarnation: %v", err)
	}
	for _, m := range []meta{metaOf(2, 499, 1), metaOf(3, 500, 1), metaOf(3, 501, 1)} {
		if err := r.admit(peerName, addr, m); err != nil {
			t.Errorf("life %+v: %v", m, err)
		}
	}
	if err := r.admit(peerName, netip.MustParseAddrPort("10.0.0.66:5942"), metaOf(2, 500, 1)); err == nil {
		t.Error("a name with another's address was admitted")
	}
	if err := r.admit("somebody", addr, metaOf(2, 500, 1)); err == nil {
		t.Error("a name that is no address was admitted")
	}
	for i := range 2 * maxSlots {
		a := netip.AddrPortFrom(netip.AddrFrom4([4]byte{11, byte(i >> 16), byte(i >> 8), byte(i)}), 1)
		if r.admit(nameOf(a), a, metaOf(2, 1, 1)) == nil {
			r.confirm(nameOf(a), a, metaOf(2, 1, 1), time.Now())
		}
	}
	if len(r.slots) > maxSlots {
		t.Errorf("%d names remembered, limit %d", len(r.slots), maxSlots)
	}
}

func TestRegistryForgets(t *testing.T) {
	r := testRegistry()
	now := time.Now()
	r.alive(metaOf(2, 5, 1))
	r.offer(2, 5, 1, stateUp, "a")
	for i := range 10 * maxUnconfirmed {
		name := nameOf(netip.AddrPortFrom(netip.AddrFrom4([4]byte{11, 0, byte(i >> 8), byte(i)}), 1))
		r.put(newRecord(name, 2, stamp{1, 1}, stateUp, make([]byte, 1000)), direct, now)
	}
	if n := r.unconfirmed(); n != maxUnconfirmed {
		t.Errorf("%d records of strangers, want %d", n, maxUnconfirmed)
	}
	if got := r.state(true); len(got) > 3000 {
		t.Errorf("records of strangers are passed on: %d bytes", len(got))
	}
	r.expire(now.Add(2 * time.Minute))
	if n := r.unconfirmed(); n != 0 {
		t.Errorf("%d records of strangers after two minutes", n)
	}
	r.lost(peerName, now)
	r.expire(now.Add(23 * time.Hour))
	if r.slots[peerName] == nil {
		t.Error("a member gone for 23 h was forgotten")
	}
	r.expire(now.Add(25 * time.Hour))
	if r.slots[peerName] != nil || r.bytes != 0 {
		t.Errorf("a member gone for 25 h is remembered, %d bytes", r.bytes)
	}
}

func TestDelegateRefuses(t *testing.T) {
	var log logBuffer
	c := &Cluster{o: Options{}, name: selfName, self: Member{Instance: 1}, reg: testRegistry(), box: newMailbox(), log: slog.New(slog.NewTextHandler(&log, nil))}
	d := delegate{c}
	good := metaOf(2, 5, 1)
	node := func(name string, ip string, port uint16, meta []byte) *memberlist.Node {
		return &memberlist.Node{Name: name, Addr: netip.MustParseAddr(ip).AsSlice(), Port: port, Meta: meta}
	}
	if err := d.NotifyAlive(node(peerName, "10.0.0.2", 5942, good.encode())); err != nil {
		t.Errorf("good claim: %v", err)
	}
	for name, n := range map[string]*memberlist.Node{
		"no metadata":   node(peerName, "10.0.0.2", 5942, nil),
		"other port":    node(peerName, "10.0.0.2", 5943, good.encode()),
		"other address": node(peerName, "10.0.0.3", 5942, good.encode()),
		"other layout":  node(peerName, "10.0.0.2", 5942, []byte(strings.Repeat("x", 50))),
	} {
		if err := d.NotifyAlive(n); err == nil {
			t.Errorf("%s: admitted", name)
		}
	}
	for name, do := range map[string]func(){
		"nothing":                     func() { d.NotifyMsg(nil) },
		"a long record":               func() { d.NotifyMsg(append([]byte{msgRecord}, make([]byte, maxRecord+1)...)) },
		"a cut state":                 func() { d.MergeRemoteState([]byte{0, 0, 0, 9, 1}, true) },
		"a state of unknown messages": func() { d.MergeRemoteState(appendState(nil, []byte{77}), false) },
	} {
		c.told, log = throttle.Throttle{}, logBuffer{}
		if do(); !strings.Contains(log.String(), "gossip refused") {
			t.Errorf("%s: not refused", name)
		}
	}
	msg := appendRecord(nil, newRecord(peerName, 2, stamp{5, 1}, stateUp, make([]byte, 200<<10)))
	for range 200 {
		d.NotifyMsg(msg)
	}
	if c.box.bytes > maxMailBytes {
		t.Errorf("%d bytes queued, limit %d", c.box.bytes, maxMailBytes)
	}
}
