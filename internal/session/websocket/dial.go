package websocket

import (
	"cmp"
	"encoding/binary"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// A dialed is what a WebSocket has of which we are the client (RFC 6455 §4.1, §5.3).
type dialed struct {
	*session.Dialing
	shake *wsproto.Handshake // until the answer was checked
	to    *session.DialInfo  // the same, if it offers compression, without which it may have to dial again
	cause error              // see Dialed.Cause
	mask  [4]byte            // of the data frame that is being sent in chunks
	// deflates says that messages may be compressed, without context takeover.
	deflates bool
	reached  bool // see WasReached

	hasFailedOffer bool // the handshake is repeated without compression
	isRedirected   bool

	hasReportedFailure bool // see signOfFailure
	hasBareEOF         bool // see HasClosedBetweenMessages
}

// dialedLimits leave the size of a message to the other side of a proxy.
var (
	dialedLimits   = wsproto.Limits{Client: true, MaxMessage: -1}
	deflatedLimits = wsproto.Limits{Client: true, MaxMessage: -1, RSV1: true}
)

// agent is what we say about ourselves to a back end.
var agent = []http1.Field{{Name: []byte("User-Agent"), Value: []byte(http1.Agent)}}

// Dial connects and shakes hands as d says, offering protocol
// unless it is empty. recv gets the conversation's
// events. Any answer but a 101 that fits, and a redirect that d follows, ends it.
func Dial(w *session.Worker, to session.DialInfo, d *session.Dialing, protocol string, recv session.Receiver) *Conn {
	shake := new(wsproto.Handshake)
	if protocol != "" {
		shake.Protocols = []string{protocol}
	}
	return DialHandshake(w, to, d, shake, recv)
}

// DialHandshake is [Dial] with a handshake of the caller's, in which a Target, with its Host, and Headers
// take the place of ours. With Deflate, recv gets compressed messages as they are, and may send such
// where [Deflates] says so.
func DialHandshake(w *session.Worker, to session.DialInfo, d *session.Dialing, shake *wsproto.Handshake, recv session.Receiver) *Conn {
	if shake.Headers == nil {
		shake.Headers = agent
	}
	all := new(struct { // one allocation, which is smaller than three
		conn   Conn
		extra  extra
		dialed dialed
	})
	s := &all.conn
	s.Entry, s.recv, s.extra = w.BackendEntry(), recv, &all.extra
	all.extra.dialed, all.dialed.shake = &all.dialed, shake
	s.silence.heard(w)
	s.dial(w, to, d)
	return s
}

func (s *Conn) dial(w *session.Worker, to session.DialInfo, d *session.Dialing) {
	shake := s.extra.dialed.shake
	s.extra.dialed.Dialing = d
	if shake.Target == "" {
		shake.Host, shake.Target = d.Host, d.Target
	}
	shake.Key, s.extra.dialed.reached = newKey(w), false
	shake.Deflate = shake.Deflate && !d.FailedOffers.Has(shake.Target, w.Loop.Now())
	connectTimeout := cmp.Or(d.ConnectTimeout, session.DialTimeout)
	if to.Timeout = connectTimeout; shake.Deflate {
		s.extra.dialed.to = new(to.Again())
	}
	w.Loop.Dial(to, func(t session.Transport) session.Handler {
		s.t = t
		l := stateOf(w)
		var err error
		if l.request, err = shake.Append(l.request[:0]); err != nil {
			t.Abort()
			return s
		}
		t.Write(l.request)
		t.SetTimeout(connectTimeout + w.AnswerTimeout)
		return handshake{s}
	})
}

// newKey returns a fresh Sec-WebSocket-Key. It need not be secret, only not repeat.
func newKey(w *session.Worker) string {
	var b [16]byte
	binary.LittleEndian.PutUint64(b[:], w.Rand.Uint64())
	binary.LittleEndian.PutUint64(b[8:], w.Rand.Uint64())
	return wsproto.Key(b)
}

// dials reports whether we are the client.
func (s *Conn) dials() bool { return s.extra != nil && s.extra.dialed != nil }

// shaking reports whether the back end has yet to agree to the handshake.
func (s *Conn) shaking() bool { return s.dials() && s.extra.dialed.shake != nil }

// Cause implements [session.Dialed].
func (s *Conn) Cause() error { return s.extra.dialed.cause }

// A handshake handles a dialled connection until the back end has answered.
type handshake struct{ *Conn }

// Connected is called by the transport.
func (h handshake) Connected() {
	d := h.extra.dialed
	if d.reached = true; d.ConnectTimeout > 0 {
		h.t.SetTimeout(d.ResponseTimeout)
	}
}

// WasReached implements [session.Dialed].
func (s *Conn) WasReached() bool { return s.extra.dialed.reached }

// AwaitsResponse reports whether the backend has accepted the connection, and has yet to respond to the handshake.
func (s *Conn) AwaitsResponse() bool {
	return s.State == session.StateOpen && s.shaking() && s.WasReached() && !s.extra.dialed.isRedirected
}

// DetachHandshake ends a WebSocket that awaits its response, without telling its receiver. It returns the connection, which
// needs a new handler, and the response so far.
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
	if s.in == nil {
		s.borrowIncoming(s.loop())
	}
	s.in.held = buffers.Append(s.in.held, p)
	r := &s.loop().response
	n, err := r.ParseFinal(&s.in.held.B, http1.Limits{})
	if err == nil && n == 0 {
		return
	}
	if err == nil && h.redirected(r) {
		return
	}
	if err == nil && r.Status == http.StatusBadRequest && d.shake.Deflate {
		h.redialWithoutDeflate()
		return
	}
	var protocol string
	if err == nil {
		if r.Status != 101 && h.refused(r, s.in.held.B[n:], false) {
			return
		}
		protocol, err = d.shake.Check(r)
	}
	if errors.Is(err, wsproto.ErrDeflate) {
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
	if d.hasFailedOffer {
		d.FailedOffers.Add(d.shake.Target, s.Worker().Loop.Now())
	}
	d.deflates = d.shake.Deflated
	d.shake, d.to = nil, nil
	rest := s.in.held
	s.in.held = nil
	s.returnIncoming(s.loop())
	s.t.SetHandler(s)
	s.silence.heard(s.Worker())
	s.arm()
	s.recv.Connected(s)
	if n < len(rest.B) {
		s.Data(rest.B[n:])
	}
	buffers.Put(rest)
}

// refused gives an answer that opens no WebSocket to the receiver, and reports whether that waits
// for more of it.
func (h handshake) refused(r *http1.Response, content []byte, ended bool) bool {
	c := h.recv.Pair()
	return c != nil && c.HandshakeRejected(r, content, ended)
}

// ends gives the receiver what has come of an answer that goes on until the connection ends.
func (h handshake) ends() {
	if h.heldBytes() == nil || h.IsReported() {
		return
	}
	var r http1.Response
	if n, err := r.Parse(h.heldBytes(), http1.Limits{}); n > 0 && err == nil {
		h.refused(&r, h.heldBytes()[n:], true)
	}
}

// EOF implements [session.Handler].
func (h handshake) EOF() {
	h.ends()
	h.Conn.EOF()
}

// CanRepeat tells the transport that the handshake may go to another connection if the backend has not received it.
func (h handshake) CanRepeat() bool { return true }

// Timeout implements [session.Handler].
func (h handshake) Timeout() {
	if q := h.recv.Pair(); q != nil && h.extra.dialed.ConnectTimeout == 0 && h.WasReached() && h.heldBytes() == nil && q.IsQueued() {
		h.t.SetTimeout(time.Second)
		return
	}
	h.ends()
	h.Conn.Timeout()
}

// Closed implements [session.Handler].
func (h handshake) Closed(err error) {
	h.ends()
	h.Conn.Closed(err)
}

// redirected goes on where the answer leads, if it leads anywhere. Until that is found the old
// connection stays, unread: its end is that of the conversation.
func (h handshake) redirected(r *http1.Response) bool {
	s, d := h.Conn, h.extra.dialed
	to := d.Location(r)
	if to == "" {
		return false
	}
	s.release()
	d.isRedirected = true
	s.t.SetHandler(leaving{s})
	s.t.Pause()
	d.Redirected(s.Worker(), to, func(to session.DialInfo, next *session.Dialing) {
		switch {
		case s.State == session.StateEnded:
		case next == nil:
			s.lose(session.ErrRedirected)
			s.t.Abort()
		default:
			d.shake.Target = ""
			s.again(to, next)
		}
	})
	return true
}

// again dials in place of the present connection.
func (s *Conn) again(to session.DialInfo, d *session.Dialing) {
	s.t.SetHandler(session.Ignore{})
	s.t.Abort()
	s.dial(s.Worker(), to, d)
}

// leaving handles a connection that redirects us, until the next begins.
type leaving struct{ *Conn }

func (leaving) Data([]byte) {}

// redialWithoutDeflate repeats the handshake on a new connection. The receiver learns nothing of the first one.
func (h handshake) redialWithoutDeflate() {
	d := h.extra.dialed
	d.shake.Deflate, d.hasFailedOffer = false, true
	h.release()
	h.again(*d.to, d.Dialing)
}
