package proxy

import "github.com/kzfast/kzfast/internal/session"

// logAttempt tells the access log of the dial that has just ended. err is nil unless it has failed.
func (p *pair) logAttempt(err error) { p.logBackend(p.lease.LogEntry(clock()-p.began, err)) }

// logBackend adds u to the client's line of the access log. It keeps u while the client waits for its handshake.
func (p *pair) logBackend(u session.BackendUse) {
	if p.awaitsResponse() {
		p.handshake.backend.Add(u)
	} else {
		p.w.LogBackend(p.near, u)
	}
}
