package h2server

import (
	"context"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/recovery"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// All calls share one connection, as those of a gRPC client or of a load balancer do.
//
//ci:sequential
func TestRecoveryOfAConnection(t *testing.T) {
	testkit.Slow(t)
	const ms = time.Millisecond
	for name, s := range map[string]recovery.Scenario{
		"400 calls a second": {Capacity: 572, Timeout: 500 * ms, ServiceTime: 200 * ms, Only: recovery.Freeze},
		"short deadline":     {Capacity: 1200, Timeout: 60 * ms, ServiceTime: 40 * ms, Only: recovery.Freeze},
		"stream limit":       {Capacity: maxStreams * 2, Timeout: 700 * ms, ServiceTime: 500 * ms},
	} {
		t.Run(name, func(t *testing.T) { recovery.Run(t, s, connectCaller) })
	}
}

// A caller is an HTTP/2 client with one connection. A call fails at once if all streams are in use.
type caller struct {
	session.Ignore
	loop  *recovery.Loop
	t     session.Transport
	next  uint32
	calls map[uint32]chan<- bool
}

func connectCaller(t *testing.T, server *recovery.Server) recovery.Attempt {
	loop := recovery.NewLoop(t)
	c := &caller{loop: loop, next: 1, calls: make(map[uint32]chan<- bool)}
	options := &Options{MaxHeadBytes: 16 << 10, IdleTimeout: time.Minute, SendTimeout: time.Minute, Open: func(s *Stream) session.Handler {
		loop.AfterExactly(server.Submit(), func() {
			s.Write([]byte("HTTP/1.1 204 No Content\r\n\r\n"))
			s.Close()
		})
		return session.Ignore{}
	}}
	options.OnError = func(_ session.Transport, err error) { t.Errorf("connection error: %v", err) }
	loop.Post(func() {
		loop.Connect(c.open, func(t session.Transport) session.Handler { return NewWorker(loop).Open(t, options) })
	})
	return c.call
}

func (c *caller) open(t session.Transport) session.Handler {
	c.t = t
	t.Write(http2.AppendSettings([]byte(http2.Preface)))
	return c
}

func (c *caller) call(ctx context.Context) bool {
	var id uint32
	result := make(chan bool, 1)
	c.loop.Post(func() {
		if len(c.calls) == maxStreams {
			result <- false
			return
		}
		id, c.next = c.next, c.next+2
		c.calls[id] = result
		out, start := http2.BeginBlock(nil, new(bool))
		out, _, _ = http2.AppendRequest(out, []byte("GET / HTTP/1.1\r\nHost: a\r\n\r\n"), true)
		c.t.Write(http2.FinishBlock(out, start, id, true))
	})
	defer c.loop.Post(func() {
		if c.calls[id] != nil {
			delete(c.calls, id)
			c.t.Write(http2.AppendWord(nil, http2.ResetStream, id, uint32(http2.Cancel)))
		}
	})
	return recovery.Await(ctx, result)
}

// Data relies on the server writing whole frames.
func (c *caller) Data(p []byte) {
	for len(p) > 0 {
		h := http2.ParseHeader(p)
		p = p[http2.HeaderLen+int(h.Length):]
		if result := c.calls[h.Stream]; result != nil {
			delete(c.calls, h.Stream)
			result <- h.Type == http2.Headers
		}
	}
}
