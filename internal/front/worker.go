package front

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/emulation"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/reuse"
)

// Options of a gateway that concern every connection. Shared by all workers; what is
// exported is immutable.
type Options struct {
	// Server is the Server header of answers; empty leaves it out.
	Server string
	// Responses applies where no route has its own; nil changes nothing.
	Responses *OwnResponses
	// Head bounds request heads.
	Head http1.Limits
	// RequestIDHeader is the header in which each request gets an ID; empty for none.
	RequestIDHeader string
	// Heartbeats offers heartbeats on the WebSockets that a site passes through. See [Signals].
	Heartbeats bool
	// HeadTimeout bounds the time from a request's first byte to its last.
	HeadTimeout time.Duration
	// IdleTimeout bounds the wait for a request's first byte, at a port that sets no timeout.
	IdleTimeout time.Duration
	// DetachTimeout bounds the life of an emulated WebSocket without a downstream.
	DetachTimeout time.Duration
	// Full reports that there is no room for another conversation. It is called
	// on every loop; nil means that there always is.
	Full func() bool
	// Trusts reports false for a client whose certificate does not verify any more. It is called on every loop; nil trusts
	// all.
	Trusts func(Client) bool
	// Current returns a route, or the one that has replaced it if it is retired, or nil. It is called on every loop.
	Current func(*session.Route) *Route
	// Resumable is the same for all generations; it may be nil if no route is resumable.
	Resumable *resume.Registry
	// Pending is the same for all generations too.
	Pending *PendingHandshakes
	// Owners is nil without a cluster.
	Owners Owners

	// Holding reports whether [Worker.Hold] applies to the requests of a connection. It is
	// called on every loop; nil means that it applies to none.
	Holding func(t session.Transport) bool
	// ResetOnExit sets whether the kernel resets the connection, instead of closing it in order, when the process ends.
	// nil does nothing.
	ResetOnExit func(t session.Transport, reset bool)
	// Refused is told of every client that is turned away, on its loop; nil for
	// nobody.
	Refused func(*Refusal)
	// Served is told of every answered request, on its loop; nil for nobody. It keeps
	// nothing.
	Served func(*Served)
	// Arrived is told of every client that comes to a service's own address, whether it gets in or
	// not, on its loop; nil for nobody. isRelayed says that it has come through another member.
	Arrived func(c Client, isRelayed bool)
	// Logger receives the few log lines of workers; nil is slog.Default().
	Logger *slog.Logger

	strays *emulation.Strays
}

func (o *Options) fill() {
	if o.strays == nil {
		o.strays = new(emulation.Strays)
	}
	if o.Resumable == nil {
		o.Resumable = new(resume.Registry)
	}
	if o.Pending == nil {
		o.Pending = new(PendingHandshakes)
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
}

// A Worker serves the requests of one loop. Beside what its conversations share, it
// has scratch memory that is borrowed for the length of one call. It belongs to its
// loop.
type Worker struct {
	*session.Worker
	Emulation *emulation.Table // has the sessions that outlive their HTTP connections
	// MoveTo continues a connection on the loop of that index: a worker
	// there opens it at p, and a copy of prefix is the first it reads. nil:
	// there is no other loop.
	MoveTo func(t session.Transport, p *Port, loop int, prefix []byte)

	options *Options
	dry     DryRun // nil for a worker that serves

	name []byte // Options.Server
	scratch
	stream streamScratch

	exchanges   reuse.List[exchange]
	visits      reuse.List[visit]
	records     reuse.List[Served] // for the access log
	uploads     reuse.List[upload]
	subrequests reuse.List[subrequest]

	compressor compressor
	chunkSize  [20]byte // the line in front of a chunk, which would escape from the stack

	date     [dateLen]byte
	dateUnix int64

	resumable *resume.Table
	phases    map[*Route]*phase // of inner handshakes

	redirects    redirectRate
	silent       atomic.Int32 // see Silent
	holding      atomic.Bool  // see Hold
	noHeartbeats atomic.Bool  // see RetireHeartbeats
}

// scratch is the memory of a worker that is borrowed for the length of one call.
type scratch struct {
	req     http1.Request
	query   Query
	answer  Answer
	cors    []http1.Field
	upgrade session.Upgrade
	agreed  session.HandshakeResponse // of nobody, where no back end is asked

	serving           *buffers.Buffer // see exchange.serveHeld
	request           request
	target, continued target // of request; see [exchange.continueSession] for the second
	envelope          httpxe.Envelope
	res               response
	url               []byte
	text              []byte

	requestIDField []byte // the name and the value that req points to
	asking         subrequestScratch

	calling session.Transport // the client whose site is being called; nil for none
}

// resetScratch forgets what an interrupted call has left half done.
func (w *Worker) resetScratch() {
	w.abortInterruptedCall()
	w.scratch = scratch{}
	c := &w.compressor
	*c = compressor{spent: c.spent, queue: c.queue, scheduled: c.scheduled}
}

// Silent is the number of connections that have not brought a request yet. It is safe for any
// goroutine.
func (w *Worker) Silent() int { return int(w.silent.Load()) }

// Hold sets whether new requests for pages wait for the new process. It is safe for any goroutine.
func (w *Worker) Hold(hold bool) { w.holding.Store(hold) }

// NewWorker makes the worker of loop number index.
func NewWorker(l session.Loop, index int, o *Options) *Worker {
	o.fill()
	w := &Worker{Worker: session.NewWorker(l, index, o.HeadTimeout), options: o, phases: make(map[*Route]*phase)}
	w.Emulation = emulation.NewTable(w.Worker, o.strays)
	w.Emulation.DetachTimeout, w.Emulation.BodyTimeout, w.Emulation.Logger = o.DetachTimeout, contentTimeout, o.Logger
	w.name, w.resumable = []byte(o.Server), o.Resumable.NewTable(w.Worker)
	w.exchanges = reuse.NewList(w.Reuse, maxIdleExchanges, (*exchange).reset)
	w.visits = reuse.NewList(w.Reuse, maxIdleExchanges, (*visit).reset)
	w.records = reuse.NewList(w.Reuse, maxIdleExchanges, func(s *Served) { *s = Served{} })
	w.uploads = reuse.NewList(w.Reuse, maxIdleUploads, (*upload).reset)
	w.subrequests = reuse.NewList(w.Reuse, maxIdleExchanges, (*subrequest).reset)
	w.Reuse.OnPanic(w.resetScratch)
	w.Reuse.AddScratch(&w.url, &w.text, &w.requestIDField, &w.asking.text, &w.answer.Location, &w.answer.SetCookie)
	return w
}

// full reports that the gateway has no room for another conversation.
func (w *Worker) full() bool { return w.options.Full != nil && w.options.Full() }

// arrived reports a client that has come to a service's own address.
func (w *Worker) arrived(c Client, r *http1.Request) {
	if w.options.Arrived != nil {
		w.options.Arrived(c, IsRelayed(r))
	}
}

const dateLen = len("Mon, 02 Jan 2006 15:04:05 GMT")

// Date is the current IMF-fixdate (RFC 9110 §5.6.7), rendered once a second.
func (w *Worker) Date() []byte {
	now := w.Loop.Now()
	if u := now.Unix(); u != w.dateUnix {
		w.dateUnix = u
		now.UTC().AppendFormat(w.date[:0], "Mon, 02 Jan 2006 15:04:05 GMT")
	}
	return w.date[:]
}
