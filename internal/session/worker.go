package session

import (
	"encoding/binary"
	"math/rand/v2"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/util/latency"
	"github.com/kzfast/kzfast/internal/util/reuse"
	"github.com/kzfast/kzfast/wsproto"
)

// A Worker holds the state that the sessions of one event loop share: scratch buffers, a coarse clock, and the list of
// sessions. It may be used only on its own loop.
type Worker struct {
	Loop  Loop
	Index int    // Index is the number of the loop.
	Out   []byte // Out is scratch space for encoding the next write.
	Rand  *rand.Rand
	Reuse *reuse.Guard // Reuse guards the memory that the loop reuses between calls.

	// EndBy classifies the error of a failed transport. If it is nil, such errors count as [ByFault].
	EndBy func(error) End
	// Ended, if not nil, is called when a client's session has ended.
	Ended func(a About, why End, code wsproto.Code)
	// OnCutoff, if not nil, is called when a limit or a timeout ends a session.
	OnCutoff func(Cutoff)

	// Stale, if not nil, is called when a session starts on a route that a reload has retired, before the service sees
	// it.
	Stale func(Session)
	// FindOwners returns the other routes whose logins and limits also apply to a session at the given route, because a
	// backend might interpret the session's host or path as belonging to them. It is nil if the configuration has no
	// such routes.
	FindOwners func(Session, *Route) []*Route
	// ResponseTimeout is how long a backend may take to respond to a WebSocket handshake.
	ResponseTimeout time.Duration

	clock    workerClock
	sessions list
	origins  origins

	// Handshakes records the latency of recent successful handshakes.
	Handshakes latency.Recent
	counters   map[tallyKey]*Tally
	// These maps hold state that few sessions have, which keeps each Entry small.
	users   map[*Entry]string    // users has the names of the authenticated users.
	targets map[*Entry]Target    // targets has the requested host and path, where they differ from the accept URI.
	paused  map[*Entry]time.Time // paused has the time at which reading from a peer was paused.
	full    map[*Entry]Transport // full has the connections whose send queue is above the high-water mark.
	holding map[Pair]struct{}    // holding has the pairs that buffer messages of a client that has left.
	departures
	// clients saves the remote addresses for Ended and RecordEnd, because a closed socket no longer reports its own.
	clients  map[*Entry]netip.AddrPort
	accesses map[*Entry]Access // accesses has each session's fields for the access log.
	limits   clientLimits
	endings  endings

	CloseTimeout time.Duration // CloseTimeout is the base timeout for a peer's Close frame, which [CloseClock] extends.

	Frame        wsproto.Frame // Frame is scratch space for the frame that is being delivered.
	HasMoreInput bool          // The current read has more bytes after Frame.
	packageStates
}

// packageStates holds the per-loop state of packages that this one cannot import.
type packageStates struct {
	WebSockets any // WebSockets belongs to package websocket.
	Proxies    any // Proxies belongs to package proxy.
}

// departures is a worker's state for sending its clients elsewhere, as in a drain.
type departures struct {
	// DrainBegun is set, by any goroutine, once a drain or shutdown has begun. Responses then disable keep-alive.
	DrainBegun atomic.Bool
	// leaving counts the clients that have been asked to move and are still connected.
	leaving    int
	moveTokens map[*Entry]string // moveTokens has the token for asking each client to switch connections, or "" once the client was asked.
}

// DialTimeout is the default time limit for connecting to one address of a backend.
const DialTimeout = 5 * time.Second

// NewWorker returns the worker for l, the loop with that index. Backends get responseTimeout to respond to a WebSocket
// handshake.
func NewWorker(l Loop, index int, responseTimeout time.Duration) *Worker {
	w := &Worker{
		Loop: l, Index: index, Reuse: reuse.Of(l), clock: workerClock{began: l.Now()},
		ResponseTimeout: responseTimeout,
		Rand:            rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
		counters:        make(map[tallyKey]*Tally),
		users:           make(map[*Entry]string),
		paused:          make(map[*Entry]time.Time), full: make(map[*Entry]Transport),
		targets:    make(map[*Entry]Target),
		departures: departures{moveTokens: make(map[*Entry]string)},
		holding:    make(map[Pair]struct{}),
		clients:    make(map[*Entry]netip.AddrPort),
		accesses:   make(map[*Entry]Access),
		endings:    endings{pending: make(map[*Entry]Ending)},
		limits:     clientLimits{make(map[*Entry]clientlimit.Claim), make(map[*Entry]*clientlimit.Meter), make(map[*Entry][]*Route)},
	}
	w.Reuse.OnPanic(w.resetScratch)
	w.Reuse.AddScratch(&w.Out)
	return w
}

// resetScratch clears the scratch memory after a panic.
func (w *Worker) resetScratch() {
	w.Out, w.Frame, w.HasMoreInput = nil, wsproto.Frame{}, false
}

// Ticks returns the time since the worker started in units of 10 ms, which wraps after 16 months. The clock is
// monotonic, and stops while the process is suspended.
func (w *Worker) Ticks() uint32 { return w.clock.read(w.Loop).ticks }

// A workerClock caches the time since a worker started. Every message needs it, so it is computed only once per tick
// of the loop.
type workerClock struct {
	began  time.Time
	isSet  bool
	tick   uint32 // tick is the Loop.Tick at which the cached values were computed.
	ticks  uint32
	uptime time.Duration
}

// read brings c up to date with the clocks of l.
func (c *workerClock) read(l Loop) *workerClock {
	if tick := l.Tick(); tick != c.tick || !c.isSet {
		c.tick, c.isSet = tick, true
		c.ticks, c.uptime = TicksOf(l.RunTime().Sub(c.began)), l.Now().Sub(c.began)
	}
	return c
}

// DurationOf converts ticks of 10 ms, the unit of [Worker.Ticks], to a duration.
func DurationOf(ticks uint32) time.Duration { return time.Duration(ticks) * 10 * time.Millisecond }

// TicksOf converts d to ticks of 10 ms, rounding down.
func TicksOf(d time.Duration) uint32 { return uint32(d / (10 * time.Millisecond)) }

// Add registers c as a new session of r, gives it an ID, and counts it under the protocol by.
func (w *Worker) Add(c Session, r *Route, by Carrier) {
	e := c.entry()
	e.Tally, e.id, e.began = w.Tally(r, by), NewID(), w.moment()
	w.sessions.add(c)
	e.Tally.Opened++
	r.state().sessions.AddOn(w.Index, 1)
	if r.isRetired() && w.Stale != nil {
		w.Stale(c)
	}
	if w.Ended == nil {
		return
	}
	if by != Requests || !IsRequest(c) {
		w.clients[e] = c.RemoteAddr()
	}
}

// Remove takes c off the worker's list, and drops its state. It may be called for an unlisted session, such as a
// backend connection.
func (w *Worker) Remove(c Session) {
	e := c.entry()
	e.NoteDrained()
	delete(w.endings.pending, e)
	if e.index < 0 {
		return
	}
	w.sessions.remove(e, &w.origins)
	e.Route().state().sessions.AddOn(w.Index, -1)
	e.ReleaseLimits()
	delete(w.limits.owners, e)
	delete(w.users, e)
	delete(w.targets, e)
	delete(w.accesses, e)
	delete(w.clients, e)
	if token, moves := w.moveTokens[e]; moves {
		delete(w.moveTokens, e)
		if token == askedToMove {
			w.leaving--
		}
	}
}

// Count returns the number of sessions on the loop.
func (w *Worker) Count() int { return w.sessions.n }

// Unlisted returns an [Entry] that counts an HTTP request under the route r without registering a session, so drains
// and reloads do not see the request.
func (w *Worker) Unlisted(r *Route) Entry { return Entry{Tally: w.Tally(r, Requests), index: -1} }

// Tick is the resolution of the loop's clock.
const Tick = 100 * time.Millisecond

// LargePayload is the size in bytes from which copying a payload costs more than writing it with a system call of its
// own.
const LargePayload = 8 << 10

// WritePayload writes p to t. A large payload is sent at once without a copy, unless more frames of the current read
// follow and could share the system call.
func (w *Worker) WritePayload(t Transport, p []byte) {
	if len(p) >= LargePayload && !w.HasMoreInput {
		t.Send(p)
	} else {
		t.Write(p)
	}
}

// Mask returns a random masking key for an outgoing WebSocket frame.
func (w *Worker) Mask() (m [4]byte) {
	binary.LittleEndian.PutUint32(m[:], w.Rand.Uint32())
	return m
}
