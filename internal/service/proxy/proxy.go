package proxy

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/outcomes"
	"github.com/kzfast/kzfast/internal/service/mode"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/runclock"
	"github.com/kzfast/kzfast/wsproto"
)

// A Target is one backend.
type Target struct {
	// Addrs gives the addresses of the backend now. It is called on event
	// loops and must not block; nil means that the name is not known (yet).
	Addrs func() []netip.AddrPort
	URI   string // as the configuration has it, for the log
	// WebSocket is how to speak to the backend; nil is a raw stream.
	WebSocket *session.Dialing
	Path      session.Path
	// Reversed says that the way there is a tunnel, which tells the other end who the client is.
	Reversed bool
	// Dial connects for an owner that blocks, such as an HTTP request.
	Dial  func(ctx context.Context, to session.DialInfo) (net.Conn, error)
	Probe upstream.ProbeFunc
	// HTTP is the URL that a backend which speaks HTTP is asked for; nil for others. Only HTTP
	// requests reach it. At most Redirects of its redirects are followed for each; Elsewhere
	// connects to where they lead, over TLS when secure.
	HTTP      *url.URL
	Redirects int
	Elsewhere func(ctx context.Context, address string, secure bool) (net.Conn, error)
}

// Options of a proxy service.
type Options struct {
	Targets []Target // at least one
	State   *State   // of the service; nil is a new one for one event loop
	// Workers are the workers of all loops; for Prepared.
	Workers func() []*session.Worker
	// MaxPending is the number of bytes queued for one side above which the
	// other is not read from.
	MaxPending int
	// MaxMessage is the size in bytes of the largest message that clients may send.
	MaxMessage int
	// Head gives the bytes with which the connection for a client begins, before TLS, such as
	// its address; nil from it refuses the client. It does not go with Prepared.
	Head func(client netip.AddrPort, o *session.Request) []byte
	// RequestHead is Head for the HTTP request with that context.
	RequestHead func(context.Context) []byte
	// Forwarding is for backends that speak WebSocket.
	Forwarding Forwarding
	// Request changes the headers of each handshake with such a backend; nil changes none.
	Request  *headers.Edit
	Strategy mode.Strategy
	Prepared int // connections held ready, of all loops together; for Prepared
	Outage   mode.Outage
	Handover mode.Handover // for backends that speak WebSocket
	Memory   int           // bytes of its latest messages that are kept for each client, for a handover
	Wait     time.Duration // how long a client waits for a backend that takes nobody now
	Logger   *slog.Logger  // nil discards

	Failures *upstream.Failures // nil counts nothing
	Outcomes *outcomes.Recorder // of a balanced service; nil records nothing
	// ForwardEmptyClose passes a Close frame without a code on as it is, instead of 1000.
	ForwardEmptyClose bool
	// BackendCompression offers a client's permessage-deflate to backends even with a handover.
	BackendCompression bool
	// Upstream says how a client's backend is chosen.
	Upstream upstream.Options
	// Site, if set, has the pool, whose backends are the Targets. Its limits and header rules apply too, unless Separate is set.
	Site     Site
	Separate bool
}

// A Service is a proxy service in one configuration. It is immutable but for its [State].
type Service struct {
	*State
	o         Options
	upstreams *upstream.Pool

	hasHandshakes bool // see CanForwardHandshake
}

// New makes a proxy service. The first one of a [State] is active at once; a later one awaits [Service.Activate].
func New(o Options) *Service {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Service{hasHandshakes: haveHandshakes(o.Targets), State: o.State, o: o}
	if s.State == nil {
		s.State = NewState(1)
	}
	s.upstreams = s.openPool()
	if s.active.CompareAndSwap(nil, s) {
		s.handovers.setLogger(o.Logger)
	}
	return s
}

// Start begins to look after the backends, and fills the pools of prepared connections.
func (s *Service) Start() {
	s.postToPools(s.refill)
	if s.ownsPool() {
		s.upstreams.Start()
	}
}

// Stop ends the health checks and closes the prepared connections, unless another service is active in its place. Pairs
// live on.
func (s *Service) Stop() {
	if s.ownsPool() {
		s.upstreams.Stop()
	}
	if s.active.Load() != s {
		return
	}
	s.postToPools(s.empty)
	s.handovers.stop()
}

// Pool returns the pool of the backends. Safe for any goroutine.
func (s *Service) Pool() *upstream.Pool { return s.upstreams }

// Handovers returns the statistics of the clients that change their backend. Safe for any goroutine.
func (s *Service) Handovers() *HandoverStats { return &s.handovers }

// Waiting is the number of prepared connections that wait for a client, if the service has
// such. Safe for any goroutine.
func (s *Service) Waiting() (n int, prepares bool) {
	return int(s.prepared.Load()), s.o.Strategy == mode.Prepared
}

// Open implements [session.Service].
func (s *Service) Open(ch session.Channel, o *session.Request) session.Receiver {
	if p, ok := o.Begun.(*pair); ok {
		p.begin(ch, o)
		return p
	}
	p := &pair{s: s, w: ch.Worker(), near: ch, protocol: o.Protocol, vendor: o.Vendor, deflate: o.Deflate}
	client := ch.RemoteAddr()
	if q := s.clientRequestOf(client, o); q != nil {
		p.handshake = &handshake{clientRequest: q}
	}
	p.init(client, o)
	ch.SetHighWater(s.o.MaxPending)
	if s.o.Head != nil {
		head := s.o.Head(client, o)
		if head == nil {
			ch.Close(wsproto.CodePolicyViolation, "")
			return nil
		}
		p.head = &head
	}
	switch {
	case s.o.Strategy == mode.Deferred:
	case s.o.Strategy == mode.Prepared:
		s.take(p)
	default:
		p.dial()
	}
	return p
}

var _ session.Service = (*Service)(nil)

// A State is the part of a proxy service that outlasts reloads. Each configuration has a [Service] of its own on top of
// it, and one of them is active.
type State struct {
	active    atomic.Pointer[Service]
	upstream  *upstream.State
	handovers HandoverStats
	pools     []pool       // by worker index; each touched on its loop only
	prepared  atomic.Int64 // connections that wait for a client
}

// NewState returns the state of a new service on that many event loops.
func NewState(loops int) *State {
	return &State{upstream: upstream.NewState(), pools: make([]pool, max(loops, 1))}
}

// Activate has s take the place of the service that has used its [State] so far. The loops are parked meanwhile.
func (s *Service) Activate() {
	s.active.Store(s)
	s.handovers.setLogger(s.o.Logger)
	if s.ownsPool() {
		s.upstreams.Activate()
	}
	for loop := range s.pools {
		for _, r := range s.takeSpares(loop) {
			s.addSpare(r)
		}
	}
}

// epoch is the zero of clock.
var epoch = time.Now()

// clock returns a monotonic time that takes a third of the memory of a [time.Time].
func clock() time.Duration { return runclock.Since(epoch) }

// Preview returns the backend that the client of r would get, without a lease. If that backend has a handshake, Preview
// writes it to a connection from w, whose loop must only pretend to dial. It is safe for any goroutine.
func (s *Service) Preview(w *session.Worker, r *session.Request) upstream.Preview {
	client := r.Client.RemoteAddr()
	p := &pair{s: s, w: w, protocol: r.Protocol, deflate: r.Deflate}
	p.handshake = &handshake{clientRequest: s.clientRequestOf(client, r), protocols: r.Protocols}
	p.init(client, r)
	to := p.lease.Preview()
	if d := s.o.Targets[to.Backend].WebSocket; d != nil {
		p.dialWebSocket(d, session.DialInfo{})
	}
	return to
}
