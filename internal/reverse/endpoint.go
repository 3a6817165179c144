package reverse

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/util/tasks"
)

// An Endpoint is one address at which a rendezvous is dialed. It may be a load balancer with several outer gateways.
type Endpoint struct {
	Host    string         // host:port for TLS and the Host header
	Address string         // host:port to connect to, directly or through a proxy
	At      netip.AddrPort // the resolved Address, or that of the proxy
}

// String returns Address, and At if that differs.
func (e Endpoint) String() string {
	if !e.At.IsValid() || e.At.String() == e.Address {
		return e.Address
	}
	return e.Address + " by " + e.At.String()
}

// An endpointState paces the dials to an [Endpoint]. It belongs to the connector.
type endpointState struct {
	Endpoint
	resolved bool // DNS currently returns this endpoint for the rendezvous URI or for an unconnected member

	dialing  map[*innerHandshake]struct{}
	parked   []*innerHandshake // unneeded connections that stay open; see park
	lastDial time.Time         // when the last handshake ended
	failures int               // consecutive failed dials
	misses   int               // consecutive dials that reached a gateway which needed no connection

	dedicated bool // the endpoint leads to a gateway that supports only dedicated tunnels
	pools     map[*InnerName]*idlePool
}

// An idlePool counts the idle connections for one name at one endpoint.
type idlePool struct {
	size     int
	extra    int       // connections needed beyond IdleConns during a burst of clients
	extraAt  time.Time // when extra last grew
	bound    bool      // the last BIND succeeded
	refused  string    // why the last BIND failed
	refusals int       // consecutive refusals
	retryAt  time.Time
}

// A demand describes the connections that the connector needs at an endpoint.
type demand struct {
	resume   int  // connections for links that have lost theirs, and whose clients are stalled
	open     int  // connections for new tunnels
	discover bool // there may be unknown outer gateways behind the endpoint
	urgent   bool // some outer gateway is known to be missing
}

const (
	maxDialing = 256 // concurrent handshakes at one endpoint
	maxParked  = 64

	minBackoff          = 100 * time.Millisecond
	maxUrgentBackoff    = 2 * time.Second  // the longest wait between dials in search of a missing outer gateway
	maxDiscoveryBackoff = 30 * time.Second // the longest wait between dials in search of unknown outer gateways
	// staleAge serves as three thresholds. A dial that has been pending this long may be black-holed, so another dial
	// may start. An idle connection that has lasted this long counts as a success. A gap this long between clients ends
	// a burst.
	staleAge = time.Second
)

// retryDelay returns the backoff after n consecutive failures.
func retryDelay(n int, limit time.Duration) time.Duration {
	return tasks.Backoff(minBackoff, limit, n-1)
}

func (e *endpointState) recordFailure() { e.failures, e.lastDial = e.failures+1, time.Now() }

// dialsDue returns how many connections to open now.
func (e *endpointState) dialsDue(d demand, maxBackoff time.Duration) int {
	n, delay := d.resume+d.open, time.Duration(0)
	unlucky := 4*n + 8 // this many consecutive misses can be due to a load balancer's random choices
	switch {
	case n == 0 && !d.discover:
		return 0
	case e.failures > 0 && d.resume > 0:
		n, delay = 1, minBackoff
	case e.failures > 0:
		n, delay = 1, retryDelay(e.failures, maxBackoff)
	case n > 0 && e.misses > unlucky:
		n, delay = 1, retryDelay(e.misses-unlucky, maxUrgentBackoff)
	case n > 0:
	case e.misses == 0:
		n = 1
	case d.urgent:
		n, delay = 1, retryDelay(e.misses, maxUrgentBackoff)
	default:
		n, delay = 1, retryDelay(e.misses, maxDiscoveryBackoff)
	}
	if time.Since(e.lastDial) < delay {
		return 0
	}
	for h := range e.dialing {
		if d.resume == 0 || time.Since(h.started) < staleAge {
			n--
		}
	}
	return min(n, maxDialing-len(e.dialing))
}

// park keeps an unneeded connection open for a while, so that a least-connections balancer sends the next one
// elsewhere.
func (e *endpointState) park(h *innerHandshake) {
	e.failures, e.misses, e.parked = 0, e.misses+1, append(e.parked, h)
	h.conn.SetTimeout(handshakeTimeout / 2)
	e.trimParked(maxParked)
}

func (e *endpointState) trimParked(keep int) {
	for ; len(e.parked) > keep; e.parked = e.parked[1:] {
		e.parked[0].conn.shutdown()
	}
}

func (e *endpointState) pool(n *InnerName) *idlePool {
	if e.pools[n] == nil {
		e.pools[n] = new(idlePool)
	}
	return e.pools[n]
}

func (e *endpointState) hasIdle() bool {
	for _, p := range e.pools {
		if p.size > 0 {
			return true
		}
	}
	return false
}

// idleShortfall returns the total number of idle connections that still have to be opened at the endpoint. neediest is
// the name with the smallest pool among those that need more.
func (e *endpointState) idleShortfall(in *Inner) (total int, neediest *InnerName) {
	if !e.dedicated {
		return 0, nil
	}
	for _, n := range in.opts.Names {
		p := e.pool(n)
		if time.Since(p.extraAt) > staleAge {
			p.extra = 0
		}
		target := in.opts.IdleConns + p.extra
		if p.refusals > 0 {
			target = 1
		}
		if p.size >= target || len(n.Keys) > 0 || !in.accepts(n) || time.Now().Before(p.retryAt) {
			continue
		}
		total += target - p.size
		if neediest == nil || p.size < e.pools[neediest].size {
			neediest = n
		}
	}
	return total, neediest
}
