package session

import (
	"iter"
	"maps"
	"math/bits"
	"time"

	"github.com/kzfast/kzfast/internal/util/latency"
	"github.com/kzfast/kzfast/wsproto"
)

// A Tally is what one loop counts of the conversations of one route over one carrier.
// Its integers are plain: only the loop touches them, and others get copies
// ([Worker.Tallies]).
type Tally struct {
	Route   *Route // nil when none was found, or for a connection that waits for its client
	Carrier Carrier
	Dialed  bool // of connections to back ends
	*Counts      // shared with the tallies of the other routes of its [RouteState]

	worker *Worker
	Limits *wsproto.Limits // those of Route
}

// A Carrier is what carries conversations.
type Carrier uint8

// The carriers.
const (
	Requests    Carrier = iota // plain HTTP
	WebSockets                 // RFC 6455
	Emulations                 // WebSockets over HTTP requests
	EventStream                // server-sent events
	Raw                        // tcp
	Datagrams                  // udp
	Relays                     // tunnels to other members
)

func (c Carrier) String() string {
	return [...]string{"http", "ws", "wse", "sse", "tcp", "udp", "relay"}[c]
}

// An End is why a conversation has ended.
type End uint8

// The ends.
const (
	notEnded   End = iota
	ByClient       // it has said so
	ByServer       // the service has
	ByIdling       // the client was silent for too long
	ByFault        // the connection was lost, or the protocol was broken
	ByDrain        // this member sends its clients away
	ByOperator     // who closed it
	ByLimit        // the client went beyond one
	BySlowness     // of the client to read
	ByLogin        // which has expired
	NumEnds
)

// Counts grow for as long as the process runs, but for the bytes that wait.
type Counts struct {
	In, Out Flow

	Opened     uint64
	Balanced   uint64 // those of Opened that a balancer sent
	Closed     [NumEnds]uint64
	Incomplete uint64 // see [Ending]
	Lifetimes  Lifetimes
	Fanout     uint64 // messages that went to many, times their receivers

	ClientCodes Codes         // of WebSockets that the client ended
	ServerCodes Codes         // of those that we ended
	Faults      Codes         // of those whose client broke the protocol
	RTT         latency.Times // from our Ping to the client's Pong
	Paused      time.Duration // in which a side was not read from, because the other one did not keep up

	Reconnects uint64 // requests for a downstream after the first
	Buffered   int64  // bytes that wait for the next request of their client
	Queued     int64  // bytes that wait for clients which read slowly; [Worker.Tallies] fills it in

	Statuses   Codes         // of answers; see [Counts.AllStatuses]
	Outages    [5]uint64     // 500 to 504, if they first occur when Statuses is full; snapshots fix its length
	Answers    latency.Times // from the head of a request to that of its answer
	Handshakes latency.Times // the same for those that began a conversation

	LastFault   error
	LastFaultAt time.Time
}

// Add sums up.
func (c *Counts) Add(d *Counts) {
	c.In.add(&d.In)
	c.Out.add(&d.Out)
	c.Opened += d.Opened
	c.Balanced += d.Balanced
	addAll(c.Closed[:], d.Closed[:])
	c.Lifetimes.add(&d.Lifetimes)
	c.Fanout += d.Fanout
	c.Incomplete += d.Incomplete
	c.ClientCodes.add(&d.ClientCodes)
	c.ServerCodes.add(&d.ServerCodes)
	c.Faults.add(&d.Faults)
	c.RTT.Add(&d.RTT)
	c.Paused += d.Paused
	c.Reconnects += d.Reconnects
	c.Buffered += d.Buffered
	c.Queued += d.Queued
	for status, n := range d.AllStatuses {
		c.addStatus(status, n)
	}
	c.Answers.Add(&d.Answers)
	c.Handshakes.Add(&d.Handshakes)
	if d.LastFaultAt.After(c.LastFaultAt) {
		c.LastFault, c.LastFaultAt = d.LastFault, d.LastFaultAt
	}
}

// End counts a conversation that has lasted so long.
func (c *Counts) End(why End, lasted time.Duration) {
	c.Closed[why]++
	c.Lifetimes.observe(lasted)
}

// Open is the number of conversations now.
func (c *Counts) Open() uint64 { return c.Opened - Total(c.Closed[:]) }

// A Flow is what goes in one direction.
type Flow struct {
	Bytes uint64 // of payload
	// Messages are counted by kind, 1 for text, and size: element i has those of up to
	// 1<<i bytes, the last one those that are empty. A message in fragments has the size
	// of the first.
	Messages [2][NumSizes]uint64
	Control  [3]uint64 // Close, Ping, Pong
}

// NumSizes is how many sizes of messages are told apart.
const NumSizes = 33

func sizeClass(n int64) int { return bits.Len32(uint32(n - 1)) }

// Count is the number of messages of all sizes.
func (f *Flow) Count() uint64 { return Total(f.Messages[0][:]) + Total(f.Messages[1][:]) }

func (f *Flow) add(g *Flow) {
	f.Bytes += g.Bytes
	addAll(f.Messages[0][:], g.Messages[0][:])
	addAll(f.Messages[1][:], g.Messages[1][:])
	addAll(f.Control[:], g.Control[:])
}

// CountControl counts control frames.
func (f *Flow) CountControl(op wsproto.Opcode, n uint64) { f.Control[(op-wsproto.OpClose)%3] += n }

func addAll(a, b []uint64) {
	for i, n := range b {
		a[i] += n
	}
}

func Total(list []uint64) (n uint64) {
	for _, k := range list {
		n += k
	}
	return n
}

// A tallyKey finds a tally of a worker.
type tallyKey struct {
	state  *RouteState
	by     Carrier
	dialed bool
}

// tally returns the tally of r. The worker remembers only that of the latest route, so it holds on to no old generation.
func (w *Worker) tally(r *Route, by Carrier, dialed bool) *Tally {
	key := tallyKey{r.state(), by, dialed}
	t := w.counters[key]
	if t != nil && t.Route == r {
		return t
	}
	latest := r.Latest()
	if t == nil {
		t = w.newTally(latest, key, new(Counts))
	} else if t.Route != latest {
		t = w.newTally(latest, key, t.Counts)
	}
	if !latest.isRetired() {
		w.counters[key] = t
	}
	if r != latest {
		return w.newTally(r, key, t.Counts)
	}
	return t
}

func (w *Worker) newTally(r *Route, key tallyKey, counts *Counts) *Tally {
	t := &Tally{Route: r, Carrier: key.by, Dialed: key.dialed, Counts: counts, worker: w}
	if r != nil {
		t.Limits = &r.Options.Limits
	}
	return t
}

// Tally is where requests of a route are counted, those that found none with a nil route.
func (w *Worker) Tally(r *Route, by Carrier) *Tally { return w.tally(r, by, false) }

// LiveTallies yields the tallies themselves, which only the loop may read.
func (w *Worker) LiveTallies() iter.Seq[*Tally] { return maps.Values(w.counters) }

// Tallies gives copies of all tallies.
func (w *Worker) Tallies() []Tally {
	list := make([]Tally, 0, len(w.counters))
	for _, t := range w.counters {
		t.Queued = 0
	}
	for e, t := range w.full {
		e.Tally.Queued += int64(t.Pending())
	}
	for _, t := range w.counters {
		counts := *t.Counts
		list = append(list, *t)
		list[len(list)-1].Counts = &counts
	}
	return list
}
