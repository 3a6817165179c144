package backends

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// hasOwnPort reports whether kz:connect.probe.port sends the check elsewhere than the backend's clients.
func (p prober) hasOwnPort() bool {
	o := &p.service.Upstream().Check
	return o.Port != 0 && (o.Port != p.service.Carrier(p.uri).URI.Port || o.IsPlain)
}

// atOwnPort returns the prober and the address for kz:connect.probe.port of the backend at addr. That port gets no
// PROXY header. It gets the backend's TLS, with the same server name, unless kz:connect.probe.tls is off.
func (p prober) atOwnPort(addr netip.AddrPort) (prober, netip.AddrPort) {
	o, path, proxy := &p.service.Upstream().Check, *p.path, p.proxyFor(p.service, p.uri)
	p.uri.Port, p.path, p.preamble = o.Port, &path, nil
	if o.IsPlain {
		path.TLS = nil
	}
	if proxy != nil { // addr is that of the forward proxy
		path.Proxy = proxy.to(p.uri.Authority())
		return p, addr
	}
	return p, netip.AddrPortFrom(addr.Addr(), uint16(o.Port))
}

// checkOwnPort runs the health check at kz:connect.probe.port. That port does not show whether clients can connect, so
// the backend's port is tried too, in two cases: before a pass lets a backend in, and when the check's port is
// unreachable, since only an unreachable backend may cause a relay or hold clients. A backend that keeps passing or
// keeps answering with an error gets no such connection, which a database would count as an aborted login.
func (p prober) checkOwnPort(ctx context.Context, addr netip.AddrPort) error {
	connect := sync.OnceValue(func() error { return p.staysOpen(ctx, addr) })
	if left, isLimited := runclock.Left(ctx); isLimited { // a connect to a filtered port takes all the time
		defer time.AfterFunc(left/2, func() { _ = connect() }).Stop()
	}
	own, ownAddr := p.atOwnPort(addr)
	err := own.check(ctx, ownAddr)
	if _, hasResponded := errors.AsType[upstream.BadResponse](err); hasResponded {
		return own.failure(err)
	}
	if errors.Is(err, upstream.ErrNoResponse) || outage.Exhausted(err) || err == nil && upstream.IsRoutineProbe(ctx) {
		return err
	}
	if connectErr := connect(); connectErr != nil || err == nil {
		return connectErr
	}
	return own.failure(err)
}

// failure returns err with the port of the check, since the reason is shown beside the backend's own port.
func (p prober) failure(err error) error {
	return upstream.BadResponse(fmt.Sprintf("its health check at port %d fails: %s", p.uri.Port, outage.Reason(err)))
}
