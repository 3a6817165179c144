package websocket

import (
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// Subprotocols says which WebSocket subprotocols a service accepts. The zero value selects none, and refuses no
// client.
type Subprotocols struct {
	Own    []string // Own lists the service's subprotocols by preference. An empty name admits clients that offer none of them.
	Pass   bool     // Pass gives a client that offers none of Own the first subprotocol that it does offer.
	Passed []string // Passed restricts Pass to these names. If it is nil, any name is allowed.
	// TokenMarker, if not empty, is a subprotocol name which says that the next name in the client's list is a login
	// token. The service sees neither of them.
	TokenMarker string
}

// Choose picks a session's subprotocol from the list that the client offers. The service's own subprotocols take
// precedence, in the service's order (protocol.md §1.7). ok is false if the client has to be refused.
func (s *Subprotocols) Choose(offered []byte) (protocol string, ok bool) {
	protocols, ok := s.candidates(offered, false)
	if len(protocols) == 0 {
		return "", ok
	}
	return strings.Clone(protocols[0]), ok // Copy the name, so that the session does not retain the whole list.
}

// Offer returns those of the client's subprotocols that a backend may choose from, in order of preference. ok is false
// if the client has to be refused.
func (s *Subprotocols) Offer(offered []byte) (protocols []string, ok bool) {
	return s.candidates(offered, true)
}

// candidates returns the service's most preferred subprotocol among those offered. If there is none, it returns the
// offered names that may be passed to the backend: all if wantsAll is set, and otherwise the first. An empty result
// need not be a refusal, since the client decides whether to go on without a subprotocol (RFC 6455 §4.1). The offer is
// scanned only once, because a hostile client can list 30,000 names.
func (s *Subprotocols) candidates(offered []byte, wantsAll bool) (protocols []string, ok bool) {
	offered, _, _ = headers.CutToken(offered, s.TokenMarker)
	own, passes := s.Own, s.Pass // own shrinks to the names that are preferred to the best match so far.
	if others := slices.Index(own, ""); others >= 0 {
		own, ok = own[:others], true
	}
	acceptsNone := len(own) == 0 && !passes
	if len(offered) == 0 || acceptsNone {
		return nil, ok || len(s.Own) == 0
	}
	text := string(offered) // All names share this one allocation.
	for start, end := wsx.NextItem(offered, 0); start < end; start, end = wsx.NextItem(offered, end) {
		if !passes && len(own) == 0 { // No later item can improve the result.
			break
		}
		name := text[start:end]
		if name == wsx.Subprotocol {
			continue
		}
		if i := slices.Index(own, name); i >= 0 {
			protocols, own, passes, ok = append(protocols[:0], own[i]), own[:i], false, true
		} else if passes && s.mayPass(name) {
			if protocols == nil && wantsAll {
				protocols = make([]string, 0, min(strings.Count(text, ","), len(text)/2)+1)
			}
			protocols = append(protocols, name)
			isOnlyChoice := wantsAll && len(protocols) == 1 && slices.Contains(s.Own, name)
			passes = wantsAll && !isOnlyChoice
		}
	}
	return protocols, ok || len(s.Own) == 0
}

// mayPass reports whether Passed allows the subprotocol.
func (s *Subprotocols) mayPass(name string) bool {
	return s.Passed == nil || slices.Contains(s.Passed, name)
}

// Selected returns the subprotocol to name in the 101 response. If none was chosen and the client has sent a login
// token in its list, that is TokenMarker, because browsers fail a handshake that selects none of their subprotocols.
func (s *Subprotocols) Selected(chosen string, offered []byte) string {
	if _, _, hasToken := headers.CutToken(offered, s.TokenMarker); hasToken && chosen == "" {
		return s.TokenMarker
	}
	return chosen
}

// FirstSubprotocol returns the first offered subprotocol for which fits reports true, or "".
func FirstSubprotocol(offered []byte, fits func(name string) bool) string {
	text := string(offered) // All names share this one allocation.
	for start, end := wsx.NextItem(offered, 0); start < end; start, end = wsx.NextItem(offered, end) {
		if name := text[start:end]; name != wsx.Subprotocol && fits(name) {
			return name
		}
	}
	return ""
}
