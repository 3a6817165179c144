package front

import (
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
	protocols, ok := s.candidates(offered, false)
	if len(protocols) == 0 {
		return "", ok
	}
	return strings.Clone(protocols[0]), ok // a session keeps it
}

// offer gives the subprotocols that a back end may choose from, in the order of preference.
func (s *Subprotocols) offer(offered []byte) (protocols []string, ok bool) {
	return s.candidates(offered, true)
}

// candidates returns the best of the service's own subprotocols that is offered, or else those that may be passed on: all
// of them, or the first. RFC 6455 leaves it to the client what follows from none: browsers fail the connection when they
// have offered any (§4.1). It reads the list once, since that may have 30,000 items.
func (s *Subprotocols) candidates(offered []byte, wantsAll bool) (protocols []string, ok bool) {
	offered, _, _ = headers.CutToken(offered, s.TokenMarker)
	own, passes := s.Own, s.Pass // own has those that are better than any found so far
	if others := slices.Index(own, ""); others >= 0 {
		own, ok = own[:others], true
	}
	if len(offered) == 0 || len(own) == 0 && !passes {
		return nil, ok || len(s.Own) == 0
	}
	text := string(offered) // one allocation for all names
	for start, end := wsx.NextItem(offered, 0); start < end && (passes || len(own) > 0); start, end = wsx.NextItem(offered, end) {
		name := text[start:end]
		if name == wsx.Subprotocol {
			continue
		}
		if i := slices.Index(own, name); i >= 0 {
			protocols, own, passes, ok = append(protocols[:0], own[i]), own[:i], false, true
		} else if passes && (s.Passed == nil || slices.Contains(s.Passed, name)) {
			if protocols == nil && wantsAll {
				protocols = make([]string, 0, min(strings.Count(text, ","), len(text)/2)+1)
			}
			protocols = append(protocols, name)
			passes = wantsAll && (len(protocols) > 1 || !slices.Contains(s.Own, name))
		}
	}
	return protocols, ok || len(s.Own) == 0
}

// selected returns the subprotocol that a client is told of. Browsers fail a handshake that selects none of theirs, so the
// token's marker stands in for none.
func (s *Subprotocols) selected(chosen string, offered []byte) string {
	if _, _, hasToken := headers.CutToken(offered, s.TokenMarker); hasToken && chosen == "" {
		return s.TokenMarker
	}
	return chosen
}

// first is the first subprotocol of a list that fits, empty for none.
func first(offered []byte, fits func(name string) bool) string {
	text := string(offered) // one allocation for all names
	for start, end := wsx.NextItem(offered, 0); start < end; start, end = wsx.NextItem(offered, end) {
		if name := text[start:end]; name != wsx.Subprotocol && fits(name) {
			return name
		}
	}
	return ""
}
