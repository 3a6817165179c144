package load

import (
	"crypto/tls"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/wire"
)

func joining(o Options) Options {
	o.Extra, o.Next = 8, func(*Result) bool { return false }
	return o
}

func TestNewClientsCountWithTheirEchoAndStay(t *testing.T) {
	var conns, echoed atomic.Int64
	count := func(_ int, b []byte) []byte {
		echoed.Add(1)
		return b
	}
	o := joining(short(Join, listen(t, func(c net.Conn) {
		conns.Add(1)
		liar{count, wire.Accept}.serve(c)
	})))
	g := &generator{o: o, buf: make([]byte, readBuffer), result: &Result{}}
	counted, rounds := int64(o.Extra), 0
	g.o.Next = func(r *Result) bool {
		counted += r.Messages
		var open int
		for _, c := range g.conns {
			if c.open {
				open++
			}
		}
		if r.Messages == 0 || counted != echoed.Load() || counted != conns.Load() || open != o.Extra {
			t.Errorf("round %d: counted %d of %d echoes on %d connections, of which %d stay", rounds, counted, echoed.Load(), conns.Load(), open)
		}
		rounds++
		return rounds < 4
	}
	if err := g.run(); err != nil {
		t.Fatal(err)
	}
}

func TestNewClientsCatchLies(t *testing.T) {
	flip := func(_ int, b []byte) []byte {
		b[2+90] ^= 1
		return b
	}
	for want, serve := range map[string]func(net.Conn){
		"byte 90":     liar{flip, wire.Accept}.serve,
		"tag":         liar{func(_ int, b []byte) []byte { return append(b, b...) }, wire.Accept}.serve,
		"close frame": liar{func(_ int, b []byte) []byte { return append(b, 0x88, 2, 3, 0xE8) }, wire.Accept}.serve,
		"handshake":   liar{honest, func(key string) string { return key }}.serve,
		"lost":        func(c net.Conn) { c.Close() },
	} {
		verify(t, joining(short(Join, listen(t, serve))), want)
	}
	verify(t, short(Join, "127.0.0.1:1"), "want rounds")
}

func TestNewClientsInsistOnResumption(t *testing.T) {
	for want, refuses := range map[string]bool{"": false, "does not resume": true} {
		addr, cert := listenTLS(t, &tls.Config{SessionTicketsDisabled: refuses}, liar{honest, wire.Accept}.serve)
		o := joining(secure(Join, addr, cert))
		o.Resume = true
		verify(t, o, want)
	}
}

func TestLatencyIsPooledOverRounds(t *testing.T) {
	g := &generator{result: &Result{}, pooled: newRecord()}
	for _, wait := range []time.Duration{time.Second, time.Millisecond, time.Millisecond} {
		record := newRecord()
		record.RecordValues(wait.Nanoseconds(), 100)
		g.storeLatency(record)
	}
	g.result.Extend(&Result{})
	if got := g.result.Latency; got.P50 > 1100 || got.P99 < 1e6 {
		t.Errorf("got %+v, want the median of the fast rounds and the p99 of the slow one", got)
	}
}
