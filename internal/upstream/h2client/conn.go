package h2client

import (
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

const (
	// maxHead limits the headers of a response, and its trailers, in bytes.
	maxHead = 256 << 10
	// maxStreamID is the highest stream ID (RFC 9113 §5.1.1).
	maxStreamID = 1<<31 - 1
)

// A Handler receives the events of a [Conn]. Its Closed method is also called for an EOF, and for a GOAWAY while no
// request is in progress.
type Handler interface {
	session.Handler
	// Connected is called when the server's SETTINGS have arrived. Nothing may be written earlier, so a connection that
	// ends before Connected has carried no request.
	Connected()
	// StreamReset is called when the server resets the call before its response is complete. The connection stays open.
	StreamReset(code http2.Code)
	// Refused is called instead of Closed if the server has not processed the call, so it is safe to retry (RFC 9113
	// §8.7). request holds everything written so far, or is nil if that exceeded maxReplay. It is valid only until
	// Refused returns.
	Refused(request []byte)
	// CanRetry reports whether the connection can be closed and redialed without losing a request.
	CanRetry() bool
}

// ignore is a Handler that discards all events, for a connection that is no longer in use.
type ignore struct{ session.Ignore }

func (ignore) Connected()             {}
func (ignore) StreamReset(http2.Code) {}
func (ignore) Refused([]byte)         {}
func (ignore) CanRetry() bool         { return true }

// Scratch holds the buffers and counters that all HTTP/2 client connections of one event loop share. The zero value is
// ready to use.
type Scratch struct {
	frames   []byte
	response http2.Response
	growth   int // bytes by which the receive windows of all calls have grown; see maxGrowth

	minPingInterval time.Duration // raised when a server complains of too many pings
}

// Options configure a connection.
type Options struct {
	Loop    session.Loop
	Scratch *Scratch
	Secure  bool          // the :scheme of requests is https
	Timeout time.Duration // limit on the wait for the server's SETTINGS after connecting; 0 is none

	PingInterval time.Duration // how long the server may be silent during a call before it gets a PING; 0 sends none
	PingTimeout  time.Duration // limit on the wait for any frame after that PING
}

// A Conn is an HTTP/2 connection to a server, and belongs to its loop. It is a [session.Transport] that accepts an
// HTTP/1.1 request and delivers an HTTP/1.1 response. [Conn.EndCall] then prepares it for the next request.
type Conn struct {
	transport.Filter
	o Options
	h Handler

	call   call
	nextID uint32

	// These fields are the state for sending.
	window        int64 // the connection's send window, in bytes
	initialWindow int64 // the send window of a new stream
	noTable       bool  // the next header block begins with [http2.NoTable]
	ack           pingAck
	keepalive     keepalive

	// These fields are the state for receiving.
	partial        *buffers.Buffer // an incomplete frame, or nil
	partialHeaders http2.Header    // the HEADERS frame that awaits CONTINUATION; its Stream is 0 if there is none
	block          []byte          // the incomplete header block
	fields         http2.Decoder
	recvUsed       int // bytes of the connection's window that no WINDOW_UPDATE has returned yet

	dialed     time.Time
	handshake  time.Duration // the time from the dial to the server's SETTINGS
	lastGrowth int           // the extra receive window that the last large response reached; the next one starts with it

	hasSettings bool // the server's first SETTINGS frame has arrived
	isConnected bool // the handler's Connected has been called
	isDraining  bool // no further call may begin
	isClosed    bool
}

// A call is the state of one request and its response. The zero value means that no call is in progress.
type call struct {
	id uint32
	request
	response
}

// Open starts an HTTP/2 client connection on t, which may still be connecting. It returns the Conn to which h writes
// its requests, and the handler that must receive the events of t.
func Open(t session.Transport, h Handler, o Options) (*Conn, session.Handler) {
	c := &Conn{Filter: transport.Filter{Transport: t}, o: o, h: h, nextID: 1, window: http2.FirstWindow, initialWindow: http2.FirstWindow}
	c.dialed = time.Now()
	out := http2.AppendSettings(append(c.frames(), http2.Preface...),
		http2.Setting{ID: http2.EnablePush},
		http2.Setting{ID: http2.InitialWindowSize, Value: streamWindow},
		http2.Setting{ID: http2.MaxHeaderListSize, Value: maxHead})
	c.send(http2.AppendWord(out, http2.WindowUpdate, 0, http2.MaxWindow-http2.FirstWindow))
	return c, events{c}
}

// frames returns the buffer for the next write, which begins with the acknowledgment of a PING if one is due.
func (c *Conn) frames() []byte { return c.ack.appendTo(c.o.Scratch.frames[:0]) }

// send writes the encoded frames to the server. The slice must be one that [Conn.frames] has returned, with frames
// appended.
func (c *Conn) send(frames []byte) {
	c.o.Scratch.frames = frames
	if len(frames) > 0 && !c.isClosed {
		c.Transport.Write(frames)
	}
}

// EndCall cancels the call unless both of its directions have ended, and reports whether the connection can carry
// another.
func (c *Conn) EndCall() (isReusable bool) {
	if k := &c.call; k.id != 0 && !k.isReset && !(k.isSent && k.isComplete) {
		c.send(http2.AppendWord(c.frames(), http2.ResetStream, k.id, uint32(http2.Cancel)))
	}
	c.dropCall()
	return !c.isDraining && !c.keepalive.isUnanswered() && c.nextID <= maxStreamID && !c.Transport.Congested()
}

func (c *Conn) dropCall() {
	buffers.Put(c.call.replay)
	buffers.Put(c.call.text)
	c.o.Scratch.growth -= c.call.recv.growth
	c.call = call{}
}

// SetHandler implements [session.Transport]. Events are ignored unless h is a [Handler].
func (c *Conn) SetHandler(h session.Handler) {
	var ok bool
	if c.h, ok = h.(Handler); !ok {
		c.h = ignore{}
	}
}

// Close implements [session.Transport].
func (c *Conn) Close() {
	c.goAway(http2.NoError)
	c.Transport.Close()
}

func (c *Conn) CloseFast() {
	c.goAway(http2.NoError)
	c.Transport.CloseFast()
}

func (c *Conn) Abort() {
	c.markClosed()
	c.Transport.Abort()
}

// goAway sends GOAWAY and marks the connection as closed.
func (c *Conn) goAway(code http2.Code) {
	c.send(http2.AppendGoAway(c.frames(), 0, code))
	c.markClosed()
}

func (c *Conn) markClosed() {
	c.isDraining, c.isClosed = true, true
	c.keepalive.stop()
	c.dropCall()
}
