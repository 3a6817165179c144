package gateway

import (
	"encoding/base64"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/admin"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/listeners/datagrams"
	"github.com/kzfast/kzfast/internal/gateway/listeners/refusals"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	"github.com/kzfast/kzfast/internal/gateway/reload/upgrade"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/internal/snapshot/formats"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// notRestored are the fields of a snapshot that this test does not expect in the next one, each with its reason.
var notRestored = map[string]string{
	"gateway.state.Format":   "describes the reload",
	"gateway.state.Release":  "describes the reload",
	"gateway.state.Config":   "describes the reload",
	"gateway.state.Previous": "describes the reload",
	"gateway.state.Frozen":   "describes the reload",
	"gateway.state.Number":   "describes the reload",
	"gateway.state.Closed":   "describes the reload",
	"gateway.state.Reloads":  "counts the reload",
	"gateway.state.LastID":   "is global, so other tests change it",
	"gateway.state.Routes":   "comes from the configuration",
	"gateway.state.Realms":   "comes from the configuration",

	"gateway.state.Files":     "descriptors, see TestHandOverFails",
	"gateway.state.Doors":     "descriptors, see package inherit",
	"gateway.state.Listeners": "descriptors, see package engine",
	"gateway.state.Member":    "has signed records and open links, see package cluster",
	"gateway.state.Log":       "opaque here, see package logs",
	"admin.Kept.Invitations":  "need the admin socket, see TestReloadUnderOperators in e2e",
	"admin.Kept.Series":       "are added to those of the new process, see package metrics",

	"gateway.state.ACME":        "needs a CA, see TestUnsavedCertificateOutlastsAnUpgrade in e2e",
	"gateway.background.Logins": "needs an issuer and a lost member, see TestIssuersKeysOutlastAReload in e2e, and package login",

	"gateway.keptLoop.RelayLinks": "need another member, see TestRelayedConnectionsSurviveReloads in e2e",

	"gateway.state.Loops":            "is compared decoded",
	"gateway.state.Background":       "is compared decoded",
	"gateway.keptLoop.Streams":       "is compared decoded",
	"gateway.keptLoop.Conversations": "is compared decoded",
	"gateway.keptLoop.Spool":         "is compared decoded",
	"gateway.keptLoop.Poller":        "a descriptor, see package engine",
	"gateway.keptLoop.Services":      "is compared decoded",

	"accept.KeptStream.Joined":        "is numbered anew; the test finds the joint by it",
	"engine.CarriedSnapshot.FD":       "is numbered anew",
	"broadcast.KeptSocket.FD":         "is duplicated",
	"datagrams.KeptSocket.FD":         "is duplicated",
	"broadcast.KeptSocket.Interface":  "comes from the configuration",
	"datagrams.KeptSocket.Interface":  "comes from the configuration",
	"broadcast.KeptConnection.Length": "comes from the configuration",
	"broadcast.KeptSubscriber.Since":  "is looked up in the feed, which a sample lacks",
	"members.KeptMembers.Claims":      "counts only in a cluster without a key, and a sample has one",

	"websocket.WebSocketSnapshot.Throttle": "needs a route with limits, see TestClientLimitsSurviveAReload in e2e",
	"session.StreamSnapshot.Throttle":      "as that of a WebSocket",
	"front.RelaySnapshot.Throttle":         "as that of a WebSocket",
	"gateway.keptCounts.Handshakes":        "run down with time, see package clientlimit",

	"accept.KeptRequest.Admission":      "needs a whole handshake, see TestQueuedHandshakesKeepTheirPlaceInAnUpgrade in e2e",
	"proxy.PairSnapshot.WaitUntil":      "needs a queue, see TestQueuedStreamsKeepTheirOrderInAnUpgrade in e2e",
	"gateway.downEndpoints.Backends":    "needs a named pool, see TestUpgradeKeepsAPool in e2e",
	"gateway.downEndpoints.Unavailable": "needs a named pool, see TestUpgradeKeepsAPool in e2e",
	"upstream.Snapshot.Stats":           "needs a name with several addresses, see TestUpgradeKeepsTheHealthOfReplicas in package upstream",
	"gateway.keptSteering.Orders":       "is JSON, see TestUpgradeKeepsOrders in package backenddrain",
	"upstream.Snapshot.Tested":          "needs active checks, see TestUpgradeKeepsTheResultsOfActiveChecks in package upstream",
	"upstream.Snapshot.Handshakes":      "needs an endpoint of the pool, see TestStormEndsAlthoughItBeganBeforeAnUpgrade in package upstream",

	"streaming.KeptOutlet.Receiving": "follows from Out, see TestWSEWaitsForClientThatReadsAcrossAnUpgrade in package front",

	"engine.KeptChunk.Sent":      "restoring drops the bytes that were sent",
	"session.Counts.Buffered":    "a gauge, which conversations count anew",
	"session.Counts.Queued":      "a gauge, which conversations count anew",
	"session.Counts.LastFault":   "is in KeptTally.Fault",
	"session.Counts.LastFaultAt": "is in KeptTally.FaultAt",
}

// A random snapshot that is restored gives the same snapshot again. A new field or kind fails this test until it comes
// through as well, or notRestored says why it does not.
func TestSnapshotOfRestoredSnapshotIsTheSame(t *testing.T) {
	testkit.Slow(t)
	const seeds = 64
	covered := make(map[string]bool)
	for seed := range uint64(seeds) {
		if !t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { compareSample(t, seed, covered) }) {
			return
		}
	}
	fields := make(map[string]bool)
	for _, root := range append(columns.Registered(), wire.State{}, wire.Loop{}, wire.Background{}, accept.KeptStream{}, session.Snapshot{}, upgrade.ServiceState{}) {
		listFields(reflect.TypeOf(root), fields)
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !covered[name] && notRestored[name] == "" {
			t.Errorf("no sample restores %s: generate it in snapshotkinds_test.go, or list it in notRestored", name)
		}
	}
	for name := range notRestored {
		if !fields[name] {
			t.Errorf("notRestored has %s, which is in no snapshot", name)
		}
	}
}

func compareSample(t *testing.T, seed uint64, covered map[string]bool) {
	g := &generator{snapshotRig: newSnapshotRig(t), sample: &sample{
		Rand: rand.New(rand.NewPCG(seed, 0)), t: t, began: time.Now(), streams: make([]accept.KeptStream, 0, 100),
		numbers: make(map[any]bool), changes: make(map[any]bool),
	}}
	g.all()
	want, wantSeen := g.subjects()
	loop, err := g.loop.Encode()
	if err != nil {
		t.Fatal(err)
	}
	want.Format, want.Loops, want.Background = int(formats.State.Writes), [][]byte{loop}, encoded(t, wantSeen)
	got, gotSeen, gotLoop := restoreAndSnapshot(t, g.config, encoded(t, want))

	c := &comparison{sample: g.sample, restored: gotLoop.StreamRows, covered: covered}
	c.same("state", want, got)
	c.same("background", wantSeen, gotSeen)
	gotLoop.Tallies = matching(t, g.loop.Tallies, gotLoop.Tallies, func(k *session.KeptTally) any { return [...]any{k.Route, k.Carrier, k.Dialed} })
	c.same("loop", &g.loop.Loop, &gotLoop.Loop)
	conversations := matching(t, g.loop.SessionRows, gotLoop.SessionRows, func(k *session.Snapshot) any { return k.ID })
	c.same("conversations", &g.loop.SessionRows, &conversations)
	services := matching(t, g.loop.ServiceRows, gotLoop.ServiceRows, func(k *upgrade.ServiceState) any { return k.Name })
	c.same("services", &g.loop.ServiceRows, &services)
	streams := matching(t, g.streams, gotLoop.StreamRows, func(k *accept.KeptStream) any {
		if k.Conn.IsCarried() { // known by its socket
			return fmt.Sprint(streamsOf(k, g.streams, gotLoop.StreamRows)[k.Joined-1].Conn.FD)
		}
		return k.Conn.FD
	})
	c.same("streams", &g.streams, &streams)
}

// streamsOf returns the list of which k is an element.
func streamsOf(k *accept.KeptStream, a, b []accept.KeptStream) []accept.KeptStream {
	for i := range a {
		if k == &a[i] {
			return a
		}
	}
	return b
}

// matching returns for each element of want that of got with the same key.
func matching[T any](t *testing.T, want, got []T, key func(*T) any) (list []T) {
	t.Helper()
	byKey := make(map[any]T)
	for i := range got {
		byKey[key(&got[i])] = got[i]
	}
	for i := range want {
		k, ok := byKey[key(&want[i])]
		if !ok {
			t.Errorf("%T %v is lost", k, key(&want[i]))
		}
		list = append(list, k)
	}
	return list
}

// restoreAndSnapshot restores a state as Start does, and takes the next snapshot before any loop has had a turn.
func restoreAndSnapshot(t *testing.T, config string, before []byte) (*wire.State, *wire.Background, *upgrade.LoopState) {
	g, err := New(load(t, config), Options{Logger: testLogger(t), Snapshot: before})
	if err != nil {
		t.Fatal(err)
	}
	defer stopGateway(t, g)
	old, s := g.before, new(wire.State)
	old.Routes, old.Realms = g.services.catalog.DescribeRoutes(), reload.RealmsOf(g.cfg)
	if err := g.startLoops(); err != nil {
		t.Fatal(err)
	}
	if err := g.joinCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	g.listeners.Inherit(old.Datagrams)

	loop, err := upgrade.RoundTrip(g.forUpgrade(), upgrade.RestoreOptions{Migration: g.migration, InheritFailures: g.services.inheritFailures}, old)
	if err != nil {
		t.Fatal("snapshot: ", err)
	}

	g.management.API = admin.New(admin.Options{
		Members: view{g.members, g.self}, Settings: settings{g.members.ID, g.cfg, g.stores}, Troubles: g.doctor(), Before: g.management.Snapshot,
	})
	g.restore(afterClients)
	seen := new(wire.Background)
	whole := &upgrade.Snapshot{State: s}
	g.saveComponents(whole, false)
	if err := whole.EncodeMonitoring(); err != nil || decode(s.Background, seen) != nil {
		t.Fatal("background: ", err)
	}
	// The random bytes behind a request may have been parsed since the loop thawed, and refused at no route.
	seen.Counts.Refusals = slices.DeleteFunc(seen.Counts.Refusals, func(k refusals.Kept) bool { return k.Route < 0 })
	seen.Closed = seen.Closed[len(seen.Closed)-1:] // the oldest: restoring ends more
	if err := g.listeners.Listen(false); err != nil {
		t.Fatal(err)
	}
	_, s.Datagrams, _ = accept.Upgrade{Listeners: g.listeners}.Keep()
	g.saveComponents(whole, true)
	s.Journal.Events, s.Journal.Refusals = s.Journal.Events[:1], s.Journal.Refusals[:1] // restoring and aborting add more
	return s, seen, loop
}

// A snapshotRig is the configuration of a gateway with every kind of state.
type snapshotRig struct {
	config                                 string
	services                               []string // in their order; each has one route
	backEnd                                netip.AddrPort
	web, raw, datagrams, feed, behindProxy netip.AddrPort
	meeting, balancer                      string // URIs
}

const tunnelName = "tcp://office.invalid:5432"

func newSnapshotRig(t *testing.T) *snapshotRig {
	l, err := net.Listen("tcp4", freeport.At(t, "127.0.0.1")) // the kernel accepts for it
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	addr := func() netip.AddrPort { return netip.MustParseAddrPort(freeport.At(t, "127.0.0.1")) }
	r := &snapshotRig{backEnd: netip.MustParseAddrPort(l.Addr().String()), web: addr(), raw: addr(), datagrams: addr(), feed: addr(), behindProxy: addr()}
	r.meeting, r.balancer = "ws://"+addr().String()+"/tunnel", "ws://"+r.web.String()+"/balancer"
	key := filepath.Join(t.TempDir(), "cluster.key")
	if err := os.WriteFile(key, []byte(base64.StdEncoding.EncodeToString(make([]byte, 32))), 0o600); err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	service := func(name, kind, accept, connect, more string) {
		if connect != "" {
			connect = "<connect>" + connect + "</connect>"
		}
		fmt.Fprintf(&b, "<service><name>%s</name><accept>%s</accept>%s<type>%s</type>%s</service>", name, accept, connect, kind, more)
		r.services = append(r.services, name)
	}
	web := func(scheme, path string) string { return scheme + "://" + r.web.String() + path }
	const resumes = "<kz:resume>1M</kz:resume>"
	service("echo", "echo", web("ws", "/echo"), "", "<balance>"+r.balancer+"</balance>")
	service("balancer", "balancer", r.balancer, "", "")
	service("ws", "proxy", web("ws", "/ws"), r.backEndAt("ws"), "<properties><kz:handover>any-end</kz:handover><kz:client.grace>1 hour</kz:client.grace><kz:client.silence>0</kz:client.silence></properties>"+ // a sample may be silent for longer than the grace period
		"<connect-options><kz:proxy.protocol>enabled</kz:proxy.protocol></connect-options>"+protected)
	service("wse", "proxy", web("ws", "/wse"), r.backEndAt("wse"), "")
	service("tcp", "proxy", "tcp://"+r.raw.String(), r.backEndAt("tcp"), "<properties><prepared.connection.count>1</prepared.connection.count></properties>")
	service("udp", "proxy", "udp://"+r.datagrams.String(), r.backEndAt("udp"), "")
	service("http", "http.proxy", web("http", "/http/"), r.backEndAt("http"), "")
	service("feed", "broadcast", web("ws", "/feed"), r.backEndAt("tcp"), `<properties><kz:message.end>\n</kz:message.end>`+resumes+"</properties>")
	service("udp feed", "broadcast", web("ws", "/datagrams"), "udp://"+r.feed.String(), "")
	service("halted", "echo", "ws://"+r.behindProxy.String()+"/", "", "<accept-options>"+strings.Replace(behindBalancer, "127.0.1.0", "127.0.0.0", 1)+"</accept-options>")
	service("outer", "proxy", "tcp://"+addr().String(), tunnelName, "<connect-options><kz:reverse>"+r.meeting+"</kz:reverse>"+anyInnerGateway+"</connect-options>")
	service("inner", "echo", tunnelName, "", "<accept-options><kz:reverse>"+r.backEndAt("ws")+"</kz:reverse></accept-options>")
	r.config = "<kz:gateway><kz:loops>1</kz:loops></kz:gateway>" + clusterOf("127.0.0.1", int(addr().Port()), "<kz:key-file>"+key+"</kz:key-file>") +
		newStage(t).realm("Basic", "") + b.String()
	return r
}

func (r *snapshotRig) routeOf(service string) int { return slices.Index(r.services, service) }

func (r *snapshotRig) backEndAt(scheme string) string {
	if scheme == "tcp" || scheme == "udp" {
		return scheme + "://" + r.backEnd.String()
	}
	return scheme + "://" + r.backEnd.String() + "/"
}

// subjects generates what a gateway knows besides its loops.
func (g *generator) subjects() (*wire.State, *wire.Background) {
	s, seen := random[wire.State](g.sample), random[wire.Background](g.sample)
	s.Member, s.Doors, s.Listeners, s.Files, s.Realms = nil, nil, nil, nil, nil

	socket, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(g.datagrams))
	if err != nil {
		g.t.Fatal(err)
	}
	defer socket.Close()
	s.Datagrams = []datagrams.KeptSocket{*random[datagrams.KeptSocket](g.sample)}
	s.Datagrams[0].Addr, s.Datagrams[0].Interface, s.Datagrams[0].FD = g.datagrams, "", inherit.Copy(socket)

	steering, target := &s.Steering, "ws://"+g.web.String()+"/echo"
	steering.State, steering.Halted, steering.Off = balance.Up, []string{"halted"}, [][2]string{{g.balancer, target}}
	if steering.Drain != nil {
		steering.State = balance.Draining
		steering.Drain.SetClosedPorts(steering.Drain.ClosedPorts()) // Its two fields must agree.
	}
	steering.Down[0].Service = "http"
	steering.Down[0].Pool.Tested, steering.Down[0].Pool.Stats, steering.Down[0].Pool.Handshakes, steering.Orders = nil, nil, nil, nil
	steering.Down[0].Pool.Places[0].URI, steering.Down[0].Pool.Places[0].Addr = g.backEndAt("http"), g.backEnd
	s.Members.Lives[0].State = balance.Up

	counts := &seen.Counts
	counts.Refusals[0].Route, counts.Refusals[0].ByWhy = g.routeOf("ws"), slices.Repeat(counts.Refusals[0].ByWhy, int(front.NumReasons))
	for _, returns := range counts.Returns {
		returns.Returns, returns.Gaps = slices.Repeat(returns.Returns, int(resume.NumResults)), g.histogram()
		returns.Unresumable = slices.Repeat(returns.Unresumable, int(resume.NumObstacles))
		counts.Returns = map[int]resume.StatsSnapshot{g.routeOf("ws"): returns}
	}
	counts.SentOn = map[string]uint64{g.balancer: g.Uint64N(100) + 1}
	counts.Sent[0].Balancer, counts.Sent[0].URI = g.balancer, target
	counts.Sent[0].Counts = slices.Repeat(counts.Sent[0].Counts, 6) // one for each balance.Via
	for _, list := range counts.Failures {
		list[0].Limit, list[0].Left = 100, min(list[0].Left, 99)
		counts.Failures = map[string][]auth.KeptFailures{"demo": list}
		break
	}

	seen.Operators = random[admin.Kept](g.sample)
	history := record.NewHistory(new(record.KeptHistory))
	history.Add(g.began, random[api.Figures](g.sample))
	seen.Operators.History = history.Keep()
	return s, seen
}
