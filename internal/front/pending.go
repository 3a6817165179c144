package front

import (
	"bytes"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// A handshake that waits for a queue, a backend or a login server looks like one at a frozen member. So the gateway shows
// that it is alive: to a relaying member with 102 responses, and to a client on a second connection (see [waitProbe]),
// because browsers hide interim responses and some proxies take them for final ones.

const (
	// waitHeader has the token of a handshake, and confirms it in the response to a probe.
	waitHeader = "Kz-Wait"
	// waitInterval is the time between two signs of life. Clients and relays allow three times as long.
	waitInterval = time.Second
)

var processing = []byte("HTTP/1.1 102 Processing\r\n\r\n")

// PendingHandshakes indexes a gateway's unanswered handshakes by the tokens of their clients. It is safe for any goroutine,
// and the zero value is empty.
type PendingHandshakes struct {
	mu      sync.Mutex
	byToken map[string]*pendingHandshake
}

// A pendingHandshake is an unanswered handshake whose sender wants signs of life.
type pendingHandshake struct {
	// From a client.
	index *PendingHandshakes
	token string
	probe *waitProbe // the latest; guarded by index.mu

	// From a relay.
	stopTimer func()
}

// notePending is called for each WebSocket handshake, and again after each of its waits.
func (x *exchange) notePending(head *http1.Request) {
	if x.pending != nil {
		return
	}
	if isStraightFromRelay(head) {
		x.pending = new(pendingHandshake)
		x.pending.reportTo(x.t, x.w.Loop)
	} else if token := waitToken(head); session.IsWord(token) {
		x.pending = x.w.options.Pending.add(string(token))
	}
}

// restorePending is notePending for a request that a binary upgrade has brought.
func (v *visit) restorePending() {
	if v.status != 0 || v.retryLen == 0 || v.x == nil {
		return
	}
	var head http1.Request
	if n, err := head.Parse(bytes.Clone(v.x.heldBytes()), v.w.options.Head); n > 0 && err == nil && head.IsUpgrade() {
		v.x.notePending(&head)
	}
}

// endPending is called when the response begins, or the connection ends.
func (x *exchange) endPending() {
	x.pending.end()
	x.pending = nil
}

// isStraightFromRelay reports whether another member has sent head with no HTTP proxy in between, which would have
// replaced the relay's Connection header.
func isStraightFromRelay(head *http1.Request) bool {
	return IsRelayed(head) && head.Minor > 0 && head.HasToken("Connection", "close")
}

// waitToken returns the token of a handshake, or nil. Browsers send it in .kh, which older gateways keep from the backend too.
func waitToken(head *http1.Request) []byte {
	token, ok := head.Header(waitHeader)
	if !ok && len(head.RawQuery) > 0 {
		_, token, _ = bytes.Cut(head.RawQuery, []byte(".kh=wait_"))
		token, _, _ = bytes.Cut(token, []byte("&"))
	}
	return token
}

func (h *pendingHandshake) reportTo(relay session.Transport, loop session.Loop) {
	h.stopTimer = loop.After(waitInterval, func() {
		relay.Write(processing)
		h.reportTo(relay, loop)
	})
}

// end stops the signs of life. h may be nil.
func (h *pendingHandshake) end() {
	switch {
	case h == nil:
	case h.index == nil:
		h.stopTimer()
	default:
		h.index.remove(h)
	}
}

func (p *PendingHandshakes) add(token string) *pendingHandshake {
	h := &pendingHandshake{index: p, token: token}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byToken == nil {
		p.byToken = make(map[string]*pendingHandshake)
	}
	p.byToken[token] = h
	return h
}

func (p *PendingHandshakes) remove(h *pendingHandshake) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byToken[h.token] == h {
		delete(p.byToken, h.token)
	}
}

// attach makes probe the only one of its handshake, and reports whether that is pending.
func (p *PendingHandshakes) attach(probe *waitProbe) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	h := p.byToken[probe.token]
	if h != nil {
		h.probe = probe
	}
	return h != nil
}

func (p *PendingHandshakes) isAttached(probe *waitProbe) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	h := p.byToken[probe.token]
	return h != nil && h.probe == probe
}
