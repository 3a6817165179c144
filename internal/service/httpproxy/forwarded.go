package httpproxy

import (
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// forwards reports whether use-forwarded lets a field of the client pass as it is.
func (s *site) forwards(name []byte) bool {
	switch s.h.o.Forwarded {
	case Exclude:
		return !headers.ResemblesForwarding(name)
	case Inject:
		return !headers.ResemblesForwarding(name) || headers.IsForwarding(name) && !headers.Injected.Replaces(name)
	}
	return true
}

// appendForwarded tells the backend who the client is, if use-forwarded says so.
func (s *site) appendForwarded(dst []byte, v session.Visit, r *http1.Request, host []byte, secure bool) []byte {
	if s.h.o.Forwarded != Inject {
		return dst
	}
	return headers.Injected.AppendLines(dst, &headers.Client{
		Addr: v.RemoteAddr().Addr(), Local: v.LocalAddr().Addr(), Host: host, Secure: secure, Relayed: s.relayed(r), Received: r.Headers(),
	})
}
