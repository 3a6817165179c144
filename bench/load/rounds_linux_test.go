package load

import (
	"crypto/tls"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/wire"
)

func TestRoundsKeepConnectionsAndCountEveryMessage(t *testing.T) {
	for _, rate := range []int{0, 2000} {
		var conns, echoed atomic.Int64
		count := func(_ int, b []byte) []byte { echoed.Add(1); return b }
		o := short(Echo, listen(t, func(c net.Conn) { conns.Add(1); liar{count, wire.Accept}.serve(c) }))
		o.Rate = rate
		var rounds int
		var counted int64
		o.Next = func(r *Result) bool {
			counted += r.Messages
			if counted != echoed.Load() || (r.Latency != nil) != (rate > 0) {
				t.Errorf("rate %d, round %d: counted %d of %d messages, latency %v", rate, rounds, counted, echoed.Load(), r.Latency)
			}
			rounds++
			return rounds < 3
		}
		verify(t, o, "")
		if rounds != 3 || counted == 0 || conns.Load() != int64(o.Conns) {
			t.Errorf("rate %d: %d rounds, %d messages, %d connections", rate, rounds, counted, conns.Load())
		}
	}
}

func TestRoundsOfHandshakesReportTheKeyExchange(t *testing.T) {
	for want, groups := range map[string][]tls.CurveID{"X25519MLKEM768": nil, "X25519": {tls.X25519}} {
		addr, cert := listenTLS(t, &tls.Config{CurvePreferences: groups}, liar{honest, wire.Accept}.serve)
		o := secure(Handshake, addr, cert)
		rounds := 0
		o.Hybrid, o.Next = true, func(*Result) bool { rounds++; return rounds < 2 }
		if r := verify(t, o, ""); r.KeyExchange != want || r.Messages < int64(o.Conns) {
			t.Errorf("got %d handshakes with %q, want %q", r.Messages, r.KeyExchange, want)
		}
	}
}

func TestFloodComesAgainInEveryRound(t *testing.T) {
	addr, cert := listenTLS(t, &tls.Config{}, liar{honest, wire.Accept}.serve)
	o := secure(Echo, addr, cert)
	o.Rate, o.Flood, o.Touch = 500, 60, true
	g := &generator{o: o, buf: make([]byte, readBuffer), result: &Result{}}
	var dialled []int
	g.o.Next = func(*Result) bool { dialled = append(dialled, g.dialled); return len(dialled) < 3 }
	if err := g.run(); err != nil || dialled[2] <= dialled[1] || len(g.conns) != o.Conns || g.result.Latency.P99 == 0 {
		t.Errorf("%v; dialled %v, kept %d connections, latency %v", err, dialled, len(g.conns), g.result.Latency)
	}
}

func TestScheduleIsIrregularAndDiffersForEveryServer(t *testing.T) {
	a, b := newSchedule(7, 200, time.Second-time.Microsecond), newSchedule(7, 200, time.Second-time.Millisecond)
	if len(a.offsets) != 200 || len(b.offsets) != 200 || slices.Equal(a.offsets, b.offsets) || a.offsets[199] >= time.Second || a.offsets[1]-a.offsets[0] == a.offsets[2]-a.offsets[1] {
		t.Errorf("got %v and %v", a.offsets, b.offsets)
	}
}

func TestSplitMessagesArriveInTwoReads(t *testing.T) {
	var reads, atBoundary atomic.Int64
	o := short(Echo, listen(t, func(c net.Conn) {
		liar{honest, wire.Accept}.serve(&frameWatcher{Conn: c, reads: &reads, atBoundary: &atBoundary})
	}))
	o.Depth, o.Split, o.Count, o.Duration = 1, true, 500, time.Hour
	verify(t, o, "")
	if reads.Load() < 500 || atBoundary.Load() > 0 {
		t.Errorf("%d of %d reads ended with a frame", atBoundary.Load(), reads.Load())
	}
}

// A frameWatcher counts the reads of 125-byte messages, and those that end where a frame ends.
type frameWatcher struct {
	net.Conn
	reads, atBoundary *atomic.Int64
	upgraded          bool
	total             int
}

func (w *frameWatcher) Read(p []byte) (int, error) {
	n, err := w.Conn.Read(p)
	if w.upgraded && n > 0 {
		w.reads.Add(1)
		if w.total += n; w.total%(2+4+125) == 0 {
			w.atBoundary.Add(1)
		}
	}
	w.upgraded = true
	return n, err
}

func TestOverloadCountsOnlyClientsThatGetIn(t *testing.T) {
	var left atomic.Int64
	silent := func(c net.Conn) {
		defer c.Close()
		_, _ = io.Copy(io.Discard, c)
		left.Add(1)
	}
	o := short(Overload, listen(t, silent))
	o.Rate, o.Patience, o.Duration = 200, 20*time.Millisecond, time.Second
	r := verify(t, o, "")
	if r.Messages != 0 || r.Arrived <= int64(o.waiting()) || left.Load() == 0 {
		t.Errorf("silent server: %d arrived, %d got in, %d left", r.Arrived, r.Messages, left.Load())
	}
	o.URL, o.Patience = "ws://"+listen(t, liar{honest, wire.Accept}.serve)+"/echo", time.Second
	if r := verify(t, o, ""); r.Messages == 0 {
		t.Errorf("honest server: none of %d got in", r.Arrived)
	}
	o.Rate = 0
	verify(t, o, "clients waiting at once")
}
