package load

import (
	"crypto/tls"
	"io"
	"net"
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
