package proxy

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/runclock"
	"github.com/kzfast/kzfast/wsproto"
)

// A Target is one backend.
type Target struct {
	// Addrs returns the current addresses of the backend. It is called on event loops and must not block; nil means
	// that the name has not been resolved.
	Addrs func() []netip.AddrPort
	URI   string // URI is the connect URI as configured, for the log.
	// WebSocket has the options for a WebSocket backend. It is nil for a raw stream.
	WebSocket *session.Dialing
	Path      session.Path
	// Reversed says that the backend is reached through a reverse tunnel, which passes on the client's address.
	Reversed bool
	// Dial opens a blocking connection, for callers outside the event loops such as an HTTP handler.
	Dial  func(ctx context.Context, to session.DialInfo) (net.Conn, error)
	Probe upstream.ProbeFunc
	// HTTP is the URL of an HTTP backend, which serves only HTTP requests, and is nil for other backends. Each request
	// follows at most Redirects redirects. DialRedirect connects to the other hosts that redirects name, with TLS if
	// secure is set.
	HTTP         *url.URL
	Redirects    int
	DialRedirect func(ctx context.Context, address string, secure bool) (net.Conn, error)
}

// Options configures a proxy service.
type Options struct {
	Targets []Target // Targets must have at least one backend.
	State   *State   // State survives reloads. If it is nil, New creates one for a single event loop.
	// Workers returns the workers of all event loops. It is needed only if backend connections are opened in advance.
	Workers func() []*session.Worker
	// MaxPending is the size in bytes of one side's send queue above which reading from the other side is paused.
	MaxPending int
	// MaxMessage is the size in bytes of the largest message that clients may send.
	MaxMessage int
	// Preamble, if set, returns a preamble such as a PROXY protocol header, which is sent to the backend before TLS. A
	// nil result refuses the client. Preamble cannot be combined with connections that are opened in advance.
	Preamble func(client netip.AddrPort, o *session.Request) []byte
	// RequestPreamble is like Preamble, but returns the preamble for the HTTP request with the given context.
	RequestPreamble func(context.Context) []byte
	// Forwarding selects what a WebSocket backend gets of the client's request.
	Forwarding Forwarding
	// Request, if not nil, edits the headers of each handshake with a WebSocket backend.
	Request     *headers.Edit
	Strategy    mode.Strategy
	Prepared    int // Prepared is the number of connections that the strategy Prepared holds ready, over all loops.
	Outage      mode.Outage
	Handover    mode.Handover // Handover says when a client moves on to another WebSocket backend.
	ReplayBytes int           // ReplayBytes is how many bytes of each client's latest messages are kept for replay after a handover.
	Wait        time.Duration // Wait is how long a client waits for a backend to become available.
	Logger      *slog.Logger  // Logger may be nil, which discards the log.

	Failures *upstream.Failures // Failures, if not nil, counts the error responses that backend failures cause.
	Outcomes *outcomes.Recorder // Outcomes, if not nil, records for the balancers whether sessions start successfully.
	// ForwardEmptyClose passes a Close frame without a code on as it is, instead of 1000.
	ForwardEmptyClose bool
	// BackendCompression asks backends to compress the messages of clients with resumption or handover too.
	BackendCompression bool
	// Upstream says how a client's backend is chosen.
	Upstream upstream.Options
	// HTTPProxy, if set, is the http.proxy whose backend pool the service shares. The pool's backends must be the
	// Targets. That proxy's limits and header rules apply too.
	HTTPProxy HTTPProxy
}

// A Service is a proxy service in one configuration. It is immutable but for its [State].
type Service struct {
	*State
	o         Options
	upstreams *upstream.View
	selection atomic.Pointer[headers.Selection] // selection chooses the client's headers that backends get. The first client builds it.

	hasHandshakes bool // Every backend is a native WebSocket server; see CanForwardHandshake.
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
	isFirst := s.active.CompareAndSwap(nil, s)
	if isFirst {
		s.handovers.setLogger(o.Logger)
	}
	return s
}

// Start starts the health checks, and fills the pools of prepared connections.
func (s *Service) Start() {
	s.postToPools(s.refill)
	s.upstreams.Start()
}

// Stop ends the health checks, and closes the pre-opened backend connections unless a reload has passed them to a newer
// service. Established sessions stay open.
func (s *Service) Stop() {
	s.upstreams.Stop()
	if s.active.Load() != s {
		return
	}
	s.postToPools(s.empty)
	s.handovers.stop()
}

// Pool returns the pool of the backends. It is safe for any goroutine.
func (s *Service) Pool() *upstream.Pool { return s.upstreams.Pool }

// Handovers returns the statistics of the clients that change their backend. It is safe for any goroutine.
func (s *Service) Handovers() *HandoverStats { return &s.handovers }

// Waiting returns the number of idle, pre-opened backend connections, and whether the service is configured to pre-open
// any. It is safe for any goroutine.
func (s *Service) Waiting() (n int, prepares bool) {
	return int(s.prepared.Load()), s.o.Strategy == mode.Prepared
}

// Open starts proxying the new client ch, whose request is o, and returns the receiver of its messages. To refuse the
// client, it closes ch and returns nil.
func (s *Service) Open(ch session.Channel, o *session.Request) session.Receiver {
	if p, ok := o.Begun.(*pair); ok {
		p.begin(ch, o)
		return p
	}
	p := &pair{s: s, w: ch.Worker(), client: ch, protocol: o.Protocol, isKaazing: o.Kaazing, deflate: o.Deflate}
	client := ch.RemoteAddr()
	if s.tellsBackendOf(o) || o.DeflateOffer != "" {
		p.handshake = s.newHandshake(p.w, client, o)
	}
	p.init(client, o)
	ch.SetHighWater(s.o.MaxPending)
	if s.o.Preamble != nil {
		head := s.o.Preamble(client, o)
		if head == nil {
			failClient(p, closeFrame{code: wsproto.CodePolicyViolation})
			return nil
		}
		p.preamble = &head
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

// A State is the part of a proxy service that survives reloads. Each configuration creates a new [Service] with the
// same State, and one of those services is active.
type State struct {
	active    atomic.Pointer[Service]
	view      upstream.ViewState
	handovers HandoverStats
	pools     []pool       // pools is indexed by worker. Each pool is used only on its own loop.
	prepared  atomic.Int64 // prepared counts the idle, pre-opened backend connections.
}

// NewState returns the state for a new service that runs on the given number of event loops.
func NewState(loops int) *State {
	return &State{pools: make([]pool, max(loops, 1))}
}

// Activate makes s the current service after a configuration reload, and takes over the previous one's pre-opened
// connections. The event loops must be paused during the call.
func (s *Service) Activate() {
	s.active.Store(s)
	s.handovers.setLogger(s.o.Logger)
	s.upstreams.Activate()
	for loop := range s.pools {
		for _, r := range s.takeIdleConns(loop) {
			s.addIdleConn(r)
		}
	}
}

// epoch is the time from which [clock] counts.
var epoch = time.Now()

// clock returns a monotonic time that takes a third of the memory of a [time.Time].
func clock() time.Duration { return runclock.Since(epoch) }

// Preview is a dry run of backend selection for r, which reserves nothing. For a WebSocket backend it also writes the
// handshake to a connection dialed by w, so the loop of w must be a fake. It is safe for any goroutine.
func (s *Service) Preview(w *session.Worker, r *session.Request) upstream.Preview {
	client := r.Client.RemoteAddr()
	p := &pair{s: s, w: w, protocol: r.Protocol, deflate: r.Deflate}
	p.handshake = s.newHandshake(w, client, r)
	p.handshake.protocols = r.Protocols
	p.init(client, r)
	to := s.upstreams.Preview(p.lease.Request())
	if d := s.o.Targets[to.Backend].WebSocket; d != nil {
		p.dialWebSocket(d, session.DialInfo{})
	}
	return to
}
