//go:build linux

package backends

import (
	"net/http"
	"slices"
	"strconv"
	"time"
)

// This file has the users who return with the gateway's sticky cookie. It follows backend-selection.md: a user leaves
// a backend only when that has failed for good, or an operator has said so.

const (
	cookieName = "route"
	// backendHeader has the index of the backend in each of its responses.
	backendHeader = "X-Backend"
	// returningEvery is the share of the traffic's clients that keep cookies. It has no factor in common with numHosts.
	returningEvery = 5
)

// A pin is a sticky cookie, and the backend whose response has brought it.
type pin struct {
	cookie  string
	backend *backend
}

// cookieLine returns the Cookie header of a client that is a returning user, or "". Each host has one such user.
func (c *clientConn) cookieLine() string {
	p := c.trial.pins[c.host]
	if !c.returns || p.backend == nil {
		return ""
	}
	c.trial.results[c.id].home = p.backend
	return "Cookie: " + p.cookie + "\r\n"
}

// checkPin judges the backend that has responded to a returning user, and stores the response's cookie.
func (c *clientConn) checkPin(response *http.Response) {
	r := c.trial
	index, err := strconv.Atoi(response.Header.Get(backendHeader))
	if !c.returns || err != nil { // the gateway's own responses name no backend
		return
	}
	at := r.backup
	if index < len(r.backends) {
		at = r.backends[index]
	}
	result := r.results[c.id]
	if home := result.home; home != nil && home != at && !home.mayLoseUser(result.attemptAt) {
		r.w.Failf("user-moved", "%v is pinned to %s, which works, but %s responds", c.marker, backendName(home.index), backendName(index))
	}
	switch cookies := response.Cookies(); {
	case len(cookies) > 0:
		r.pins[c.host] = pin{cookies[0].Name + "=" + cookies[0].Value, at}
	case result.home != at && (response.StatusCode == http.StatusOK || response.StatusCode == http.StatusSwitchingProtocols):
		r.w.Failf("user-unpinned", "%v is served by %s, and gets no cookie for it", c.marker, backendName(index))
	}
}

// mayLoseUser reports whether b has failed or has been taken out, as far as a user's attempt from that time can tell.
func (b *backend) mayLoseUser(attemptAt time.Time) bool {
	if b == b.backup { // checkBackup sends its users home
		return true
	}
	if b.isOver { // users return only during a deploy, and those who are held wait for their own backend
		return b.isDeploying && !(b.Is("deploy", "together") && b.Is("hold", "on"))
	}
	// A handover takes a 503 for a shutdown.
	failsForGood := b.Is("illness", "restarts", "freezes") ||
		b.Is("illness", "fails-fast") && (b.Is("option", "probe") || b.Is("session", "handover"))
	if b.index == 0 && failsForGood && time.Since(b.began) >= b.illnessAt {
		return true
	}
	endsSessions := b.Is("event", "drain") || b.Is("cookie", "moved-by-drains") // only the event drain has a deadline
	if endsSessions && (b.isDraining || b.undrainedAt.After(attemptAt)) {
		return true
	}
	return b.mayTimeOut()
}

// mayTimeOut reports whether an overload may have made the gateway's connects or probes time out.
func (r *trial) mayTimeOut() bool {
	waitsInListenQueue := r.Is("workers", "serial") && r.Is("option", "probe", "tls") // a probe, or a TLS handshake
	return (r.Is("listen-queue", "short") || waitsInListenQueue) && slices.ContainsFunc(r.results, result.wasDelayed)
}

// isHomeOf reports whether the client's cookie has brought it to b, rather than the policy.
func (b *backend) isHomeOf(m marker) bool { return b.results[m.id].home == b }
