package websocket

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// A dialed is the state of a WebSocket to a backend, in which the gateway has the client's role (RFC 6455 §4.1, §5.3).
type dialed struct {
	*session.Dialing
	handshake *wsproto.Handshake   // handshake is the handshake in progress. It is nil once the backend has accepted it.
	offer     *offer               // offer is nil unless the handshake in progress has asked for independently compressed messages.
	cause     error                // cause is why the connection has ended; see [session.Dialed].
	mask      [4]byte              // mask is the masking key of the data frame that is being sent in chunks.
	terms     wsproto.DeflateTerms // terms are the backend's answer to [wsproto.Handshake].Offer. An upgrade does not save them.
	// deflates is set if the backend has negotiated permessage-deflate.
	deflates bool
	reached  bool // The backend has accepted the connection.

	isRedirected bool
	isDefault    bool // The handshake is the same for every client of this backend, except for its key.

	hasReportedFailure bool // The backend, another gateway, has signaled that its Close frame stands for a failure.
	hasBareEOF         bool // The backend has sent a FIN between messages, without a Close frame.
}

// An offer tracks a request for independently compressed messages, which may take a second handshake; see
// [session.Dialing.PauseDeflate].
type offer struct {
	first     *session.Dialing // first is the configured backend. Even after a redirect, the next client begins there.
	to        session.DialInfo // to is where to dial again without the offer.
	isRefused bool             // The backend rejected the offer with 400, and the retry without it is pending.
}

// These decoder limits apply to the messages of a backend. They set no maximum size, which the receiving client may
// enforce itself.
var (
	dialedLimits   = wsproto.Limits{Client: true, MaxMessage: -1}
	deflatedLimits = wsproto.Limits{Client: true, MaxMessage: -1, RSV1: true}
)

// AgentLine is the default User-Agent header of a handshake with a backend.
const AgentLine = "User-Agent: " + http1.Agent + "\r\n"

var agent = []byte(AgentLine)

// Dial opens a WebSocket to a backend with the options d, and offers protocol unless it is empty. recv gets the
// session's events. The session ends unless the response is a valid 101 or a redirect that d follows.
func Dial(w *session.Worker, to session.DialInfo, d *session.Dialing, protocol string, recv session.Receiver) *Conn {
	if protocol != "" {
		return DialHandshake(w, to, d, &wsproto.Handshake{Protocols: []string{protocol}}, recv)
	}
	s := newBackendConn(w, new(wsproto.Handshake), recv)
	s.extra.dialed.isDefault = true
	s.dial(w, to, d)
	return s
}

// DialHandshake is like [Dial], but sends the caller's handshake. Its Target (with Host) and its Lines, if set, replace
// the defaults. hs must not change until recv is told that the backend has connected or closed. If the backend agrees to
// compression (see [DeflateTerms]), recv gets messages still compressed, and may send compressed ones.
func DialHandshake(w *session.Worker, to session.DialInfo, d *session.Dialing, hs *wsproto.Handshake, recv session.Receiver) *Conn {
	s := newBackendConn(w, hs, recv)
	s.dial(w, to, d)
	return s
}

// newBackendConn returns a WebSocket that has yet to dial its backend and send the handshake hs.
func newBackendConn(w *session.Worker, hs *wsproto.Handshake, recv session.Receiver) *Conn {
	if hs.Lines == nil {
		hs.Lines = agent
	}
	all := new(struct { // One allocation takes less memory than three.
		conn   Conn
		extra  extra
		dialed dialed
	})
	s := &all.conn
	s.Entry, s.recv, s.extra = w.BackendEntry(), recv, &all.extra
	all.extra.dialed, all.dialed.handshake = &all.dialed, hs
	s.silence.heard(w)
	return s
}

func (s *Conn) dial(w *session.Worker, to session.DialInfo, d *session.Dialing) {
	hs := s.extra.dialed.handshake
	s.extra.dialed.Dialing = d
	if hs.Target == "" {
		hs.Host, hs.Target = d.Host, d.Target
	}
	hs.Key, s.extra.dialed.reached = newKey(w), false
	hs.Deflate = hs.Deflate && !d.CannotDeflate.Load()
	connectTimeout := cmp.Or(d.ConnectTimeout, session.DialTimeout)
	to.Timeout = connectTimeout
	if hs.Deflate {
		if s.extra.dialed.offer == nil {
			s.extra.dialed.offer = &offer{first: d}
		}
		s.extra.dialed.offer.to = to.WithoutPacing()
	}
	w.Loop.Dial(to, func(t session.Transport) session.Handler {
		s.t = t
		l := stateOf(w)
		var err error
		l.request, err = s.extra.dialed.appendRequest(l.request[:0])
		if err != nil {
			t.Abort()
			return s
		}
		t.Write(l.request)
		t.SetTimeout(connectTimeout + w.ResponseTimeout)
		return handshake{s}
	})
}

// appendRequest appends the request head of the handshake. A default handshake is validated and encoded only once for
// each backend.
func (d *dialed) appendRequest(dst []byte) ([]byte, error) {
	hs := d.handshake
	if !d.isDefault {
		return hs.Append(dst)
	}
	t := d.DefaultRequest.Load()
	if t == nil {
		request, err := hs.Append(nil)
		if err != nil {
			return dst, err
		}
		t = new(session.RequestTemplate)
		t.BeforeKey, t.AfterKey, _ = bytes.Cut(request, []byte(hs.Key))
		d.DefaultRequest.Store(t)
	}
	dst = append(dst, t.BeforeKey...)
	dst = append(dst, hs.Key...)
	return append(dst, t.AfterKey...), nil
}

// newKey returns a fresh Sec-WebSocket-Key. It need not be secret, only not repeat.
func newKey(w *session.Worker) string {
	var b [16]byte
	binary.LittleEndian.PutUint64(b[:], w.Rand.Uint64())
	binary.LittleEndian.PutUint64(b[8:], w.Rand.Uint64())
	return wsproto.Key(b)
}

// isBackend reports whether s is a connection to a backend.
func (s *Conn) isBackend() bool { return s.extra != nil && s.extra.dialed != nil }

// isHandshaking reports whether the backend has yet to agree to the handshake.
func (s *Conn) isHandshaking() bool { return s.isBackend() && s.extra.dialed.handshake != nil }

// Cause returns the error that ended this backend connection, or nil after a Close frame or a close by the gateway.
func (s *Conn) Cause() error { return s.extra.dialed.cause }

// A handshake is the handler of a backend connection until the handshake response has arrived.
type handshake struct{ *Conn }

// Connected is called by the transport once the connection is established. It starts the response timeout, if timeouts
// are configured.
func (h handshake) Connected() {
	d := h.extra.dialed
	d.reached = true
	if d.ConnectTimeout > 0 {
		h.t.SetTimeout(d.ResponseTimeout)
	}
}

// WasReached reports whether the backend accepted the connection, even if the handshake then failed.
func (s *Conn) WasReached() bool { return s.extra.dialed.reached }

// AwaitsResponse reports whether the backend has accepted the connection, and has yet to respond to the handshake.
func (s *Conn) AwaitsResponse() bool {
	return s.State == session.StateOpen && s.isHandshaking() && s.WasReached() && !s.extra.dialed.isRedirected
}

// DetachHandshake abandons a handshake that awaits its response, without notifying the receiver. It returns the
// connection, which needs a new handler, and the bytes of the response received so far.
func (s *Conn) DetachHandshake() (t session.Transport, head []byte) {
	head = slices.Clone(s.heldBytes())
	s.release()
	s.State = session.StateEnded
	s.Release()
	return s.t, head
}

// Data implements [session.Handler]: it collects and checks the response head.
func (h handshake) Data(p []byte) {
	s, d := h.Conn, h.extra.dialed
	if s.heldBytes() != nil {
		held := buffers.Append(s.in.held, p)
		defer buffers.Put(held)
		p, s.in.held = held.B, nil
	}
	r := &s.loop().response
	n, err := r.ParseFinal(&p, http1.Limits{})
	if err == nil && n == 0 {
		h.hold(p)
		return
	}
	if err == nil && h.redirected(r) {
		return
	}
	if err == nil && r.Status == http.StatusBadRequest && d.handshake.Deflate {
		d.offer.isRefused = true
		h.redialWithoutDeflate()
		return
	}
	var protocol string
	if err == nil {
		if r.Status != http.StatusSwitchingProtocols && h.refused(r, p[n:], false) {
			h.hold(p)
			return
		}
		protocol, err = d.handshake.Check(r)
	}
	if errors.Is(err, wsproto.ErrDeflate) {
		d.offer.first.PauseDeflate("it keeps its compression context, or sets other terms than were offered")
		h.redialWithoutDeflate()
		return
	}
	if err != nil {
		s.lose(err)
		s.t.Abort()
		return
	}
	if c := s.recv.Pair(); c != nil {
		c.HandshakeAccepted(r, protocol)
	}
	if d.offer != nil && d.offer.isRefused { // the retry succeeded, so the offer caused the 400, not the client
		d.offer.first.PauseDeflate("it answers the offer with 400")
	}
	d.deflates, d.terms = d.handshake.Deflated, d.handshake.Terms
	d.handshake, d.offer = nil, nil
	greeting := bytes.Clone(p[n:]) // The receiver may resume another connection, which reuses the read buffer.
	s.returnIncoming(s.loop())
	s.t.SetHandler(s)
	s.silence.heard(s.Worker())
	s.arm()
	s.recv.Connected(s)
	if len(greeting) > 0 {
		s.Data(greeting)
	}
}

// hold keeps the incomplete response p until more of it arrives.
func (h handshake) hold(p []byte) {
	if h.in == nil {
		h.borrowIncoming(h.loop())
	}
	h.in.held = buffers.Append(nil, p)
}

// refused passes a response other than 101 to the receiver, and reports whether the receiver wants more of its body.
func (h handshake) refused(r *http1.Response, content []byte, ended bool) bool {
	c := h.recv.Pair()
	return c != nil && c.HandshakeRejected(r, content, ended)
}

// flushRejection passes the buffered part of a rejection to the receiver when the connection ends or times out.
func (h handshake) flushRejection() {
	if h.heldBytes() == nil || h.IsReported() {
		return
	}
	var r http1.Response
	if n, err := r.Parse(h.heldBytes(), http1.Limits{}); n > 0 && err == nil {
		h.refused(&r, h.heldBytes()[n:], true)
	}
}

// EOF fails the handshake, after passing on any partial error response.
func (h handshake) EOF() {
	h.flushRejection()
	h.Conn.EOF()
}

// CanRepeat reports true: the transport may resend the handshake on another connection if the backend has not received
// it.
func (h handshake) CanRepeat() bool { return true }

// Timeout fails the handshake, unless no timeout is configured and the request is waiting its turn at a busy backend.
func (h handshake) Timeout() {
	if q := h.recv.Pair(); q != nil && h.extra.dialed.ConnectTimeout == 0 && h.WasReached() && h.heldBytes() == nil && q.IsQueued() {
		const queuePollInterval = time.Second
		h.t.SetTimeout(queuePollInterval)
		return
	}
	h.flushRejection()
	h.Conn.Timeout()
}

// Closed ends the session, after passing on any partial error response.
func (h handshake) Closed(err error) {
	h.flushRejection()
	h.Conn.Closed(err)
}

// redirected follows r if it is a redirect, and reports whether it does. While the location is being resolved, the old
// connection stays open but paused, because closing it would end the session.
func (h handshake) redirected(r *http1.Response) bool {
	s, d := h.Conn, h.extra.dialed
	to := d.Location(r)
	if to == "" {
		return false
	}
	s.release()
	d.isRedirected = true
	s.t.SetHandler(redirectedConn{s})
	s.t.Pause()
	d.Redirected(s.Worker(), s.t.RemoteAddr(), to, func(to session.DialInfo, next *session.Dialing) {
		switch {
		case s.State == session.StateEnded:
		case next == nil:
			s.lose(session.ErrRedirected)
			s.t.Abort()
		default:
			d.handshake.Target = ""
			if next.Withholds != nil {
				d.handshake.Lines = headers.AppendExcept(nil, d.handshake.Lines, next.Withholds)
			}
			s.redial(to, next)
		}
	})
	return true
}

// redial aborts the current connection, and dials a new one for the same session.
func (s *Conn) redial(to session.DialInfo, d *session.Dialing) {
	s.t.SetHandler(session.Ignore{})
	s.t.Abort()
	s.dial(s.Worker(), to, d)
}

// redirectedConn ignores the input of a connection that has sent a redirect, until the next one is dialed.
type redirectedConn struct{ *Conn }

// Data discards what the backend sends after its redirect.
func (redirectedConn) Data([]byte) {}

// redialWithoutDeflate repeats the handshake on a new connection without offering compression. The first attempt is not
// reported to the receiver, and does not count as a failure of the backend.
func (h handshake) redialWithoutDeflate() {
	d := h.extra.dialed
	d.handshake.Deflate = false
	h.release()
	h.redial(d.offer.to, d.Dialing)
}
