package front

import (
	"bytes"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// Subprotocols are what a service speaks inside WebSockets. The zero value agrees to
// none, and admits everybody.
type Subprotocols struct {
	Own    []string // of the service itself; an empty one admits other clients
	Pass   bool     // other clients get the first subprotocol they offer
	Passed []string // only these, for Pass; nil is any
}

// choose picks the subprotocol of a conversation from the list a client
// offers; ok is false when the client has to be refused. A service's own
// subprotocols come first, in the service's order (protocol.md §1.7).
func (s *Subprotocols) choose(offered []byte) (protocol string, ok bool) {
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

// offeredBy is the list of subprotocols that a request offers, over all its
// lines (RFC 6455 §11.3.4).
func offeredBy(r *http1.Request) []byte {
	const header = "Sec-WebSocket-Protocol"
	if r.Count(header) < 2 {
		line, _ := r.Header(header)
		return line
	}
	var lines [][]byte
	r.Each(header, func(line []byte) bool { lines = append(lines, line); return true })
	return bytes.Join(lines, []byte{','})
}
