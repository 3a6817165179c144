package broadcast

import (
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
)

// Options of a broadcast service.
type Options struct {
	State *State // of the service; nil is a new one for one event loop
	// Workers are the workers of all loops, by index. The back end is
	// connected from the first one's loop.
	Workers func() []*session.Worker
	// BackEnds are the sources, at least one. TCP and WebSocket back ends are
	// tried in order, and one is connected at a time; datagrams are taken from
	// all.
	BackEnds  []BackEnd
	Interface string // of multicast groups; empty is the system's choice
	Bounds    Bounds // of the messages of raw back ends
	Resume    Resume

	ReconnectDelay time.Duration // after a failure or loss
	EchoClients    bool          // clients' messages go to all clients too
	// MaxPending is the number of bytes waiting for one subscriber at which it
	// is disconnected or, with DropOldest, misses the oldest messages.
	// The subscribers of a loop share these bytes.
	MaxPending int
	DropOldest bool
	Logger     *slog.Logger // nil discards
}

// A BackEnd is one source of messages.
type BackEnd struct {
	URI string // as the configuration has it, for the log
	// Addrs gives the addresses of the back end now. It is called on an
	// event loop and must not block.
	Addrs func() []netip.AddrPort
	// WebSocket is how to speak to the back end; nil is a raw stream.
	// UDP makes the service listen on the address instead,
	// joining it when it is a multicast group.
	WebSocket *session.Dialing
	Path      session.Path
	UDP       bool
}

// A Service is a broadcast service.
type Service struct {
	*State
	o         Options
	sources   []source
	backends  []*upstream.Backend // of all sources
	pool      *upstream.View      // of those that are dialed; nil without any
	listeners []*listener         // unlike sources, a reload does not change them
	index     *feedIndex          // nil when nobody comes back to its place
}

// A source receives the messages of a back end.
type source interface {
	start()
	stop()
	keep(*KeptService, session.Passage)
	resume(*KeptService, session.Passage) // before start
	activate(old *Service) source         // returns the source of old that goes on in its place, or itself
}

// New makes a broadcast service. The first one of a [State] is active at once; a later one awaits [Service.Activate].
func New(o Options) *Service {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Service{State: o.State, o: o}
	if s.State == nil {
		s.State = NewState(1)
	}
	if o.Resume.Bytes > 0 {
		s.index = newFeedIndex(o.Resume)
	}
	var dialled []BackEnd
	for _, b := range o.BackEnds {
		if b.UDP {
			l := newListener(s, b)
			s.sources, s.listeners = append(s.sources, l), append(s.listeners, l)
		} else {
			dialled = append(dialled, b)
		}
	}
	if len(dialled) > 0 {
		s.sources = append(s.sources, newConnector(s, dialled))
	}
	s.active.CompareAndSwap(nil, s)
	return s
}

// Start connects the back end, and keeps it connected.
func (s *Service) Start() {
	s.index.start()
	for _, src := range s.sources {
		src.start()
	}
}

// Stop disconnects from the back end. Subscribers stay.
func (s *Service) Stop() {
	for _, src := range s.sources {
		src.stop()
	}
	s.closeBackends()
}

// mark is the number of bytes queued for a subscriber above which the rest waits
// in the backlog of its hub.
func (s *Service) mark() int { return min(64<<10, max(s.o.MaxPending/2, 1)) }

// Open implements [session.Service].
func (s *Service) Open(ch session.Channel, o *session.Request) session.Receiver {
	sub := s.subscribe(ch)
	if sub.service().index != nil && ch.Follows() {
		sub.resumeAt(o.Since)
	}
	return sub
}

func (s *Service) hub(w *session.Worker) *hub {
	h := &s.hubs[w.Index]
	if h.from.s == nil {
		h.begin(s, w)
	}
	return h
}

func (s *Service) subscribe(ch session.Channel) *subscriber {
	h := s.hub(ch.Worker())
	sub := &subscriber{h: h, ch: ch}
	ch.SetHighWater(sub.service().mark())
	h.add(sub)
	return sub
}

// follow returns what reports outages of a back end to the operator.
func (s *Service) follow(b BackEnd) *upstream.Backend {
	backend := &upstream.Backend{URI: b.URI, Addrs: b.Addrs, BackendState: s.backend(b.URI, s.o.Logger)}
	s.backends = append(s.backends, backend)
	return backend
}

// BackEnds are the sources with what is known of them. Safe for any goroutine.
func (s *Service) BackEnds() []*upstream.Backend { return s.backends }

// Pool returns the pool of the back ends; nil if any of them sends datagrams, and so needs no connection.
// Safe for any goroutine.
func (s *Service) Pool() *upstream.Pool {
	if len(s.listeners) > 0 || s.pool == nil {
		return nil
	}
	return s.pool.Pool
}

// HasFeed reports whether any source may deliver messages. A source of datagrams that is merely silent counts.
// Safe for any goroutine.
func (s *Service) HasFeed() bool {
	return s.pool != nil && s.pool.Healthy() || slices.ContainsFunc(s.listeners, func(l *listener) bool { return l.down.Up() && !l.deaf.Load() })
}

// heard reports whether anybody wants a message. Safe for any goroutine.
func (s *Service) heard() bool { return s.index != nil || s.subscribers.Load() > 0 }

// publish hands a burst to every loop. It is read-only from
// now on, and counted in from until all have delivered it. Safe for any
// goroutine.
func (s *Service) publish(p *parcel, from *flow) {
	if r := s.index; r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.assignIDs(&p.Shared, time.Now())
	}
	s.hand(p, from)
}

// hand is publish for a burst whose places have names, if they have any.
func (s *Service) hand(p *parcel, from *flow) {
	p.from = from
	p.Copied = s.o.DropOldest // nobody is cut then, however long it takes to read
	from.add(p.Footprint())
	p.left.Store(1)
	// A loop without subscribers may just have told a client that it is open, and be about to subscribe it.
	for _, w := range s.o.Workers() {
		p.left.Add(1)
		if !w.Loop.Post(func() { s.hub(w).deliver(p) }) {
			p.arrived()
		}
	}
	p.arrived()
}
