package front

import (
	"bytes"
	"slices"
	"strings"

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
	others := slices.Index(s.Own, "")
	preferred := s.Own // to any that has been found
	if others >= 0 {
		preferred = s.Own[:others]
	}
	if len(preferred) > 0 {
		eachProtocol(offered, func(name string) bool {
			if i := slices.Index(preferred, name); i >= 0 {
				protocol, preferred = preferred[i], preferred[:i]
			}
			return len(preferred) > 0
		})
	}
	if protocol != "" {
		return protocol, true
	}
	return s.pass(offered), others >= 0 || len(s.Own) == 0
}

// offer gives the subprotocols that a back end may choose from, in the order of preference.
func (s *Subprotocols) offer(offered []byte) (protocols []string, ok bool) {
	offered, _, _ = headers.CutToken(offered, s.TokenMarker)
	chosen, ok := s.choose(offered)
	if chosen == "" || slices.Contains(s.Own, chosen) {
		return listOf(chosen), ok
	}
	protocols = make([]string, 0, min(bytes.Count(offered, []byte{','}), len(offered)/2)+1)
	eachProtocol(offered, func(name string) bool {
		if s.Passed == nil || slices.Contains(s.Passed, name) {
			protocols = append(protocols, name)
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
	eachProtocol(offered, func(name string) bool {
		if fits(name) {
			found = strings.Clone(name) // a session keeps it
		}
		return found == ""
	})
	return found
}

// eachProtocol is [wsx.EachProtocol] with strings, which share one allocation.
func eachProtocol(offered []byte, fn func(name string) bool) {
	text := string(offered)
	wsx.EachProtocol(offered, func(name []byte) bool {
		start := cap(offered) - cap(name)
		return fn(text[start : start+len(name)])
	})
}
