package h2client

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// ErrGoAway is the error for a connection whose server accepts no more calls, and has none in progress.
var ErrGoAway = errors.New("it is shutting down (GOAWAY)")

// events adapts a Conn to be the handler of its underlying transport.
type events struct{ c *Conn }

// Connected starts the timeout for the server's SETTINGS once the transport has connected.
func (e events) Connected() { e.c.SetTimeout(e.c.o.Timeout) }

// Data implements [session.Handler]. It decodes the server's frames, and notifies the Conn's handler.
func (e events) Data(p []byte) {
	c := e.c
	if c.isClosed {
		return
	}
	c.noteAlive()
	if err := c.read(p); err != nil {
		c.end(err)
		return
	}
	c.notify()
}

func (e events) EOF() { e.c.end(io.EOF) }

func (e events) Closed(err error) { e.c.end(err) }

func (e events) Drained() {
	if !e.c.Congested() {
		e.c.h.Drained()
	}
}

func (e events) Timeout() {
	if e.c.isConnected {
		e.c.h.Timeout()
		return
	}
	e.c.Abort()
	e.c.end(os.ErrDeadlineExceeded)
}

// CanRepeat reports whether no request has been sent yet, so that the transport may redial safely.
func (e events) CanRepeat() bool { return !e.c.isConnected }

// CanRetry reports whether the transport may abandon the connection to a silent server, because no request would be
// lost.
func (e events) CanRetry() bool { return e.c.h.CanRetry() }

// ReadsToEnd asks the transport to deliver a response or a GOAWAY even if the server closed without reading the
// request.
func (events) ReadsToEnd() {}

// notify delivers the events of one read to the handler. In any of its methods, the handler may end the call, begin the
// next one or close the connection.
func (c *Conn) notify() {
	k := &c.call
	if k.isReset && !k.isComplete {
		c.deliverAll()
	} else {
		c.deliver()
	}
	switch {
	case c.isClosed:
	case k.isReset && k.code == http2.RefusedStream, c.isDraining && k.id == 0:
		c.end(ErrGoAway)
	case k.isReset && !k.isComplete:
		c.h.StreamReset(k.code)
	case c.hasSettings && !c.isConnected:
		c.isConnected = true
		c.SetTimeout(0)
		c.handshake = time.Since(c.dialed)
		c.h.Connected()
	default:
		c.sendQueued()
	}
}

// end closes the connection. The handler receives the buffered part of the response, and then Refused or Closed.
func (c *Conn) end(err error) {
	k := &c.call
	c.isDraining = true
	c.deliverAll()
	h, isRefused, replay := c.h, k.isReset && k.code == http2.RefusedStream, k.replay
	c.h, k.replay = ignore{}, nil
	defer buffers.Put(replay)
	buffers.Put(c.partial)
	c.partial = nil
	broken, _ := errors.AsType[http2.Error](err)
	c.goAway(broken.Code)
	c.Transport.Close()
	switch {
	case isRefused && replay != nil:
		h.Refused(replay.B)
	case isRefused:
		h.Refused(nil)
	default:
		h.Closed(err)
	}
}
