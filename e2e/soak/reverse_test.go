//go:build linux

package soak

import (
	"fmt"
	"io"
	"net"
	"runtime/debug"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// drillReverse has clients reach services behind a firewall. What has a counterpart is measured beside a plain proxy, in
// turns, so that whatever else the machine does meets both.
func drillReverse(t *testing.T, r *report) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // the clients share the CPUs with the gateways
	r.part(t, "storm", r.reverseStorm)
	r.part(t, "first echo", r.reverseFirstEcho)
	r.part(t, "silent death", r.reverseSilence)
	r.part(t, "reload", r.reverseReloads)
	r.part(t, "kill", r.reverseKills)
	r.part(t, "bulk", r.reverseBulk)
}

// steadily is 50 new clients a second, whatever has become of those before them.
var steadily = perimeter.Rush{Pace: 20 * time.Millisecond, Most: 1000}

func milliseconds(d time.Duration) string { return fmt.Sprintf("%.1f ms", d.Seconds()*1000) }

// reverseStorm kills one of three outer members under 15,000 ordinary clients.
func (r *report) reverseStorm(t *testing.T) {
	var all storms
	var took [2]harness.Spread // through a plain proxy, and through tunnels
	var ratios []float64
	sockets := 0
	for i := range rounds(5) {
		for way, name := range []string{"plain", "reverse"} {
			r.part(t, name, func(t *testing.T) {
				w, more := stormThrough(t, way == 1)
				r.say("storm %d, %s: %v", i+1, name, w)
				took[way] = append(took[way], w.Back.At(1))
				if way == 1 {
					all, sockets = append(all, w), max(sockets, more)
				}
			})
		}
		if len(took[0]) <= i || len(took[1]) <= i {
			t.FailNow()
		}
		ratios = append(ratios, took[1][i].Seconds()/took[0][i].Seconds())
	}
	r.goal(fmt.Sprintf("%d clients of a killed outer member are back, against a plain proxy", all[0].Orphans), median(ratios) <= 2, fmt.Sprintf("%.2f x", median(ratios)), "2.00 x")
	r.fact("the two, medians of the rounds", harness.Seconds(took[1].At(0.5))+" and "+harness.Seconds(took[0].At(0.5)))
	r.none(all)
	r.goal(fmt.Sprintf("sockets inside for %d idle clients", size(15000)), sockets == 0, harness.Itoa(sockets), "0")
}

// stormThrough has two gateways with an echo behind the outer ones, which connect to them or are connected by them.
// sockets is how many these two have more for all clients.
func stormThrough(t *testing.T, tunnels bool) (w harness.Storm, sockets int) {
	d := perimeter.DMZOf(harness.NewRig(t, 3), 2)
	if tunnels {
		d.UpCluster(perimeter.FleetBalancer + perimeter.ByKzReverse("ws://{ip}:{meet}/tunnel").Outward("ws://{ip}:{port}/echo", perimeter.OfficeChat, perimeter.BalanceOfFleet))
		for _, m := range d.Inner {
			d.Up(m, perimeter.ByKzReverse("ws://"+d.MeetAddr(d.Members[0])+"/tunnel").Inward(perimeter.OfficeChat, ""))
		}
	} else {
		connects := ""
		for _, m := range d.Inner {
			connects += harness.Elements("connect", d.Up(m, harness.Svc("echo", "echo", "ws", "/echo", "", "")).URI())
		}
		d.UpCluster(perimeter.FleetBalancer + harness.Svc("proxy", "proxy", "ws", "/echo", connects+perimeter.BalanceOfFleet, harness.Props("kz:connect.policy", "round-robin")))
	}
	d.Formed(d.Members...)
	time.Sleep(harness.Settled)
	before := d.FilesInside()
	s := d.NewSwarm(load.SwarmOptions{Clients: size(15000), Ordinary: true, Cookies: true})
	defer s.Close()
	sockets = max(d.FilesInside()-before, 0)
	victim := d.Members[1]
	return s.Lose(victim, func() { victim.Signal(syscall.SIGKILL) }), sockets
}

// roundTrip is that of the line between the outer gateway and the office.
const roundTrip = 20 * time.Millisecond

// TwoWays lead from one outer gateway over a line to the same back ends: a plain proxy, and tunnels.
type twoWays struct {
	*perimeter.DMZ
	chats [2]string // URIs
	bulks [2]string // addresses
}

// newTwoWays has a back end for WebSockets, and one that sends without end.
func newTwoWays(t *testing.T, delay time.Duration) *twoWays {
	d := perimeter.NewDMZ(t, 1, 1)
	outer, inner := d.Members[0], d.Inner[0]
	over := func(to string) string {
		return d.Middlebox(perimeter.MiddleboxSpec{To: []string{to}, Delay: delay / 2}).Addr
	}
	chat := d.Offices[inner].Chat.Addr
	bulk := harness.NewServer(t, inner.IP, func(c net.Conn) {
		for piece := make([]byte, 64<<10); ; {
			if _, err := c.Write(piece); err != nil {
				return
			}
		}
	}).Addr
	plainBulk := fmt.Sprintf("%s:%d", outer.IP, harness.FreePort())
	by := perimeter.ByKzReverse("ws://" + over(d.MeetAddr(outer)) + "/tunnel")
	// With one loop the stream and the small messages share a tunnel for certain.
	d.Up(outer, perimeter.LoopsOf(1)+by.With("tcp.bind", "{ip}:{meet}").ShopFront()+harness.ProxyTo("/plain", "ws://"+over(chat)+"/")+
		harness.Elements("service", harness.Elements("name", "bulk", "accept", "tcp://"+plainBulk, "connect", "tcp://"+over(bulk), "type", "proxy")))
	d.Up(inner, by.Inward(perimeter.OfficeChat, "ws://"+chat+"/")+by.Inward(perimeter.OfficeLedger, "tcp://"+bulk))
	d.AllJoined()
	return &twoWays{d, [2]string{"ws://" + outer.Addr() + "/plain", outer.URI()}, [2]string{plainBulk, d.RawAddr(outer)}}
}

// enter has a client come by one of the ways.
func (w *twoWays) enter(way int) *perimeter.Caller {
	w.T.Helper()
	c, err := w.Call(w.Members[0].Addr(), w.chats[way])
	if err != nil {
		w.T.Fatal(err)
	}
	return c
}

// reverseFirstEcho measures from the connect of a client to the answer to its first message.
func (r *report) reverseFirstEcho(t *testing.T) {
	w := newTwoWays(t, roundTrip)
	var took [2]harness.Spread
	for range rounds(100) {
		for way := range took {
			began := time.Now()
			c := w.enter(way)
			took[way] = append(took[way], time.Since(began))
			c.Close()
		}
	}
	ratio := took[1].At(0.5).Seconds() / took[0].At(0.5).Seconds()
	r.goal("first echo at 20 ms round trip, against a plain proxy", ratio <= 1.2, fmt.Sprintf("%.2f x", ratio), "1.20 x")
	r.fact("the two, medians", milliseconds(took[1].At(0.5))+" and "+milliseconds(took[0].At(0.5)))
}

// reverseBulk has one client take a stream as fast as it comes, while another one has small messages echoed.
func (r *report) reverseBulk(t *testing.T) {
	for _, delay := range []time.Duration{roundTrip, 0} {
		r.part(t, delay.String(), func(t *testing.T) {
			w := newTwoWays(t, delay)
			var rates [2][]float64
			var small [2]harness.Spread
			for range rounds(5) {
				for way := range rates {
					rate, echoes := w.bulk(way)
					rates[way], small[way] = append(rates[way], rate), append(small[way], echoes...)
				}
			}
			at := fmt.Sprintf(" at %d ms round trip", delay.Milliseconds())
			r.fact("one TCP stream"+at+", and through a plain proxy", fmt.Sprintf("%.0f and %.0f MB/s", median(rates[1]), median(rates[0])))
			r.fact("a small message beside it, median", milliseconds(small[1].At(0.5))+" and "+milliseconds(small[0].At(0.5)))
			r.fact("the same, 99th percentile", milliseconds(small[1].At(0.99))+" and "+milliseconds(small[0].At(0.99)))
		})
	}
}

// A byteCount counts what is written to it.
type byteCount struct{ atomic.Int64 }

func (n *byteCount) Write(p []byte) (int, error) {
	n.Add(int64(len(p)))
	return len(p), nil
}

// bulk measures for two seconds, after one in which windows grow. The rate is in MB a second.
func (w *twoWays) bulk(way int) (rate float64, echoes harness.Spread) {
	w.T.Helper()
	c := w.enter(way)
	defer c.Close()
	stream, err := harness.Plain(w.bulks[way])
	if err != nil {
		w.T.Fatal(err)
	}
	defer stream.Close()
	var got byteCount
	go io.Copy(&got, stream)
	time.Sleep(time.Second)
	began, before := time.Now(), got.Load()
	for time.Since(began) < 2*time.Second {
		asked := time.Now()
		if err := c.Echo("a small message"); err != nil {
			w.T.Fatal(err)
		}
		echoes = append(echoes, time.Since(asked))
		time.Sleep(5 * time.Millisecond)
	}
	return float64(got.Load()-before) / 1e6 / time.Since(began).Seconds(), echoes
}

// A counted is a pair of gateways with a middlebox between them, under clients that ask numbered questions.
type counted struct {
	*perimeter.DMZ
	box    *perimeter.Middlebox
	backs  *backend.Counters
	askers *backend.Askers
}

func newCounted(t *testing.T, clients int, pace time.Duration) *counted {
	const name = "ws://office.invalid/count"
	d := perimeter.NewDMZ(t, 1, 1)
	outer := d.Members[0]
	c := &counted{DMZ: d, box: d.Middlebox(perimeter.MiddleboxSpec{To: []string{d.MeetAddr(outer)}}), backs: backend.NewCounters(d.Rig, 1)}
	store, authority := harness.MakeCertificate(t, d.Network+".250")
	by := perimeter.ByKzReverse("wss://"+c.box.Addr+"/tunnel").With("kz:reverse.key", harness.ClusterKey(t))
	outside := by.With("tcp.bind", "{ip}:{meet}")
	d.Up(outer, outside.ShopFront()+outside.Outward("ws://{ip}:{port}/count", name, "")+d.PemStores(store))
	d.UpInner(by, by.Inward(name, "ws://"+c.backs.Addrs[0]+"/")+d.PemStores("", authority))
	d.AllJoined()
	c.askers = backend.NewAskers(t, outer.Addr(), clients, pace)
	return c
}

// undisturbed has something happen some times, and reports what became of connections and messages. It answers the
// longest silence of a client that was there, and the longest wait of a new one.
func (r *report) undisturbed(c *counted, what string, times int, happen func(i int)) (silence, wait time.Duration) {
	c.T.Helper()
	var sum backend.Noticed
	p := c.Passers(c.Members[0], steadily)
	for i := range times {
		happen(i)
		c.askers.Answered()
		n := c.askers.Look()
		r.say("%s, %d: %v", what, i+1, n)
		sum.Add(n)
		time.Sleep(time.Second + time.Duration(i)*37*time.Millisecond) // not in step with the beats of the tunnels
	}
	wait = p.End()
	c.askers.Settle()
	sum.Add(c.askers.Look())
	got := c.backs.Taken(c.askers)
	r.goal(fmt.Sprintf("%d %s: of %d clients, closed", times, what, len(c.askers.List)), sum.Closed == 0, harness.Itoa(sum.Closed), "0")
	r.goal(fmt.Sprintf("of %d messages, lost, doubled, out of order", c.askers.Questions()), got == backend.Faults{} && sum.Missing+sum.Doubled == 0,
		fmt.Sprintf("%d, %d, %d", max(got.Lost, sum.Missing), max(got.Doubled, sum.Doubled), got.Disordered), "0, 0, 0")
	r.goal(fmt.Sprintf("of %d new clients, refused", p.Came), len(p.Failed) == 0, harness.Itoa(len(p.Failed)), "0")
	return sum.Silence, wait
}

func (r *report) reverseSilence(t *testing.T) {
	c := newCounted(t, size(1000), 200*time.Millisecond)
	silence, wait := r.undisturbed(c, "silent deaths", rounds(10), func(int) { c.box.Forget() })
	r.goal("longest silence of a client", silence <= time.Second, harness.Seconds(silence), "1 s")
	r.goal("longest wait of a new one", wait <= time.Second, harness.Seconds(wait), "1 s")
}

func (r *report) reverseReloads(t *testing.T) {
	c := newCounted(t, size(5000), askPace)
	silence, _ := r.undisturbed(c, "reloads of the two ends in turn", 2*rounds(10), func(i int) { c.Gateways()[i%2].Reload() })
	r.fact("longest silence of a client", harness.Seconds(silence))
}

// reverseKills kills each of two outer and two inner gateways in turn, while 50 new clients a second come to the balancer.
func (r *report) reverseKills(t *testing.T) {
	var longest [2]time.Duration // when an outer one is killed, and an inner one
	for round := range rounds(3) {
		r.part(t, harness.Itoa(round+1), func(t *testing.T) {
			d := perimeter.NewDMZ(t, 2, 2)
			d.Roaming()
			for i, victim := range d.Gateways() {
				p := perimeter.NewPassersBy(t, steadily, d.CallBalancer)
				p.More(25)
				victim.Kill()
				p.More(200)
				wait := p.End()
				r.say("%s killed: the slowest new client was served after %s; %s", victim.Name, harness.Seconds(wait), p.Failures())
				longest[i/2] = max(longest[i/2], wait)
				d.UpAgain(victim)
				d.AllJoined()
				d.HandsOut(d.Members...)
			}
		})
	}
	for i, side := range []string{"outer", "inner"} {
		r.goal("kill -9 of an "+side+" gateway: longest wait of a new client", longest[i] <= 2*time.Second, harness.Seconds(longest[i]), "2 s")
	}
}
