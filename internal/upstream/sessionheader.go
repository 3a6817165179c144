package upstream

import (
	"bytes"
	"fmt"
	"net/netip"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A backend that issues a session ID in a response header cannot be found by hashing that ID. So the client gets the ID
// with a pin in front, which names the endpoint, and the backend gets it back without:
//
//	Mcp-Session-Id: kz9e3779b97f4a7c15.3f2a8c
//
// Every member can read a pin, and none has to remember a session.
const (
	pinPrefix = "kz"
	pinDigits = 16
)

// ForClient returns the value to send to the client for a response header from the endpoint at addr. It adds the pin to
// the session header, and leaves others unchanged.
func (s *Sticky) ForClient(f http1.Field, addr netip.AddrPort) []byte {
	if !s.isSessionHeader(f) || len(f.Value) == 0 {
		return f.Value
	}
	return fmt.Appendf(nil, "%s%0*x.%s", pinPrefix, pinDigits, endpointID(addr), f.Value)
}

// ForBackend returns the value to send to the backend for a request header. It strips the pin from the session header, and
// leaves others unchanged.
func (s *Sticky) ForBackend(f http1.Field) []byte {
	if !s.isSessionHeader(f) {
		return f.Value
	}
	_, id := cutPin(f.Value)
	return id
}

func (s *Sticky) isSessionHeader(f http1.Field) bool {
	return s.SessionHeader != "" && http1.EqualFold(f.Name, s.SessionHeader)
}

// cutPin splits the value of a session header. Without a pin, the endpoint is 0 and the whole value is the ID.
func cutPin(value []byte) (endpoint uint64, id []byte) {
	pin, id, _ := bytes.Cut(value, []byte("."))
	digits, hasPrefix := bytes.CutPrefix(pin, []byte(pinPrefix))
	if !hasPrefix || len(digits) != pinDigits || len(id) == 0 {
		return 0, value
	}
	endpoint = parseHex(digits)
	if endpoint == 0 {
		return 0, value
	}
	return endpoint, id
}
