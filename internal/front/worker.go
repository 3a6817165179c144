package front

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/session/streaming"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/reuse"
)

// Options holds the settings that apply to all connections of a gateway. All workers share it, and its exported fields
// must not change.
type Options struct {
	// Server is the value of the Server response header. If it is empty, the header is omitted.
	Server string
	// KaazingReason gives every handshake KAAZING Gateway's reason phrase. Without it, only KAAZING's clients get that.
	KaazingReason bool
	// Responses has the error pages and headers for routes that have none of their own. It may be nil.
	Responses *OwnResponses
	// Head limits the size of request heads.
	Head http1.Limits
	// RequestIDHeader is the name of the header in which each request gets an ID. If it is empty, no IDs are assigned.
	RequestIDHeader string
	// Heartbeats makes the gateway echo the heartbeat messages of kzfast's clients on WebSockets that go through an
	// HTTP proxy service.
	Heartbeats bool
	// HeadTimeout bounds the time from the first byte of a request head to its last.
	HeadTimeout time.Duration
	// IdleTimeout bounds the wait for a request's first byte, at a port that sets no timeout.
	IdleTimeout time.Duration
	// DetachTimeout is how long a session of package streaming waits for its client to request the next response.
	DetachTimeout time.Duration
	// Full reports whether the gateway has no room for another session. All event loops call it. If it is nil, there is
	// no limit.
	Full func() bool
	// Trusts reports whether a client's TLS certificate is trusted at a route. All event loops call it. If it is nil, all
	// clients are trusted.
	Trusts func(*session.Route, Client) bool
	// Current maps a route to its counterpart in the current configuration, or to nil if a reload has removed it. All
	// event loops call it.
	Current func(*session.Route) *Route
	// Resumable is the registry of resumable sessions, which survives reloads. It may be nil if no route is resumable.
	Resumable *resume.Registry
	// Pending is the index of unanswered handshakes, which survives reloads.
	Pending *PendingHandshakes
	// Owners finds the members that hold resumable sessions. It is nil without a cluster.
	Owners SessionOwners

	// Holding reports whether new requests on t may be delayed during a binary upgrade; see [Worker.Hold]. All event
	// loops call it. If it is nil, none are delayed.
	Holding func(t session.Transport) bool
	// ResetOnExit sets whether the kernel resets the connection t, instead of closing it normally, when the process
	// exits. It may be nil.
	ResetOnExit func(t session.Transport, reset bool)
	// Unpace removes the send rate limit from the connection t, unless that is nextRate. It reports false and keeps
	// another limit while t has unsent data. It may be nil.
	Unpace func(t session.Transport, nextRate int64) bool
	// Refused, if not nil, is called for each refused client, on the client's event loop.
	Refused func(*Refusal)
	// Served, if not nil, is called with the access log record of each request, on the request's event loop. It must
	// not retain the record.
	Served func(*AccessRecord)
	// Arrived, if not nil, is called for each client that connects to a service's own accept URI, whether it is
	// admitted or not. It runs on the client's event loop. isRelayed says that the client has come through another
	// member.
	Arrived func(c Client, isRelayed bool)
	// Extension returns the extension of a new worker. If it is nil, the server speaks only standard protocols.
	Extension func(*Worker) Extension
	// Logger receives the workers' log messages. If it is nil, slog.Default() is used.
	Logger *slog.Logger

	strays *streaming.Strays
}

func (o *Options) setDefaults() {
	if o.strays == nil {
		o.strays = new(streaming.Strays)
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

// A Worker serves the HTTP connections of one event loop. It holds their free lists and scratch memory, and must be
// used only on that loop unless a method says otherwise.
type Worker struct {
	*session.Worker
	Streams *streaming.Table // Streams holds the event streams, which outlive their HTTP connections.
	// MoveTo hands a connection over to the event loop with the given index. That loop's worker opens it at p, and
	// reads a copy of prefix first. MoveTo is nil if there is only one loop.
	MoveTo func(t session.Transport, p *Port, loop int, prefix []byte)

	options *Options
	dry     DryRun // dry is nil except in a dry run.

	name []byte // name is Options.Server as bytes.
	scratch
	stream streamScratch

	exchanges       reuse.List[exchange]
	requestContexts reuse.List[requestContext]
	records         reuse.List[AccessRecord] // records is the free list of access log records.
	subrequests     reuse.List[subrequest]

	backendHandshakes reuse.List[backendHandshake]

	compressor compressor
	chunkSize  [20]byte // chunkSize is scratch memory for a chunk's size line. A local array would escape to the heap.

	date     [dateLen]byte
	dateUnix int64

	resumable *resume.Table
	extension Extension // extension may be nil.

	redirects redirectRate
	newConns  atomic.Int32 // newConns counts the connections that have not sent a request yet.
	holding   atomic.Bool  // New requests for HTTP handlers are delayed for a binary upgrade. See Hold.
}

// scratch holds a worker's reusable temporaries, which save allocations. Their contents are valid only during one call.
type scratch struct {
	req            http1.Request
	query          Query
	decision       Decision
	cors           []http1.Field
	opening        opening
	localHandshake session.HandshakeResponse // localHandshake stands in for the backend's handshake response if no backend is asked.

	serving               *buffers.Buffer // serving is the input buffer that exchange.serveBuffered is working through.
	request               request
	target, resumedTarget target // The routing results of the request and of the session that it resumes.
	res                   response
	url                   []byte
	text                  []byte
	privateFields         []http1.Field // privateFields holds a backend's headers plus cachePrivately.

	requestIDField []byte // requestIDField holds the name and value of the request ID header in req.
	authRequest    subrequestScratch

	// callingConn is the connection whose HTTP handler is running, or nil. It is reset if the handler panics.
	callingConn session.Transport
}

// resetScratch clears the scratch memory after a panic, which may have left it inconsistent.
func (w *Worker) resetScratch() {
	w.abortInterruptedCall()
	w.scratch = scratch{}
	c := &w.compressor
	*c = compressor{spent: c.spent, queue: c.queue, scheduled: c.scheduled}
}

// NewConns returns the number of connections that have not sent a request yet. It is safe for any goroutine.
func (w *Worker) NewConns() int { return int(w.newConns.Load()) }

// Hold sets whether new requests for HTTP handlers are delayed, so that the new process serves them after a binary
// upgrade. It is safe for any goroutine.
func (w *Worker) Hold(hold bool) { w.holding.Store(hold) }

// NewWorker returns the worker for l, the event loop with the given index.
func NewWorker(l session.Loop, index int, o *Options) *Worker {
	o.setDefaults()
	w := &Worker{Worker: session.NewWorker(l, index, o.HeadTimeout), options: o}
	w.Streams = streaming.NewTable(w.Worker, o.strays)
	w.Streams.DetachTimeout, w.Streams.Logger = o.DetachTimeout, o.Logger
	w.name, w.resumable = []byte(o.Server), o.Resumable.NewTable(w.Worker)
	w.exchanges = reuse.NewList(w.Reuse, maxIdleExchanges, (*exchange).reset)
	w.requestContexts = reuse.NewList(w.Reuse, maxIdleExchanges, (*requestContext).reset)
	w.records = reuse.NewList(w.Reuse, maxIdleExchanges, func(s *AccessRecord) { *s = AccessRecord{} })
	w.subrequests = reuse.NewList(w.Reuse, maxIdleExchanges, (*subrequest).reset)
	w.backendHandshakes = reuse.NewList(w.Reuse, maxIdleExchanges, (*backendHandshake).reset)
	if o.Extension != nil {
		w.extension = o.Extension(w)
	}
	w.Reuse.OnPanic(w.resetScratch)
	w.Reuse.AddScratch(&w.url, &w.text, &w.requestIDField, &w.authRequest.text, &w.decision.Location, &w.decision.SetCookie)
	return w
}

// full reports whether the gateway has no room for another session.
func (w *Worker) full() bool { return w.options.Full != nil && w.options.Full() }

// reportArrival calls Options.Arrived for a client that has connected to a service's own URI, rather than to a
// balancer's.
func (w *Worker) reportArrival(c Client, r *http1.Request) {
	if w.options.Arrived != nil {
		w.options.Arrived(c, IsRelayed(r))
	}
}

const dateLen = len("Mon, 02 Jan 2006 15:04:05 GMT")

// Date returns the current value for the HTTP Date header (RFC 9110 §5.6.7). The slice is overwritten at most once a
// second.
func (w *Worker) Date() []byte {
	now := w.Loop.Now()
	if u := now.Unix(); u != w.dateUnix {
		w.dateUnix = u
		now.UTC().AppendFormat(w.date[:0], "Mon, 02 Jan 2006 15:04:05 GMT")
	}
	return w.date[:]
}
