package front

import (
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// Subprotocols are what a service speaks inside WebSockets. The zero value agrees to
// none, and admits everybody.
type Subprotocols struct {
	Own    []string // of the service itself; an empty one admits other clients
	Pass   bool     // other clients get the first subprotocol they offer
	Passed []string // only these, for Pass; nil is any
	// TokenMarker is the subprotocol behind which a client may offer its login token; "" for none. A service sees neither.
	TokenMarker string
}

// choose picks the subprotocol of a conversation from the list a client
// offers; ok is false when the client has to be refused. A service's own
// subprotocols come first, in the service's order (protocol.md §1.7).
func (s *Subprotocols) choose(offered []byte) (protocol string, ok bool) {
	offered, _, _ = headers.CutToken(offered, s.TokenMarker)
	for _, own := range s.Own {
		if own == "" {
			return s.pass(offered), true
		}
		if first(offered, func(name string) bool { return name == own }) != "" {
			return own, true
		}
	}
	return s.pass(offered), len(s.Own) == 0
}

// offer gives the subprotocols that a back end may choose from, in the order of preference.
func (s *Subprotocols) offer(offered []byte) (protocols []string, ok bool) {
	offered, _, _ = headers.CutToken(offered, s.TokenMarker)
	chosen, ok := s.choose(offered)
	if chosen == "" || slices.Contains(s.Own, chosen) {
		return listOf(chosen), ok
	}
	wsx.EachProtocol(offered, func(name []byte) bool {
		if s.Passed == nil || slices.Contains(s.Passed, string(name)) {
			protocols = append(protocols, string(name))
		}
		return true
	})
	return protocols, ok
}

// selected returns the subprotocol that a client is told of. Browsers fail a handshake that selects none of theirs, so the
// token's marker stands in for none.
func (s *Subprotocols) selected(chosen string, offered []byte) string {
	if _, _, hasToken := headers.CutToken(offered, s.TokenMarker); hasToken && chosen == "" {
		return s.TokenMarker
	}
	return chosen
}

func listOf(protocol string) []string {
	if protocol == "" {
		return nil
	}
	return []string{protocol}
}

// pass is the first subprotocol the client offers that may be passed on, empty
// for none. RFC 6455 leaves it to the client what follows from that: browsers
// fail the connection when they have offered any (§4.1).
func (s *Subprotocols) pass(offered []byte) string {
	if !s.Pass {
		return ""
	}
	return first(offered, func(name string) bool { return s.Passed == nil || slices.Contains(s.Passed, name) })
}

// first is the first subprotocol of a list that fits, empty for none.
func first(offered []byte, fits func(name string) bool) (found string) {
	wsx.EachProtocol(offered, func(name []byte) bool {
		if fits(string(name)) {
			found = string(name)
		}
		return found == ""
	})
	return found
}
