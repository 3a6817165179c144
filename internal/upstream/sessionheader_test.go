package upstream

import (
	"bytes"
	"net/netip"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

func sessionField(value []byte) http1.Field {
	return http1.Field{Name: []byte("mcp-session-id"), Value: value}
}

func FuzzBackendGetsItsSessionIDBack(f *testing.F) {
	for _, id := range []string{"3f2a", "a.b.c", ".", "kz", "kz9e3779b97f4a7c15.looks-pinned"} {
		f.Add([]byte(id), uint16(80))
	}
	f.Fuzz(func(t *testing.T, id []byte, port uint16) {
		if len(id) == 0 {
			return
		}
		s, addr := Sticky{SessionHeader: "Mcp-Session-Id"}, netip.AddrPortFrom(netip.IPv6Loopback(), port)
		issued := sessionField(s.ForClient(sessionField(id), addr))
		if got := s.ForBackend(issued); !bytes.Equal(got, id) {
			t.Errorf("the backend issued %q, and gets %q", id, got)
		}
		r := s.RequestOf(netip.IPv6Loopback(), &session.Request{Fields: []http1.Field{issued}})
		if r.Pin != endpointID(addr) || r.NewSession {
			t.Errorf("%q leads to %+v, want the endpoint %x", issued.Value, r, endpointID(addr))
		}
	})
}

func TestSessionIDWithoutPinPassesUnchanged(t *testing.T) {
	s := Sticky{SessionHeader: "Mcp-Session-Id"}
	for _, id := range []string{"3f2a", "kz12.a", "kz9e3779b97f4a7c1x.a", "kz9e3779b97f4a7c15.", "kz9e3779b97f4a7c15", "kz0000000000000000.a"} {
		field := sessionField([]byte(id))
		r := s.RequestOf(netip.IPv6Loopback(), &session.Request{Fields: []http1.Field{field}})
		if got := s.ForBackend(field); string(got) != id || r.Pin != 0 || r.NewSession {
			t.Errorf("%q: the backend gets %q, and the request is %+v", id, got, r)
		}
	}
}
