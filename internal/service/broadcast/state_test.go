package broadcast

import (
	"io"
	"net"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// replace has the service replaced by one with options o, as the gateway does.
func (r *rig) replace(o Options) {
	old := r.s
	o.State, o.Workers = old.State, old.o.Workers
	if o.BackEnds == nil {
		o.BackEnds = old.o.BackEnds
	}
	r.s = newService(o)
	release := old.Hold()
	r.s.Activate()
	release()
	old.Stop()
	r.s.Start()
}

func TestReloadsDuringAPassLoseAndRepeatNothing(t *testing.T) {
	resumable := Options{Resume: Resume{Bytes: 1 << 20, Skew: time.Millisecond}}
	otherSkew := Options{Resume: Resume{Bytes: 1 << 20, Skew: time.Second}}
	r := newRig(t, 2, Options{})
	back := r.start()
	clients := append(r.openMany(4*session.PerTurn), r.open(1))
	slow := clients[len(clients)/2]
	slow.over = true
	first, n := weak.Make(r.s), 0
	for _, o := range []Options{{}, resumable, resumable, otherSkew, {}, resumable} {
		for range 5 {
			n++
			back.Says(strconv.Itoa(n))
			r.loops[0].Turn()
		}
		old := r.s
		r.replace(o)
		late := &recorder{Stub: sessiontest.NewStub(r.workers[0]), w: r.workers[0]}
		clients = append(clients, &client{late, old.Open(late, &session.Request{})})
		for _, c := range clients {
			if r.s.Adopt(c.recorder, c.recv) != c.recv {
				t.Fatal("a subscriber was not adopted")
			}
		}
	}
	n++
	back.Says(strconv.Itoa(n))
	r.settle()
	slow.over = false
	slow.recv.Drained(slow.recorder)
	for i, c := range clients {
		c.receivedAll(t, 1+5*max(i-4*session.PerTurn, 0), n)
	}
	if r.last(1).Closed || r.s.BackEnds()[0].Summary().Connections != 1 {
		t.Errorf("backend closed: %t; %+v", back.Closed, r.s.BackEnds()[0].Summary())
	}
	if runtime.GC(); first.Value() != nil {
		t.Error("the first service is still in memory")
	}
	runtime.KeepAlive(r)
}

func TestReloadToAnotherBackendKeepsSubscribers(t *testing.T) {
	r := newRig(t, 1, Options{})
	back := r.start()
	c := r.open(0)
	back.Says("1")
	r.replace(Options{BackEnds: []BackEnd{{URI: "tcp://other:1", Addrs: addrs("127.0.0.1:6001")}}})
	r.settle()
	r.last(2).Connect()
	r.last(2).Says("2")
	r.settle()
	c.hears(t, "subscriber", "1 2")
	if !back.Closed {
		t.Error("the connection to the former backend is open")
	}
	unrelated := r.s.o
	unrelated.State = nil
	if New(unrelated).Adopt(c.recorder, c.recv) != nil {
		t.Error("an unrelated service adopted the subscriber")
	}
}

func TestReloadKeepsWaitingDatagrams(t *testing.T) {
	at, from := freeUDP(t)
	r, l := datagrams(t, at)
	c := r.open(0)
	old := r.s
	old.Start()
	heard(t, l, from, at, "hello")
	o := old.o
	o.State = old.State
	r.s = newService(o)
	defer r.s.Stop()
	release := old.Hold()
	r.s.Activate()
	release()
	old.Stop()
	to, _ := net.ResolveUDPAddr("udp", at)
	if _, err := from.WriteTo([]byte("7"), to); err != nil {
		t.Fatal(err)
	}
	r.s.Start()
	for got := c.sequence(); got[len(got)-1] != 7; got = c.sequence() {
		select {
		case fn := <-l.Posted:
			fn()
		case <-time.After(patience):
			t.Fatal("a datagram between the two services was lost")
		}
	}
}

func TestDiscardedServiceLeavesOutagesLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log testkit.Log
		r := newRig(t, 1, Options{Logger: log.Logger()})
		dryRun := r.s.o
		dryRun.Logger = nil
		New(dryRun).Stop()
		r.s.BackEnds()[0].Failed(io.ErrUnexpectedEOF, 0)
		time.Sleep(2 * time.Second)
		if r.s.Stop(); !strings.Contains(log.String(), "back end failed") {
			t.Errorf("the log has %q", log.String())
		}
	})
}
