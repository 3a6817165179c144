//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// An echoed message allocates nothing, by Send, by Write, with the inactivity
// timer set anew, and with several writes to a conn.
func TestEchoAllocatesNothing(t *testing.T) {
	if testing.CoverMode() != "" {
		t.Skip("coverage allocates")
	}
	for name, h := range map[string]*funcs{
		"Send":  echoSend,
		"Write": echoWrite,
		"timer": {data: func(c *Conn, p []byte) { c.SetTimeout(time.Minute); c.Send(p) }},
		"parts": {data: func(c *Conn, p []byte) { c.Write(p[:10]); c.Write(p[10:20]); c.Send(p[20:]) }},
		"pause": {data: func(c *Conn, p []byte) { c.Pause(); c.Send(p); c.Resume() }},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "pause" && resumeAllocates {
				t.Skip("with kqueue, Resume posts a read")
			}
			e := start(t, Options{Loops: 1})
			nc := dial(t, listen(t, e, h.on).Addr())
			_ = nc.SetDeadline(time.Time{})
			msg, got := pattern(125), make([]byte, 125)
			once := func() {
				if _, err := nc.Write(msg); err != nil {
					t.Fatal(err)
				}
				if _, err := io.ReadFull(nc, got); err != nil {
					t.Fatal(err)
				}
			}
			for range 100 {
				once()
			}
			if n := testkit.AllocsPerRun(300, once); n > 0 {
				t.Errorf("%v allocations per echo, want 0", n)
			}
		})
	}
}

// So does one over TLS. The client uses our records, because crypto/tls allocates.
func TestTLSEchoAllocatesNothing(t *testing.T) {
	if testing.CoverMode() != "" {
		t.Skip("coverage allocates")
	}
	for _, size := range []int{125, 16 << 10} {
		for name, answer := range map[string]func(*TLS, []byte){"Send": (*TLS).Send, "Write": (*TLS).Write} {
			t.Run(fmt.Sprintf("%s %d", name, size), func(t *testing.T) {
				e := start(t, Options{Loops: 1})
				nc, r := shakeWith(t, e, func(c *TLS) Handler { return &tlsFuncs{c: c, data: answer} })
				_ = nc.SetDeadline(time.Time{})
				var k keys
				msg, wire, got := pattern(size), []byte(nil), make([]byte, size+recordHead+1+sealTag)
				once := func() {
					wire = r.seal(&k.tx, wire[:0], msg)
					if _, err := nc.Write(wire); err != nil {
						t.Fatal(err)
					}
					if _, err := io.ReadFull(nc, got); err != nil {
						t.Fatal(err)
					}
					if plain, _, err := r.open(&k.rx, got); err != nil || len(plain) != size {
						t.Fatal(len(plain), err)
					}
				}
				for range 100 {
					once()
				}
				if n := testkit.AllocsPerRun(300, once); n > 0 {
					t.Errorf("%v allocations per echo, want 0", n)
				}
			})
		}
	}
}

// shakeWith connects to a new listener of e and returns the client's socket and records.
func shakeWith(t testing.TB, e *Engine, next func(*TLS) Handler) (*net.TCPConn, records) {
	t.Helper()
	cert, pool := selfSignedOnce()
	h := NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{})
	var secrets trafficSecrets
	nc := dial(t, listen(t, e, h.Open(next)).Addr())
	wire := &tape{Conn: nc}
	client := tls.Client(wire, &tls.Config{RootCAs: pool, ServerName: "localhost", KeyLogWriter: &secrets})
	if err := client.Handshake(); err != nil {
		t.Fatal(err)
	}
	return nc, newRecords(client.ConnectionState().CipherSuite, &secrets, true, wire.sent)
}

// outbound against a plain slice.
func TestOutbound(t *testing.T) {
	l := &Loop{engine: new(Engine)}
	o := new(outbound)
	var model []byte
	next := byte(0)
	for step := range 2000 {
		n := (step * 7919) % (3 * chunkMax)
		if step%3 == 0 {
			p := make([]byte, n)
			for i := range p {
				p[i] = next
				next++
			}
			if step%2 == 0 {
				o.add(l, p)
			} else if n > 0 {
				o.lend(p)
			}
			model = append(model, p...)
		} else {
			n = min(n, len(model))
			o.consume(l, n)
			model = model[n:]
		}
		if o.n != len(model) {
			t.Fatalf("step %d: %d bytes, want %d", step, o.n, len(model))
		}
		i, lent := 0, 0
		for k := range o.chunks {
			b := o.chunks[k].bytes()
			if k == 0 {
				b = o.head()
			}
			if len(b) == 0 {
				t.Fatalf("step %d: empty chunk %d kept", step, k)
			}
			if b[0] != model[i] || b[len(b)-1] != model[i+len(b)-1] {
				t.Fatalf("step %d: wrong bytes in chunk %d", step, k)
			}
			i += len(b)
			if o.chunks[k].pooled == nil {
				lent += len(b)
			}
		}
		if i != len(model) || lent != o.lent {
			t.Fatalf("step %d: chunks hold %d bytes, want %d; %d of them lent, want %d", step, i, len(model), o.lent, lent)
		}
		if len(l.chunks) > spareChunks {
			t.Fatalf("%d spare chunks kept", len(l.chunks))
		}
	}
}

// What stays queued costs about what is counted, and oversized chunks are dropped.
func TestQueuedMemory(t *testing.T) {
	l := &Loop{engine: new(Engine)}
	big := buffers.Get(maxSpareChunk)
	o := &outbound{chunks: []chunk{{pooled: big}}}
	o.add(l, []byte("a few bytes"))
	o.fit(l)
	if c := cap(o.chunks[0].pooled.B); c > 64 || string(o.head()) != "a few bytes" || len(l.chunks) != 1 {
		t.Errorf("capacity %d, head %q, %d spare", c, o.head(), len(l.chunks))
	}
	l.giveChunk(buffers.Get(maxSpareChunk + 1))
	if len(l.chunks) != 1 {
		t.Error("an oversized chunk was kept")
	}
}
