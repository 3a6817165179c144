package front

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// maxTries bounds the members that are asked for one client.
const maxTries = 3

// relay opens a tunnel to the member of a and sends it the client's request,
// re-rendered for the member's authority and path.
func (x *exchange) relay(req *request, a *Answer) outcome {
	req.purpose = forSession // which a redirect does not
	if then, ok := x.admit(req); !ok {
		return then
	}
	if x.w.endsDryRun(req.route, &req.Request) {
		return ended
	}
	return x.startRelay(req, a)
}

// startRelay is relay for a request that has been admitted.
func (x *exchange) startRelay(req *request, a *Answer) outcome {
	w, route, r := x.w, req.route, req.Head
	y := w.newRelay()
	y.remote, y.port, y.member, y.answer = x.t.RemoteAddr(), x.port, a.Member, buffers.Get(0)
	for _, f := range req.renewed.cookies() {
		y.cookie = http1.AppendField(y.cookie, "Set-Cookie", f.Value)
	}
	if y.renewed = int32(len(y.cookie)); len(a.SetCookie) > 0 {
		y.cookie = http1.AppendField(y.cookie, "Set-Cookie", a.SetCookie)
	}
	if a.AlwaysSetsCookie {
		y.renewed = int32(len(y.cookie))
	}
	y.charged, y.requestID, y.route = slices.Clone(x.admission.charged), x.requestID, route
	if mover := session.Mover(r); mover != "" { // the member greets, and echoes heartbeats
		y.frames.signals = &Signals{Mover: mover}
	}
	y.tried, y.sent, y.early = append(slices.Clip(x.tried), a.Member), bytes.Clone(req.raw), req.headLen
	if y.isReturn = req.purpose&(forReturn|forAck) != 0; w.res.source || y.isReturn && !req.upgrade {
		d := w.res.delivery
		d.own()
		y.source = &d
	}
	w.Out = append(appendRelayed(w.Out[:0], r, a), a.Lines...)
	w.Out = append(append(append(w.Out, RelayedClient+": "...), a.Client...), "\r\n"...)
	host, secure := req.target.PublicAsSent(route)
	if y.isReturn { // which only a login server hears of
		host, _ = req.target.Public(route)
	}
	w.Out = headers.InRelay.AppendLines(w.Out, &headers.Client{Addr: y.remote.Addr(), Host: host, Secure: secure})
	// If the member refuses, it says so to the client and closes.
	w.Out = append(w.Out, "Connection: close\r\n\r\n"...)
	request := bytes.Clone(w.Out)
	y.near.t, y.pending, x.pending = x.t, x.pending, nil
	x.t.SetTimeout(0)
	x.t.SetHandler(&y.near)
	w.Add(y, &route.Route, session.Relays)
	y.Hold(&x.admission.claim)
	w.Identify(y, &req.Request)
	patience := memberSilence
	if y.isTimed = !a.Patient; a.Patient {
		patience = 0
	}
	w.Loop.Dial(session.DialInfo{Addr: a.Dial, Path: a.DialPath, Timeout: memberTimeout}, func(t session.Transport) session.Handler {
		y.far.t = t
		t.Write(request)
		t.SetTimeout(patience)
		return &y.far
	})
	x.recycle()
	return ended
}

// RelayedClient is the header by which a relay tells a member who its client is: the member
// sees the address and the certificate of the relay.
const RelayedClient = headers.RelayedClient

// memberTimeout bounds connecting to another member, after which the next is
// tried.
const memberTimeout = time.Second

// memberSilence bounds the wait for a member's response, connecting included, unless a backend of its own decides on that.
// Each interim response restarts it.
const memberSilence = 3 * waitInterval

// appendRelayed renders the client's request for the member, up to its last lines.
// The member may trust us to name the client: what the client says of that is left out.
func appendRelayed(dst []byte, r *http1.Request, a *Answer) []byte {
	dst = append(append(dst, cmp.Or(a.Method, "GET")...), ' ')
	dst = append(dst, a.Path...)
	if len(r.RawQuery) > 0 {
		dst = append(append(dst, '?'), r.RawQuery...)
	}
	dst = append(dst, " HTTP/1."...)
	dst = append(strconv.AppendInt(dst, int64(r.Minor), 10), "\r\nHost: "...)
	dst = append(append(dst, a.Authority...), "\r\n"...)
	for _, f := range r.Headers() {
		if http1.IsOneOf(f.Name, "Host", RelayedClient, relayedReturn, "Content-Length", "Transfer-Encoding", "Expect") || headers.InRelay.Replaces(f.Name) {
			continue
		}
		dst = append(append(dst, f.Name...), ": "...)
		dst = append(append(dst, f.Value...), "\r\n"...)
	}
	return dst
}

// readResponse waits for the member's response head.
func (y *relay) readResponse(p []byte) {
	y.answer = buffers.Append(y.answer, p)
	end := headEnd(y.answer.B)
	for end >= 0 && interim(statusOf(y.answer.B[:end])) {
		y.answer.B = append(y.answer.B[:0], y.answer.B[end+2:]...)
		end = headEnd(y.answer.B)
		if y.isTimed {
			y.wasHeld = true
			y.far.t.SetTimeout(memberSilence)
		}
	}
	switch {
	case end < 0 && len(y.answer.B) > maxRelayedHead:
		y.far.t.Abort()
		return
	case end < 0:
		return
	}
	status, agrees := statusOf(y.answer.B[:end]), 101
	if y.source != nil {
		agrees = 200
	}
	switch {
	case (status == 503 || y.wasHeld && (status == 502 || status == 504)) && y.retries(), status == 410 && y.isReturn && y.asks():
		far := y.far.t
		y.again()
		far.Abort()
	case status == agrees:
		y.begin(end)
	case y.source != nil && Temporary(status):
		far := y.far.t
		y.giveUp()
		far.Abort()
	default:
		y.refused(end)
	}
}

// begin gives the client the member's answer with our cookie in it, and the member
// what the client has sent since its request. Behind one for events that would be another
// request, which the member must not be asked past our rules.
func (y *relay) begin(end int) {
	y.splice(y.source != nil)
	y.far.t.SetTimeout(0)
	y.near.t.Write(y.answer.B[:end])
	if len(y.cookie) > 0 {
		y.near.t.Write(y.cookie)
	}
	y.near.t.Write(y.answer.B[end : end+2])
	if y.source == nil {
		y.frames.state, y.clientFrames = passOpen, new(wsproto.Cursor)
		y.offerMove()
	}
	if rest := y.answer.B[end+2:]; len(rest) > 0 {
		y.fromServer(rest)
	}
	if early := y.sent[y.early:]; len(early) > 0 && !y.deaf {
		y.fromClient(early)
	}
	y.near.t.Resume()
	y.drop()
}

// offerMove lets a drain of this member move the client, if the response of the other member allows that.
func (y *relay) offerMove() {
	if y.frames.signals == nil {
		return
	}
	var r http1.Response
	if _, err := r.ParseLoose(y.answer.B); err != nil || !allowsSignals(r.Headers()) {
		y.frames.signals = nil
	}
	y.greet(y)
}

// splice opens the relay. deaf says that the client's bytes are dropped.
func (y *relay) splice(deaf bool) {
	if y.open, y.deaf = true, deaf; deaf {
		y.frames.signals = nil
	}
	y.join(&y.Entry, y.near.t, y.far.t, true)
}

// refused passes the member's refusal on, for which it has its time. The client
// must not ask the member for anything past our rules.
func (y *relay) refused(end int) {
	y.splice(true)
	y.far.t.SetTimeout(y.w.options.HeadTimeout)
	y.near.t.Write(y.answer.B[:end])
	y.near.t.Write(y.cookie[:y.renewed])
	y.near.t.Write(y.answer.B[end:])
	y.near.t.Resume()
	y.drop()
}

// asks reports whether the client waits for a member's answer.
func (y *relay) asks() bool { return !y.open && y.State == session.StateOpen && y.near.t != nil }

// retries reports whether another member may be asked for the client.
func (y *relay) retries() bool {
	return y.asks() && !y.isReturn && len(y.tried) < maxTries
}

// again gives the client's connection back to an exchange, which serves the
// request as if it had just come, with the members that were tried left out.
func (y *relay) again() {
	x := y.back()
	x.tried, x.admission.charged, x.admission.ownerRefused = y.tried, y.charged, y.isReturn && y.far.t == nil
	x.requestID = y.requestID
	x.admission.streamLost = y.isReturn && resume.SaysLost(y.answer.B)
	x.t.Resume()
	x.Data(y.sent)
	y.drop()
}

// giveUp tells the client that no member takes it for now.
func (y *relay) giveUp() {
	d := delivery{route: y.route, carrier: session.WebSockets, upgrade: true, close: true}
	if y.source != nil {
		d = *y.source
	}
	x := y.back()
	y.w.res.begin(d)
	y.w.res.by = byNobody
	x.unavailable()
	x.answer()
}

// back is an exchange that has the client's connection again.
func (y *relay) back() *exchange {
	y.ReleaseLimits()
	x := y.w.takeExchange()
	x.t, x.w, x.port, x.state = y.near.t, y.w, y.port, stateReady
	y.near.t, y.pending, x.pending = nil, nil, y.pending
	x.t.SetHandler(x)
	return x
}

// statusOf is the status in a response head, 0 if there is none.
func statusOf(head []byte) int {
	_, status, _ := bytes.Cut(head, []byte(" "))
	n, _ := strconv.Atoi(string(status[:min(len(status), 3)]))
	return n
}

// interim reports whether another response follows one of that status (RFC 9110 §15.2).
func interim(status int) bool { return status >= 100 && status < 200 && status != 101 }

const maxRelayedHead = 16 << 10

// headEnd is the offset of the blank line that ends a head, or -1.
func headEnd(b []byte) int {
	if i := bytes.Index(b, []byte("\r\n\r\n")); i >= 0 {
		return i + 2
	}
	return -1
}

// drop releases what was kept until the member's answer.
func (y *relay) drop() {
	y.pending.end()
	y.pending = nil
	y.w.Reuse.Release(y.answer)
	y.answer = nil
	y.sent, y.cookie, y.tried, y.source, y.route, y.charged, y.requestID = nil, nil, nil, nil, nil, nil, ""
}

// IsRelayed reports whether r says that another member relays it. Any client can say so.
func IsRelayed(r *http1.Request) bool {
	_, ok := r.Header(RelayedClient)
	return ok
}
