package h2server

import (
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/reuse"
)

// Options configure the connections of one port. They must not change once in use.
type Options struct {
	// Open returns the handler for a new stream, which then receives the request. A nil result refuses the stream.
	Open func(*Stream) session.Handler
	// MaxHeadBytes is the maximum size of a request head, in bytes.
	MaxHeadBytes int
	// GRPC makes every gRPC call end with a gRPC status; see grpcstatus.go.
	GRPC bool
	// IdleTimeout is how long a connection may stay open without a request.
	IdleTimeout time.Duration
	// SendTimeout is how long a client may keep a stream's window closed while response data is queued; 0 is no limit.
	SendTimeout time.Duration
	// OnSendTimeout, if not nil, is called before a stream is reset for exceeding SendTimeout.
	OnSendTimeout func(client session.Transport)
	// OnPaced is called, at most once a second, while requests wait because their client abandons too many; it may be
	// nil.
	OnPaced func(client session.Transport)
	// OnError is called with the cause when a client violates the protocol or exceeds maxQueued.
	OnError func(client session.Transport, err error)
}

// A Worker serves the HTTP/2 connections of one event loop. It must be used only on that loop, unless a method says
// otherwise.
type Worker struct {
	loop          session.Loop
	reuse         *reuse.Guard
	activeConns   map[*Conn]struct{} // connections that have not been sent GOAWAY
	drainingConns map[*Conn]struct{} // connections that have been sent GOAWAY
	isLeavePosted bool               // Leave has scheduled its next batch of GOAWAY frames
	count         atomic.Int32       // number of open connections
	unfinished    atomic.Int32       // streams whose response is complete but still queued
	silent        atomic.Int32       // connections that have not sent a request yet

	scratch
}

// scratch holds a worker's reusable buffers. Their contents are valid only during one call.
type scratch struct {
	request     http2.Request
	response    http1.Response
	text        []byte
	currentConn *Conn  // the connection whose event is being handled
	frames      []byte // frames that currentConn has batched during this event
	singleFrame []byte // buffer for a frame written outside of its connection's event
	work        int    // work caused by the current read; see workPerTurn
}

// NewWorker returns a Worker for the loop l.
func NewWorker(l session.Loop) *Worker {
	w := &Worker{loop: l, reuse: reuse.Of(l), activeConns: make(map[*Conn]struct{}), drainingConns: make(map[*Conn]struct{})}
	w.reuse.OnPanic(func() { w.scratch = scratch{} })
	w.reuse.AddScratch(&w.request.Text, &w.text, &w.frames, &w.singleFrame)
	return w
}

// Count is the number of connections. It is safe for any goroutine.
func (w *Worker) Count() int { return int(w.count.Load()) }

// Silent returns the number of connections that have not sent a request yet. It is safe for any goroutine.
func (w *Worker) Silent() int { return int(w.silent.Load()) }

// Unfinished returns the number of streams whose response is complete but still queued for the client. It is safe for
// any goroutine.
func (w *Worker) Unfinished() int { return int(w.unfinished.Load()) }

// Leave sends GOAWAY to all connections, [session.PerTurn] of them per loop iteration. Requests in progress still get
// their responses. It returns the number of connections left for later iterations.
func (w *Worker) Leave() int {
	if w.isLeavePosted {
		return len(w.activeConns)
	}
	n := 0
	for c := range w.activeConns {
		if n++; n > session.PerTurn {
			w.isLeavePosted = w.loop.Post(func() {
				w.isLeavePosted = false
				w.Leave()
			})
			break
		}
		c.leave()
	}
	return len(w.activeConns)
}

// Open serves a new connection whose client has chosen HTTP/2. o.Open can get t from [Stream.Under].
func (w *Worker) Open(t session.Transport, o *Options) session.Handler {
	c := &Conn{
		w: w, t: t, options: o, remote: t.RemoteAddr(),
		window: http2.FirstWindow, first: http2.FirstWindow, room: connWindow,
	}
	c.settleLater = c.settlePosted
	w.activeConns[c] = struct{}{}
	w.count.Add(1)
	w.silent.Add(1)
	out := http2.AppendSettings(nil,
		http2.Setting{ID: http2.MaxConcurrentStreams, Value: maxStreams}, http2.Setting{ID: http2.MaxHeaderListSize, Value: uint32(o.MaxHeadBytes)})
	t.Write(http2.AppendWord(out, http2.WindowUpdate, 0, connWindow-http2.FirstWindow))
	c.await(prefaceTimeout)
	return c
}

const (
	maxStreams = 250 // concurrent streams per connection

	prefaceTimeout = 5 * time.Second
)
