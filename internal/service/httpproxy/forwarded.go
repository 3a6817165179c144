package httpproxy

import (
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/transport"
)

// forwards reports whether the value m of use-forwarded lets the client's header with this name pass unchanged.
func forwards(m mode.Forwarded, name []byte) bool {
	switch m {
	case mode.Exclude:
		return !headers.ResemblesForwarding(name)
	case mode.Inject:
		return !headers.ResemblesForwarding(name) || headers.IsForwarding(name) && !headers.Injected.Replaces(name)
	}
	return true
}

// checksHosts reports whether the hosts in the Forwarded and X-Forwarded-Host headers of r must be among the service's
// own hosts. There is no check if the gateway neither writes nor trusts these headers, because they may then come from
// a proxy that the configuration does not mention.
func (s *acceptHandler) checksHosts(r *http1.Request) bool {
	o := &s.h.o
	return !o.Hosts.Any && (o.Forwarded == mode.Inject || o.BehindProxies || s.relayed(r))
}

// receivedFields returns the header fields of r, without any forwarded hosts that the service does not allow, and
// without the X-Forwarded-For of a member that has relayed r, which only repeats Options.Relayed.
func (s *acceptHandler) receivedFields(r *session.Request) []http1.Field {
	fields := r.Head.Headers()
	if s.relayed(r.Head) {
		fields = slices.DeleteFunc(slices.Clone(fields), func(f http1.Field) bool { return http1.EqualFold(f.Name, headers.ForwardedFor) })
	}
	if !s.checksHosts(r.Head) {
		return fields
	}
	hosts := s.h.o.Hosts.From(r.Client != nil && r.Client.Peer().Trusted)
	fields, _ = hosts.Filter(fields, r.Host)
	return fields
}

// isFromTrustedProxy reports whether the client's address was taken from a forwarding header.
func isFromTrustedProxy(client session.Transport) bool {
	return client != nil && client.Peer().Source == transport.Header
}
