package h2server

import (
	"errors"
	"io"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// A Conn is a connection over HTTP/2 on its loop, and the handler of its transport.
type Conn struct {
	w       *Worker
	t       session.Transport
	options *Options
	remote  netip.AddrPort
	local   netip.AddrPort // zero until a stream asks
	fields  http2.Decoder
	in      *buffers.Buffer // the beginning of a frame; nil without

	heading http2.Header // of the header block under way, whose end is to come; Stream 0: there is none
	block   []byte       // of it so far

	streams []*Stream // by number
	active  int       // streams that the client counts
	last    uint32    // number of the latest stream

	// What we send.
	waiting    []*Stream // that have something to send and may, in turn
	window     int64     // bytes of content that the client takes
	first      int64     // window of a new stream
	lastWriter uint32    // the stream that sent the latest DATA frame

	creditAt                time.Time // when the client last showed that it reads: by a WINDOW_UPDATE, or by acknowledging a probe
	probesSent, probesAcked uint32    // see sendProbe
	queued                  int       // bytes that wait in all streams

	// What we receive.
	room   int // bytes of content that the client may send
	spent  int // of it, which the client has not been given back
	growth int // of the windows of all streams; see maxGrowth

	lingering []lingering // oldest first
	lastReset uint32      // the highest stream that we have reset; see sendReset

	due         time.Time // of the timer; zero: it is not set
	idle        time.Time // when the wait for a request ends; zero: there is one
	goodbye     time.Time // when a client that was asked to leave has heard; zero: none was
	touched     []*Stream // that have to be told something
	settleLater func()
	posted      bool // settleLater is

	strain   int // see strained
	strainAt time.Time

	pacer      pacer
	deferred   int   // streams that wait for the pacer
	reportedAt int64 // the Unix time of the latest call of OnPaced

	greeted bool // the preface has come
	spoken  bool // and a request
	noTable bool // the next header block begins with [http2.NoTable]
	parting parting
	full    bool // nothing is read until the client has taken what was written
	yielded bool // nothing is read until the next turn of the loop
	ended   bool // no frame is read or written any more
}

// Data implements [session.Handler].
func (c *Conn) Data(p []byte) {
	if c.ended {
		return
	}
	c.w.currentConn = c
	defer c.settle()
	if c.in != nil {
		p = buffers.Append(c.in, p).B
	}
	n, err := c.read(p)
	switch rest := p[n:]; {
	case err != nil:
		c.fail(err)
	case c.ended:
	case n == 0 && c.in != nil:
		return
	case len(rest) > 0:
		c.in = buffers.Set(c.in, rest)
		return
	}
	c.release()
}

func (c *Conn) release() {
	if c.in != nil {
		c.w.reuse.Release(c.in)
		c.in = nil
	}
}

// read serves the whole frames at the front of p, whose length is n.
func (c *Conn) read(p []byte) (n int, err error) {
	if !c.greeted {
		most := min(len(p), len(http2.Preface))
		if string(p[:most]) != http2.Preface[:most] {
			return 0, http2.Error{Code: http2.ProtocolError, Text: "no preface"}
		}
		if most < len(http2.Preface) {
			return 0, nil
		}
		c.greeted, n, c.idle = true, most, time.Time{}
	}
	for c.w.work = 0; !c.ended && !c.yielded && len(p)-n >= http2.HeaderLen; {
		if c.w.work > workPerTurn {
			c.yield()
			break
		}
		h := http2.ParseHeader(p[n:])
		if h.Length > http2.MinFrame {
			return n, http2.Error{Code: http2.FrameSizeError, Text: "a frame that is too long"}
		}
		end := n + http2.HeaderLen + h.Length
		if end > len(p) {
			break
		}
		if err = c.frame(h, p[n:end:end]); err != nil {
			return n, err
		}
		n = end
	}
	return n, nil
}

// speaks notes that the client has asked for something, or will not.
func (c *Conn) speaks() {
	if !c.spoken {
		c.spoken = true
		c.w.silent.Add(-1)
	}
}

// stream finds an open stream.
func (c *Conn) stream(number uint32) *Stream {
	i, ok := slices.BinarySearchFunc(c.streams, number, func(s *Stream, n uint32) int { return int(s.id) - int(n) })
	if !ok || c.streams[i].hasEnded() {
		return nil
	}
	return c.streams[i]
}

// EOF implements [session.Handler]. Without a client that reads no stream can go on.
func (c *Conn) EOF() {
	c.w.currentConn = c
	defer c.settle()
	c.end(io.EOF)
}

// Closed implements [session.Handler].
func (c *Conn) Closed(err error) {
	c.w.currentConn = c
	defer c.settle()
	c.end(err)
}

// Drained implements [session.Handler].
func (c *Conn) Drained() {
	c.w.currentConn = c
	defer c.settle()
	if c.full {
		c.full = false
		c.resumeReading()
	}
	c.send()
}

// fail tells the client why the connection ends.
func (c *Conn) fail(err error) {
	broken := http2.Error{Code: http2.InternalError}
	errors.As(err, &broken)
	c.report(err)
	c.goAway(c.last, broken.Code)
	c.end(err)
}

func (c *Conn) report(err error) {
	if c.options.OnError != nil {
		c.options.OnError(c.t, err)
	}
}

// end closes the connection behind what has been written. All streams end with err.
func (c *Conn) end(err error) {
	if c.ended {
		return
	}
	c.flush()
	c.ended = true
	delete(c.w.activeConns, c)
	delete(c.w.drainingConns, c)
	c.w.count.Add(-1)
	c.speaks()
	c.release()
	c.block, c.waiting = nil, nil
	c.t.Close()
	for _, s := range c.streams {
		s.end(err)
	}
}

// maxBacklog is how many bytes may wait for a client who goes on asking. Content waits in its stream, so
// these are answers without any, and what answers the client's own frames.
const maxBacklog = 256 << 10

// buffer is where frames are written to; wrote has them sent.
func (c *Conn) buffer() []byte {
	if c.w.currentConn != c {
		return c.w.singleFrame[:0]
	}
	return c.w.frames
}

// gathered is how many bytes of one event are written at once.
const gathered = 32 << 10

func (c *Conn) wrote(frames []byte) {
	c.w.work += frameWork
	if c.w.currentConn != c {
		c.w.singleFrame = frames
		c.t.Write(frames)
		return
	}
	if c.w.frames = frames; len(frames) >= gathered {
		c.flush()
	}
}

// flush writes what the event at hand has gathered.
func (c *Conn) flush() {
	if c.w.currentConn == c && len(c.w.frames) > 0 {
		c.t.Write(c.w.frames)
		c.w.frames = c.w.frames[:0]
	}
}

// touch has s told what it is owed once its present caller has returned.
func (c *Conn) touch(s *Stream) {
	if !s.isTouched {
		s.isTouched = true
		c.touched = append(c.touched, s)
	}
	if c.w.currentConn != c && !c.posted {
		c.posted = c.w.loop.Post(c.settleLater)
	}
}

func (c *Conn) settlePosted() {
	c.posted = false
	c.w.currentConn = c
	c.settle()
}

// settle ends an event: it tells streams what they are owed, and sends what was written.
func (c *Conn) settle() {
	defer func() { // a handler may panic
		c.flush()
		c.w.currentConn = nil
		if !c.full && !c.ended && c.t.Pending() > maxBacklog {
			c.full = true
			c.t.Pause()
		}
	}()
	c.notifyStreams()
	if len(c.streams) == 0 && !c.ended {
		c.rest()
	}
}

// notifyStreams tells the touched streams what they are owed. No handler may be running.
func (c *Conn) notifyStreams() {
	for len(c.touched) > 0 {
		s := c.touched[0]
		c.touched = slices.Delete(c.touched, 0, 1)
		s.isTouched = false
		s.notify()
	}
}
