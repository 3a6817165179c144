package backendrelay

import (
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
	"github.com/kzfast/kzfast/internal/util/runclock"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	// connectTimeout is shorter than the other member's timeout, so that this member detects an unresponsive backend.
	connectTimeout = session.DialTimeout - time.Second
	// setupTimeout bounds the time from the TLS handshake with the other member to the splice. A backend's
	// TLSTimeout is added to it.
	setupTimeout = 2 * session.DialTimeout
	finishPoll   = 50 * time.Millisecond
)

// Serve accepts the relay connections of other members on the loops of e.
func (r *Relays) Serve(c *cluster.Cluster, e *engine.Engine) {
	c.HandleBackendRelays(func(config *tls.Config) func(net.Conn) {
		open := engine.NewHandshaker(config, engine.HandshakeOptions{}).Open(func(t *engine.TLS) engine.Handler {
			k := r.newLink(t.Loop())
			k.member.Conn = t
			t.SetTimeout(setupTimeout)
			return &k.member
		})
		var turn atomic.Uint32
		return func(conn net.Conn) {
			if fd := inherit.Copy(conn); fd > 0 {
				e.Loop(int(turn.Add(1)%uint32(e.NumLoops()))).Adopt(fd, open)
			}
		}
	})
}

// RelayedConns returns the number of connections that this member relays for others.
func (r *Relays) RelayedConns() int { return int(r.links.Load()) }

// Finish waits until the other members have closed all connections that this member relays for them, or until the
// deadline.
func (r *Relays) Finish(ctx context.Context, deadline time.Time) {
	for r.links.Load() > 0 && ctx.Err() == nil && time.Now().Before(deadline) {
		tasks.Pause(ctx, finishPoll)
	}
}

type linkState uint8

const (
	reading    linkState = iota // The relay request is being read.
	dialing                     // The backend is being dialed.
	confirming                  // The other member has yet to echo dialer.RelayReady.
	spliced
)

// A link relays a connection from another member to a backend, on one event loop. It is not a client of this member: no
// access rule applies, and it counts as a backend connection but not against the backend's limit.
type link struct {
	relays   *Relays
	loop     *engine.Loop
	member   memberEnd
	backend  backendEnd
	state    linkState
	head     []byte // head buffers the incomplete request.
	request  request
	service  *ServiceState
	lease    upstream.Lease // lease is held only during the dial.
	path     session.Path   // path is set only during the dial.
	ended    func()         // ended removes the connection from the backend's count.
	began    time.Time
	deadline time.Time // deadline ends the wait for a backend whose dials are paced.
}

func (r *Relays) newLink(loop *engine.Loop) *link {
	k := &link{relays: r, loop: loop, ended: func() {}}
	k.member.link, k.backend.link = k, k
	transport.Splice(&k.member.SpliceEnd, &k.backend.SpliceEnd)
	return k
}

func (k *link) readRequest(p []byte) {
	k.head = append(k.head, p...)
	if complete, err := k.request.decode(k.head); err != nil || complete && !k.dial() {
		k.member.Conn.Abort()
	}
}

// dial starts connecting to the requested address. It reports false if this member does not offer the address, or is
// full.
func (k *link) dial() bool {
	all := k.relays.active.Load()
	b := all.backends[k.request.key]
	if b == nil || all.isFull() {
		return false
	}
	endpoints := b.service.reachable()
	i := slices.IndexFunc(endpoints, func(e *upstream.Endpoint) bool { return e.Backend == b.Backend && e.Addr == k.request.addr })
	if i < 0 {
		k.relays.wake() // Check our advertisement, which may still list this address.
		return false
	}
	k.state, k.service, k.path, k.head = dialing, b.service.State, b.path, nil
	k.member.Conn.SetTimeout(setupTimeout + b.path.TLSTimeout)
	k.lease = b.service.Pool.NewLease(upstream.Request{})
	k.lease.Bind(endpoints[i])
	k.deadline = runclock.Now().Add(connectTimeout)
	k.attempt().Start()
	return true
}

func (k *link) attempt() upstream.Attempt {
	return upstream.Attempt{Lease: &k.lease, Loop: k.loop, Caller: k}
}

// OnAcquired implements [upstream.Caller]. It exempts the link from the backend's connection limit.
func (k *link) OnAcquired(error) bool {
	k.lease.Idle()
	return true
}

func (k *link) BeginWait() (time.Time, bool) { return k.deadline, true }

func (k *link) Dial() {
	to := k.lease.DialInfo(k.path)
	to.Preamble, to.Timeout, k.began = k.request.prefix, connectTimeout, time.Now()
	dialer.Dial(k.loop, to, func(t session.Transport) session.Handler {
		k.backend.Conn = t
		return &k.backend
	})
}

// MayRetry reports false and fails the link, because the other member chooses the next endpoint.
func (k *link) MayRetry(err error) bool {
	k.relays.wake()
	k.OnUnserved(err)
	return false
}

func (k *link) OnUnserved(err error) { k.backend.ClosedAfterData(err) }

func (k *link) count(delta int64) {
	k.relays.links.Add(delta)
	k.service.links.Add(delta)
}

// release ends the link when both connections have closed.
func (k *link) release() {
	if k.member.Conn == nil && k.backend.Conn == nil && k.state >= confirming {
		k.ended()
		k.count(-1)
	}
}

// A memberEnd handles the connection from the other member.
type memberEnd struct {
	transport.SpliceEnd
	link *link
}

func (e *memberEnd) Data(p []byte) {
	switch k := e.link; {
	case k.state == spliced:
		e.SpliceEnd.Data(p)
	case k.state == reading:
		k.readRequest(p)
	case k.state == confirming && p[0] == dialer.RelayReady && k.backend.Conn != nil:
		k.state = spliced
		e.Conn.SetTimeout(0)
		k.backend.Conn.Resume()
		if len(p) > 1 {
			e.SpliceEnd.Data(p[1:])
		}
	default:
		e.Conn.Abort()
	}
}

func (e *memberEnd) EOF() {
	if e.link.state != spliced {
		e.Conn.Abort()
		return
	}
	e.SpliceEnd.EOF()
}

func (e *memberEnd) Timeout() { e.Conn.Abort() }

func (e *memberEnd) Closed(err error) {
	if e.link.state != spliced {
		err = cmp.Or(err, io.ErrUnexpectedEOF) // An error aborts a dial in progress.
		if e.link.backend.Conn == nil {
			e.link.lease.Release() // The lease may still be queued.
		}
	}
	e.ClosedAfterData(err)
	e.link.release()
}

// A backendEnd handles the connection to the backend.
type backendEnd struct {
	transport.SpliceEnd
	link *link
}

func (e *backendEnd) Connected() {
	k := e.link
	k.state = confirming
	k.lease.Connected(time.Since(k.began))
	k.ended, k.path, k.request.prefix = k.lease.Detach(), nil, nil
	k.count(1)
	e.Conn.Pause()
	if k.member.Conn != nil {
		k.member.Conn.Send([]byte{dialer.RelayReady})
	}
}

func (e *backendEnd) Closed(err error) {
	if k := e.link; k.state == dialing && k.member.Conn != nil {
		e.Conn = nil
		k.attempt().Fail(upstream.Unreachable, cmp.Or(err, io.ErrUnexpectedEOF))
		return
	}
	e.ClosedAfterData(err)
	e.link.release()
}
