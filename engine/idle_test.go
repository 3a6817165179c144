//go:build darwin || freebsd || linux

package engine

import (
	"net/netip"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// oversleep lets time pass as in an engine without work: no loop wakes meanwhile.
func oversleep(e *Engine, d time.Duration) { e.ahead.Add(int64(d)) }

func TestClockIsRightAfterALongSleep(t *testing.T) {
	e := start(t, Options{Loops: 1})
	l := e.Loop(0)
	onLoop(t, l, func() { l.Now() })
	oversleep(e, time.Hour)
	onLoop(t, l, func() {
		before := time.Now().Add(time.Hour)
		if now := l.Now(); now.Before(before.Add(-tick)) || now.After(time.Now().Add(time.Hour)) {
			t.Errorf("the clock shows %v, want %v", now, before)
		}
	})
}

// These timers run in real time, and nothing but their own alarm wakes the loop.
func TestTimersFireOnTimeAfterALongSleep(t *testing.T) {
	const d = 300 * time.Millisecond
	for name, arm := range map[string]func(c *Conn, fired func()){
		"After":        func(c *Conn, fired func()) { c.Loop().After(d, fired) },
		"timeout":      func(c *Conn, _ func()) { c.SetTimeout(d) },
		"shortened":    func(c *Conn, _ func()) { c.SetTimeout(time.Hour); c.SetTimeout(d) },
		"extended":     func(c *Conn, _ func()) { c.SetTimeout(time.Millisecond); c.SetTimeout(d) },
		"after a stop": func(c *Conn, fired func()) { c.Loop().After(0, fired).Stop(); c.SetTimeout(d) },
		"send timeout": func(c *Conn, _ func()) { c.Write(make([]byte, 8<<20)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			at, conn := make(chan time.Time, 1), make(chan *Conn, 1)
			fired := func() { at <- time.Now() }
			e := start(t, Options{Loops: 1, Limit: 16 << 20, SendTimeout: d, OnSendTimeout: func(netip.AddrPort) { fired() }})
			l := e.Loop(0)
			dial(t, listen(t, e, func(c *Conn) Handler {
				conn <- c
				l.After(24*time.Hour, func() {}) // the wheel stands still while it has an entry
				return (&funcs{timeout: func(*Conn) { fired() }}).on(c)
			}).Addr())
			c := receive(t, "the conn", conn)
			oversleep(e, time.Hour)
			began := time.Now()
			onLoop(t, l, func() { arm(c, fired) })
			onLoop(t, l, func() {
				if wait := time.Duration(l.alarmDue)*tick - e.elapsed(); wait > d+2*tick && len(at) == 0 {
					t.Errorf("the alarm rings in %v, want at most %v", wait, d+2*tick)
				}
			})
			if took := receive(t, "the timer", at).Sub(began); took < d {
				t.Errorf("it fired after %v, want at least %v", took, d)
			}
		})
	}
}

func TestLoopSleepsUntilItsNextTimer(t *testing.T) {
	e := start(t, Options{Loops: 1})
	l := e.Loop(0)
	var first *Timer
	onLoop(t, l, func() {
		first = l.After(time.Hour, func() {})
		for i := range 2 * wheelSlots { // every slot has entries of later revolutions
			l.After(time.Hour+time.Duration(i)*tick, func() {})
		}
	})
	e.Advance(time.Minute)
	onLoop(t, l, func() {
		if l.alarmDue != first.due {
			t.Errorf("the alarm is set for tick %d, want %d", l.alarmDue, first.due)
		}
	})
}

func TestOverdueTimerIsKeptAsDue(t *testing.T) {
	e := start(t, Options{Loops: 1})
	conn := make(chan *Conn, 1)
	nc := dial(t, listen(t, e, func(c *Conn) Handler { conn <- c; return echoSend.on(c) }).Addr())
	c := receive(t, "the conn", conn)
	roundTrip(t, nc, []byte("x"))
	onLoop(t, e.Loop(0), func() {
		c.SetTimeout(time.Minute)
		oversleep(e, time.Hour)
		if k, _ := c.Keep(); k.Timer != tick {
			t.Errorf("the snapshot has a timer of %v, want %v", k.Timer, tick)
		}
	})
}

func TestLimitIsSignaledWithoutPolling(t *testing.T) {
	for name, reach := range map[string]func(t *testing.T, e *Engine, m *fakeMemory, addr netip.AddrPort){
		"a client":      func(t *testing.T, _ *Engine, _ *fakeMemory, addr netip.AddrPort) { dial(t, addr) },
		"a lower limit": func(_ *testing.T, e *Engine, _ *fakeMemory, _ netip.AddrPort) { e.SetMaxConns(1) },
		"memory":        func(_ *testing.T, _ *Engine, m *fakeMemory, _ netip.AddrPort) { m.other.Store(m.limit) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := &fakeMemory{limit: 100 << 20}
			e := start(t, Options{Loops: 1, MaxConns: 2, readMemory: m.read})
			addr := listen(t, e, echoSend.on).Addr()
			roundTrip(t, dial(t, addr), []byte("x"))
			if !e.HasRoom(0) || len(e.AtLimit()) > 0 {
				t.Fatal("the limit is signaled while there is room")
			}
			reach(t, e, m, addr)
			receive(t, "the signal", e.AtLimit())
			if e.HasRoom(0) || len(e.AtLimit()) == 0 {
				t.Error("there is room, or the signal is not repeated")
			}
		})
	}
}

func TestTightMemoryIsSampledOftenOnlyWithTraffic(t *testing.T) {
	t.Parallel()
	m := &fakeMemory{limit: 100 << 20}
	m.other.Store(70 << 20)
	e := start(t, Options{Loops: 1, readMemory: m.read})
	conn := make(chan *Conn, 1)
	nc := dial(t, listen(t, e, func(c *Conn) Handler { conn <- c; return (&funcs{}).on(c) }).Addr())
	c := receive(t, "the conn", conn)
	isSlow := func() bool { return e.activity.state.Load() == trafficAwaited }
	for name, traffic := range map[string]func(){
		"input":  func() { _, _ = nc.Write([]byte("x")) },
		"output": func() { e.Loop(0).Post(func() { c.Send([]byte("x")) }) },
	} {
		testkit.Eventually(t, "the watcher slows down", func() bool { e.Stats(); return isSlow() })
		testkit.Eventually(t, name+" speeds it up", func() bool { traffic(); return !isSlow() })
	}
}
