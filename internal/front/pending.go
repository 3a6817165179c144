package front

import (
	"bytes"
	"net/http"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// To a client, a handshake that waits for a backend or a login server looks the same as one at a frozen member. So the
// gateway sends keepalives meanwhile. A relaying member gets 102 responses. A client gets them on a second connection
// (see [waitProbe]), because browsers hide interim responses and some proxies take them for final ones.

const (
	// waitHeader carries the token by which a client identifies its pending handshake. The response to a probe echoes
	// it.
	waitHeader = "Kz-Wait"
	// waitInterval is the time between two keepalives. Clients and relays time out after three times as long.
	waitInterval = time.Second
)

var processing = []byte("HTTP/1.1 102 Processing\r\n\r\n")

// PendingHandshakes indexes a gateway's unanswered handshakes by the tokens of their clients. It is safe for any
// goroutine, and the zero value is empty.
type PendingHandshakes struct {
	mu      sync.Mutex
	byToken map[string]*pendingHandshake
}

// A pendingHandshake is an unanswered handshake whose sender wants keepalives while it waits.
type pendingHandshake struct {
	// These fields are set if the handshake comes directly from a client.
	index *PendingHandshakes
	token string
	probe *waitProbe // probe is the second connection, on which the client receives keepalives. index.mu protects it.

	// stopTimer stops the periodic 102 responses. It is set only if another cluster member has proxied the handshake.
	stopTimer func()
}

// notePending starts the keepalives for a WebSocket handshake, if its sender wants them. Further calls for the same
// handshake do nothing.
func (x *exchange) notePending(head *http1.Request) {
	if x.pending != nil {
		return
	}
	if isStraightFromRelay(head) {
		x.pending = new(pendingHandshake)
		x.pending.reportTo(x.t, x.w.Loop)
	} else if token := waitToken(head); session.IsClientToken(token) {
		x.pending = x.w.options.Pending.add(string(token))
	}
}

// restorePending restarts the keepalives for an unanswered handshake after a binary upgrade.
func (rc *requestContext) restorePending() {
	if rc.status != 0 || rc.retryLen == 0 || rc.x == nil {
		return
	}
	var head http1.Request
	if n, err := head.Parse(bytes.Clone(rc.x.in.bytes()), rc.w.options.Head); n > 0 && err == nil && head.IsUpgrade() {
		rc.x.notePending(&head)
	}
}

// endPending stops the keepalives of a handshake, because its response begins or the connection ends.
func (x *exchange) endPending() {
	x.pending.end()
	x.pending = nil
}

// takePending detaches and returns the keepalives of the current handshake, or nil. The caller must end them.
func (x *exchange) takePending() *pendingHandshake {
	h := x.pending
	x.pending = nil
	return h
}

// isStraightFromRelay reports whether the request comes directly from another cluster member, with no HTTP proxy in
// between. Members send "Connection: close", which a proxy would have replaced.
func isStraightFromRelay(head *http1.Request) bool {
	return IsRelayed(head) && head.Minor > 0 && head.HasToken("Connection", "close")
}

// waitToken returns the token with which the client can ask, on a second connection, whether this handshake is still
// pending, or nil. Browsers send it in the query parameter .kh, which older gateways also hide from the backend.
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

// end stops the keepalives. h may be nil.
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

// attach registers probe with the handshake that has its token, replacing any earlier probe. It reports whether there
// is such a handshake.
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

// A waitProbe is a streaming response, on a client's second connection, that sends a keepalive each second while the
// client's handshake is pending. It skips the admission rules: it reveals nothing without the handshake's token, and
// each handshake has at most one probe. A binary upgrade closes it, and the client sends another.
type waitProbe struct {
	t     session.Transport
	index *PendingHandshakes
	token string
}

var (
	waitProbeFields = FieldsOf([]byte("Cache-Control:no-store\nAccess-Control-Allow-Origin:*\nAccess-Control-Expose-Headers:" + waitHeader + "\n"))
	// waitComment is the keepalive: an empty comment in an event stream, the content type that proxies are least likely
	// to buffer.
	waitComment = []byte(":\n\n")
)

const waitStreamHead = "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nX-Accel-Buffering: no\r\nConnection: close\r\n"

// serveWaitProbe starts a [waitProbe]. It responds with 204 if no pending handshake has the token. The handshake may
// still be in transit, or at another member behind the same load balancer.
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

// Timeout sends the next keepalive, or closes the connection if the handshake is over or a newer probe has replaced p.
func (p *waitProbe) Timeout() {
	if !p.index.isAttached(p) {
		p.t.Close()
		return
	}
	p.t.Write(waitComment)
	p.t.SetTimeout(waitInterval)
}

// Data resets the connection, because the client must send nothing after its request.
func (p *waitProbe) Data([]byte) { p.t.Abort() }

// EOF closes the connection when the client has closed its side.
func (p *waitProbe) EOF() { p.t.Close() }

// Drained does nothing, because keepalives never wait for the send queue to empty.
func (p *waitProbe) Drained() {}

// Closed does nothing, because a probe has no resources to release.
func (p *waitProbe) Closed(error) {}
