package h2server

import (
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/reuse"
)

// Options of the connections of a port. They do not change.
type Options struct {
	// Open makes the handler of a new stream, whose request follows. nil refuses it.
	Open func(*Stream) session.Handler
	// Head bounds the head of a request, in bytes.
	Head int
	// GRPC makes every gRPC call end with a gRPC status; see grpcstatus.go.
	GRPC bool
	// Idle bounds the time without a request.
	Idle time.Duration
	// SendTimeout is how long a client may keep the window of a stream shut while a response waits; 0 is no limit.
	SendTimeout time.Duration
	// OnSendTimeout is called before such a stream is reset; it may be nil.
	OnSendTimeout func(client session.Transport)
	// OnPaced is called, at most once a second, while requests wait because their client abandons too many; it may be nil.
	OnPaced func(client session.Transport)
	// Broken is told of a client that breaks the protocol or exceeds maxQueued, and why.
	Broken func(client session.Transport, err error)
}

// A Worker serves the connections of one loop, to which it belongs.
type Worker struct {
	loop       session.Loop
	reuse      *reuse.Guard
	staying    map[*Conn]struct{} // the connections that have had no GOAWAY
	leaving    map[*Conn]struct{} // and the others
	asking     bool               // Leave goes on in a later turn
	count      atomic.Int32       // of all connections
	unfinished atomic.Int32       // see Unfinished
	silent     atomic.Int32       // see Silent

	scratch
}

// scratch is the memory of a worker that is borrowed for the length of one call.
type scratch struct {
	request  http2.Request
	response http1.Response
	text     []byte
	busy     *Conn  // whose event is being handled
	frames   []byte // that it has gathered
	alone    []byte // one that belongs to no event
	work     int    // that the current read has caused; see workPerTurn
}

// NewWorker makes the worker of l.
func NewWorker(l session.Loop) *Worker {
	w := &Worker{loop: l, reuse: reuse.Of(l), staying: make(map[*Conn]struct{}), leaving: make(map[*Conn]struct{})}
	w.reuse.OnPanic(func() { w.scratch = scratch{} })
	w.reuse.AddScratch(&w.request.Text, &w.text, &w.frames, &w.alone)
	return w
}

// Count is the number of connections. It is safe for any goroutine.
func (w *Worker) Count() int { return int(w.count.Load()) }

// Silent is the number of connections that have not brought a request yet. It is safe for any
// goroutine.
func (w *Worker) Silent() int { return int(w.silent.Load()) }

// Unfinished is the number of streams whose response is complete, and waits for the client to take it. It is safe for any
// goroutine.
func (w *Worker) Unfinished() int { return int(w.unfinished.Load()) }

// Leave asks all clients to go on with new connections, [session.PerTurn] of them in each turn of the loop. Requests under
// way are answered. It returns how many are left for later turns.
func (w *Worker) Leave() int {
	if w.asking {
		return len(w.staying)
	}
	n := 0
	for c := range w.staying {
		if n++; n > session.PerTurn {
			w.asking = w.loop.Post(func() {
				w.asking = false
				w.Leave()
			})
			break
		}
		c.leave()
	}
	return len(w.staying)
}

// Open serves a new connection whose client has chosen HTTP/2. o.Open finds t by [Stream.Under].
func (w *Worker) Open(t session.Transport, o *Options) session.Handler {
	c := &Conn{
		w: w, t: t, options: o, remote: t.RemoteAddr(),
		window: http2.FirstWindow, first: http2.FirstWindow, room: connWindow,
	}
	c.settleLater = c.settlePosted
	w.staying[c] = struct{}{}
	w.count.Add(1)
	w.silent.Add(1)
	out := http2.AppendSettings(nil,
		http2.Setting{ID: http2.MaxConcurrentStreams, Value: maxStreams}, http2.Setting{ID: http2.MaxHeaderListSize, Value: uint32(o.Head)})
	t.Write(http2.AppendWord(out, http2.WindowUpdate, 0, connWindow-http2.FirstWindow))
	c.await(prefaceTimeout)
	return c
}

const (
	maxStreams = 250 // at once

	prefaceTimeout = 5 * time.Second
)
