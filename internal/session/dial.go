package session

import (
	"cmp"
	"encoding/binary"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// A Dialed is a channel to a back end.
type Dialed interface {
	Channel
	// Cause says why the channel has ended, from [Receiver].Closed on: nil when
	// a Close frame said so or we ended it, [io.EOF] for the orderly end of a raw
	// stream, else what went wrong.
	Cause() error
	// WasReached reports whether the backend has accepted the connection of a handshake, whatever became of that.
	WasReached() bool
	// IsUnconfirmed reports whether the backend is closing, and may still be working on its messages.
	IsUnconfirmed() bool
	// Rehome gives the channel a new receiver. d and to are how WebSockets to its backend are opened from now on; d is nil
	// if the backend is not configured any more.
	Rehome(recv Receiver, d *Dialing, to DialInfo)
}

// Dialing is how to open WebSockets to one back end. It is shared, and
// its options are immutable.
type Dialing struct {
	Host       string // authority for the Host header
	Target     string // path and query
	Inactivity time.Duration
	Emulated   bool // by HTTP requests; see [Emulated]
	// A ConnectTimeout replaces the default timeouts. ResponseTimeout then bounds the handshake; 0 is unlimited.
	ConnectTimeout, ResponseTimeout time.Duration
	// Redirected finds where to go on when the back end names another location instead of shaking
	// hands. It calls then on the loop of w, with nil for nowhere. nil: no redirect is followed.
	Redirected func(w *Worker, location string, then func(to DialInfo, d *Dialing))

	failedOffers failedOffers
}

// A dialed is what a WebSocket has of which we are the client (RFC 6455 §4.1, §5.3).
type dialed struct {
	*Dialing
	shake *wsproto.Handshake // until the answer was checked
	to    *DialInfo          // the same, if it offers compression, without which it may have to dial again
	cause error              // see Dialed.Cause
	mask  [4]byte            // of the data frame that is being sent in chunks
	// deflates says that messages may be compressed, without context takeover.
	deflates bool
	reached  bool // see WasReached

	hasFailedOffer bool // the handshake is repeated without compression
	isRedirected   bool
}

// dialedLimits leave the size of a message to the other side of a proxy.
var (
	dialedLimits   = wsproto.Limits{Client: true, MaxMessage: -1}
	deflatedLimits = wsproto.Limits{Client: true, MaxMessage: -1, RSV1: true}
)

// agent is what we say about ourselves to a back end.
var agent = []http1.Field{{Name: []byte("User-Agent"), Value: []byte(http1.Agent)}}

// DialWebSocket connects and shakes hands as d says, offering protocol
// unless it is empty. recv gets the conversation's
// events. Any answer but a 101 that fits, and a redirect that d follows, ends it.
func DialWebSocket(w *Worker, to DialInfo, d *Dialing, protocol string, recv Receiver) *WebSocket {
	shake := new(wsproto.Handshake)
	if protocol != "" {
		shake.Protocols = []string{protocol}
	}
	return d.DialHandshake(w, to, shake, recv)
}

// DialHandshake is [DialWebSocket] with a handshake of the caller's, in which a Target, with its Host, and Headers
// take the place of ours. With Deflate, recv gets compressed messages as they are, and may send such
// where [Deflates] says so.
func (d *Dialing) DialHandshake(w *Worker, to DialInfo, shake *wsproto.Handshake, recv Receiver) *WebSocket {
	if shake.Headers == nil {
		shake.Headers = agent
	}
	s := &WebSocket{Entry: w.far(), recv: recv, extra: &extra{dialed: &dialed{shake: shake}}}
	s.silence.heard(w)
	s.dial(w, to, d)
	return s
}

func (s *WebSocket) dial(w *Worker, to DialInfo, d *Dialing) {
	shake := s.extra.dialed.shake
	s.extra.dialed.Dialing = d
	if shake.Target == "" {
		shake.Host, shake.Target = d.Host, d.Target
	}
	shake.Key, s.extra.dialed.reached = w.key(), false
	shake.Deflate = shake.Deflate && !d.failedOffers.has(shake.Target, w.Loop.Now())
	connectTimeout := cmp.Or(d.ConnectTimeout, DialTimeout)
	if to.Timeout = connectTimeout; shake.Deflate {
		s.extra.dialed.to = new(to.Again())
	}
	w.Loop.Dial(to, func(t Transport) Handler {
		s.t = t
		head, err := shake.Append(nil)
		if err != nil {
			t.Abort()
			return s
		}
		t.Write(head)
		t.SetTimeout(connectTimeout + w.AnswerTimeout)
		return handshake{s}
	})
}

// far is the entry of a connection to a back end, which is on no list.
func (w *Worker) far() Entry { return Entry{Tally: w.tally(nil, Requests, true), index: -1} }

// key is a fresh Sec-WebSocket-Key. It need not be secret, only not repeat.
func (w *Worker) key() string {
	var b [16]byte
	binary.LittleEndian.PutUint64(b[:], w.Rand.Uint64())
	binary.LittleEndian.PutUint64(b[8:], w.Rand.Uint64())
	return wsproto.Key(b)
}

// Mask is that of a new frame.
func (w *Worker) Mask() (m [4]byte) {
	binary.LittleEndian.PutUint32(m[:], w.Rand.Uint32())
	return m
}

// dials reports whether we are the client.
func (s *WebSocket) dials() bool { return s.extra != nil && s.extra.dialed != nil }

// shaking reports whether the back end has yet to agree to the handshake.
func (s *WebSocket) shaking() bool { return s.dials() && s.extra.dialed.shake != nil }

// Cause implements [Dialed].
func (s *WebSocket) Cause() error { return s.extra.dialed.cause }

// A handshake handles a dialled connection until the back end has answered.
type handshake struct{ *WebSocket }

// Connected is called by the transport.
func (h handshake) Connected() {
	d := h.extra.dialed
	if d.reached = true; d.ConnectTimeout > 0 {
		h.t.SetTimeout(d.ResponseTimeout)
	}
}

// WasReached implements [Dialed].
func (s *WebSocket) WasReached() bool { return s.extra.dialed.reached }

// AwaitsResponse reports whether the backend has accepted the connection, and has yet to respond to the handshake.
func (s *WebSocket) AwaitsResponse() bool {
	return s.State == StateOpen && s.shaking() && s.WasReached() && !s.extra.dialed.isRedirected
}

// DetachHandshake ends a WebSocket that awaits its response, without telling its receiver. It returns the connection, which
// needs a new handler, and the response so far.
func (s *WebSocket) DetachHandshake() (t Transport, head []byte) {
	head = slices.Clone(s.heldBytes())
	s.release()
	s.State, s.marks = StateEnded, s.marks|told
	return s.t, head
}

// Data implements [Handler]: it collects and checks the response head.
func (h handshake) Data(p []byte) {
	s, d := h.WebSocket, h.extra.dialed
	if s.in == nil {
		s.borrowIncoming(s.Worker())
	}
	s.in.held = buffers.Append(s.in.held, p)
	var r http1.Response
	n, err := r.ParseFinal(&s.in.held.B, http1.Limits{})
	if err == nil && n == 0 {
		return
	}
	if err == nil && h.redirected(&r) {
		return
	}
	if err == nil && r.Status == http.StatusBadRequest && d.shake.Deflate {
		h.redialWithoutDeflate()
		return
	}
	var protocol string
	if err == nil {
		if r.Status != 101 && h.refused(&r, s.in.held.B[n:], false) {
			return
		}
		protocol, err = d.shake.Check(&r)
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
		c.HandshakeAccepted(&r, protocol)
	}
	if d.hasFailedOffer {
		d.failedOffers.add(d.shake.Target, s.Worker().Loop.Now())
	}
	d.deflates = d.shake.Deflated
	d.shake, d.to = nil, nil
	rest := s.in.held
	s.in.held = nil
	s.returnIncoming(s.Worker())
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
	if h.heldBytes() == nil || h.isTold() {
		return
	}
	var r http1.Response
	if n, err := r.Parse(h.heldBytes(), http1.Limits{}); n > 0 && err == nil {
		h.refused(&r, h.heldBytes()[n:], true)
	}
}

// EOF implements [Handler].
func (h handshake) EOF() {
	h.ends()
	h.WebSocket.EOF()
}

// CanRepeat tells the transport that the handshake may go to another connection if the backend has not received it.
func (h handshake) CanRepeat() bool { return true }

// Timeout implements [Handler].
func (h handshake) Timeout() {
	if q := h.recv.Pair(); q != nil && h.extra.dialed.ConnectTimeout == 0 && h.WasReached() && h.heldBytes() == nil && q.IsQueued() {
		h.t.SetTimeout(time.Second)
		return
	}
	h.ends()
	h.WebSocket.Timeout()
}

// Closed implements [Handler].
func (h handshake) Closed(err error) {
	h.ends()
	h.WebSocket.Closed(err)
}

// follows gives the location that an answer to a handshake leads to, "" when it leads nowhere or
// redirects are not followed.
func (d *Dialing) follows(r *http1.Response) string {
	if d.Redirected == nil || r.Status < 300 || r.Status > 399 {
		return ""
	}
	location, _ := r.Header("Location")
	return string(location)
}

// redirected goes on where the answer leads, if it leads anywhere. Until that is found the old
// connection stays, unread: its end is that of the conversation.
func (h handshake) redirected(r *http1.Response) bool {
	s, d := h.WebSocket, h.extra.dialed
	to := d.follows(r)
	if to == "" {
		return false
	}
	s.release()
	d.isRedirected = true
	s.t.SetHandler(leaving{s})
	s.t.Pause()
	d.Redirected(s.Worker(), to, func(to DialInfo, next *Dialing) {
		switch {
		case s.State == StateEnded:
		case next == nil:
			s.lose(errRedirected)
			s.t.Abort()
		default:
			d.shake.Target = ""
			s.again(to, next)
		}
	})
	return true
}

// again dials in place of the present connection.
func (s *WebSocket) again(to DialInfo, d *Dialing) {
	s.t.SetHandler(Ignore{})
	s.t.Abort()
	s.dial(s.Worker(), to, d)
}

var errRedirected = errors.New("redirected to where no WebSocket can be opened")

// leaving handles a connection that redirects us, until the next begins.
type leaving struct{ *WebSocket }

func (leaving) Data([]byte) {}
