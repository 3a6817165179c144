package upstream

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"syscall"
)

// Behind a virtual IP, such as the ClusterIP of a Kubernetes Service, each connection may reach another server, and one
// that has stopped is still chosen for a moment. With Options.Redials, a refusal therefore says nothing about the
// endpoint until that many further connections have been refused too.

// MayBeVirtualIP reports whether a new connection to the same endpoint may reach another server.
func (p *Pool) MayBeVirtualIP() bool { return p.o.Redials > 0 }

// takeRedial reports whether l, whose dial has ended with err, should dial its endpoint again, and counts that.
func (l *Lease) takeRedial(f Failure, err error) bool {
	e := l.endpoint
	if !l.pool.MayBeVirtualIP() || e.IsRelayed() || e.lastConnect.load() == refused { // then all redials have been refused before
		return false
	}
	switch r := l.retryState(); {
	case errors.Is(err, syscall.ECONNREFUSED):
		r.redials++
		if r.redials <= l.pool.o.Redials {
			return true
		}
		r.redials = 0
	case isLost(err) && !r.wasLost && !r.hasAttempted() && len(l.pool.Endpoints()) == 1:
		// The server may have received the handshake, so it is resent only once. With a single endpoint, it has to go to the same
		// address.
		r.wasLost = true
		e.Dropped()
		if f == HandshakeFailed {
			l.noteReceived()
		}
		return true
	}
	return false
}

// isLost reports whether the server has ended a connection that its kernel had accepted.
func isLost(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// withRedials returns a probe that is repeated up to n times while it is refused.
func withRedials(probe ProbeFunc, n int) ProbeFunc {
	return func(ctx context.Context, addr netip.AddrPort) error {
		err := probe(ctx, addr)
		for i := 0; i < n && errors.Is(err, syscall.ECONNREFUSED) && ctx.Err() == nil; i++ {
			if next := probe(ctx, addr); next == nil || ctx.Err() == nil { // a refusal says more than a timeout
				err = next
			}
		}
		return err
	}
}
