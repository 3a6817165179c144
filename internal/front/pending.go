package front

import (
	"bytes"
	"net/http"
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

// A waitProbe is a response that streams a sign of life each second while this member holds the handshake with its token.
// It belongs to no service and passes no admission: it reveals nothing to a client without the token, and each handshake,
// which does pass admission, keeps only one probe open. A binary upgrade closes it, and the client sends another.
type waitProbe struct {
	t     session.Transport
	index *PendingHandshakes
	token string
}

var (
	waitProbeFields = fieldsOf([]byte("Cache-Control:no-store\nAccess-Control-Allow-Origin:*\nAccess-Control-Expose-Headers:" + waitHeader + "\n"))
	// waitComment is an empty comment of an event stream, the type that proxies are least likely to buffer.
	waitComment = []byte(":\n\n")
)

const waitStreamHead = "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nX-Accel-Buffering: no\r\nConnection: close\r\n"

// serveWaitProbe responds 204 if the handshake is not here: it may be under way, or at another member behind the same load balancer.
func (x *exchange) serveWaitProbe(req *request) outcome {
	w, token := x.w, req.target.WaitToken()
	r := &w.res
	r.Fields = append(r.Fields, waitProbeFields...)
	r.Add([]byte(waitHeader), token)
	p := &waitProbe{t: x.t, index: w.options.Pending, token: string(token)}
	if !p.index.attach(p) {
		r.Status, r.by = http.StatusNoContent, byNobody
		return answered
	}
	w.Out = append(w.Out[:0], waitStreamHead...)
	for _, f := range r.Fields {
		w.Out = http1.AppendField(w.Out, string(f.Name), f.Value)
	}
	x.t.Write(append(w.Out, "\r\n"...))
	x.served(req.delivery, http.StatusOK, 0, false)
	x.t.SetHandler(p)
	x.recycle()
	p.Timeout()
	return ended
}

// Timeout implements [session.Handler], as the following methods do.
func (p *waitProbe) Timeout() {
	if !p.index.isAttached(p) {
		p.t.Close()
		return
	}
	p.t.Write(waitComment)
	p.t.SetTimeout(waitInterval)
}

func (p *waitProbe) Data([]byte)  { p.t.Abort() }
func (p *waitProbe) EOF()         { p.t.Close() }
func (p *waitProbe) Drained()     {}
func (p *waitProbe) Closed(error) {}
