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
	// maxStreamID is the last stream that a connection can carry (RFC 9113 §5.1.1).
	maxStreamID = 1<<31 - 1
)

// A Handler gets the events of a [Conn]. Closed also stands for EOF, and for the server's GOAWAY between two calls.
type Handler interface {
	session.Handler
	// Connected says that the server has sent its SETTINGS. Nothing may be written before, so a connection that ends
	// earlier has carried no request.
	Connected()
	// StreamReset says that the server has ended the call before its response was complete. The connection lives on.
	StreamReset(code http2.Code)
	// Refused takes the place of Closed if the server has not processed the call, which may thus be repeated
	// (RFC 9113 §8.7). It lends all that was written of the request, or nil if that was more than maxReplay.
	Refused(request []byte)
	// CanRetry reports whether the connection can be given up without loss.
	CanRetry() bool
}

// ignore is the handler of a connection that nobody uses any more.
type ignore struct{ session.Ignore }

func (ignore) Connected()             {}
func (ignore) StreamReset(http2.Code) {}
func (ignore) Refused([]byte)         {}
func (ignore) CanRetry() bool         { return true }

// Scratch is memory that the connections of one loop share. The zero value is ready to use.
type Scratch struct {
	frames   []byte
	response http2.Response
	growth   int // of the windows of all calls; see maxGrowth

	minPingInterval time.Duration // raised when a server complains of too many pings
}

// Options configure a connection.
type Options struct {
	Loop    session.Loop
	Scratch *Scratch
	Secure  bool          // the :scheme of requests is https
	Timeout time.Duration // for the server's SETTINGS, once the transport is connected; 0 is none

	PingInterval time.Duration // of silence during a call, after which the server gets a PING; 0 sends none
	PingTimeout  time.Duration // for any frame after that PING
}

// A Conn is an HTTP/2 connection to a server, and belongs to its loop. It is a [session.Transport] that takes an HTTP/1.1
// request and delivers an HTTP/1.1 response, after which [Conn.EndCall] makes room for the next.
type Conn struct {
	transport.Filter
	o Options
	h Handler

	call   call
	nextID uint32

	// What we send.
	window        int64 // of the connection, in bytes
	initialWindow int64 // of a new stream
	noTable       bool  // the next header block begins with [http2.NoTable]
	ack           pingAck
	keepalive     keepalive

	// What we receive.
	partial *buffers.Buffer // the beginning of a frame; nil without
	heading http2.Header    // of the header block whose end is to come; Stream 0 if there is none
	block   []byte          // of that block so far
	fields  http2.Decoder
	spent   int // bytes of the connection's window that no WINDOW_UPDATE has returned yet

	dialed     time.Time
	handshake  time.Duration // from the dial to the server's SETTINGS
	lastGrowth int           // of the latest window that was reopened; the next large response continues from there

	hasSettings bool // the server's first frame has come
	isConnected bool // and the handler knows
	isLeaving   bool // no further call may begin
	isClosed    bool
}

// A call is the state of one stream. The zero value stands for none.
type call struct {
	id uint32
	request
	response
}

// Open begins HTTP/2 on t, which may still be connecting. It returns the transport for h, and the handler for t.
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

// send writes what has been appended to the result of frames.
func (c *Conn) send(frames []byte) {
	c.o.Scratch.frames = frames
	if len(frames) > 0 && !c.isClosed {
		c.Transport.Write(frames)
	}
}

// EndCall cancels the call unless both of its directions have ended, and reports whether the connection can carry another.
func (c *Conn) EndCall() (isReusable bool) {
	if k := &c.call; k.id != 0 && !k.isReset && !(k.isSent && k.isComplete) {
		c.send(http2.AppendWord(c.frames(), http2.ResetStream, k.id, uint32(http2.Cancel)))
	}
	c.dropCall()
	return !c.isLeaving && !c.keepalive.isUnanswered() && c.nextID <= maxStreamID && !c.Transport.Over()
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

// Close implements [session.Transport], as the following methods do.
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

// goAway sends the last frame.
func (c *Conn) goAway(code http2.Code) {
	c.send(http2.AppendGoAway(c.frames(), 0, code))
	c.markClosed()
}

func (c *Conn) markClosed() {
	c.isLeaving, c.isClosed = true, true
	c.keepalive.stop()
	c.dropCall()
}
