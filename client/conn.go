package client

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// A Message is one whole message in either direction.
type Message struct {
	Text bool // else binary
	Data []byte
}

// Text is a text message.
func Text(s string) Message { return Message{Text: true, Data: []byte(s)} }

// A Conn is one open WebSocket connection. Its methods are safe for any
// goroutine. Messages are read one at a time: while nobody calls Read, a few
// are buffered and then the peer is held back, and its pings
// go unanswered. Every Conn must be closed, or read until its end.
//
// At a service with kz:client.grace, a Conn outlasts its network connection; see Options.NoResume.
type Conn struct {
	raw     net.Conn
	o       *Options
	uri     string
	addr    netip.Addr
	header  http.Header
	in      reader
	first   *Message   // read before start
	session *resumable // if set, it carries the messages, and raw is nil
	move    string     // the message that asks us to move; "" for none

	// Owned by the goroutine of Client.Run.
	follows bool   // we have asked for marks
	greeted bool   // the first message has been read
	word    string // that marks have; "" when there are none

	inbox    inbox
	pongs    chan []byte   // the latest ping to answer
	lock     chan struct{} // held by the writer
	out      []byte        // owned by the writer
	said     bool          // owned by the writer: our close frame is out
	done     chan struct{} // closed after err is set
	running  sync.WaitGroup
	born     time.Time
	lastLife atomic.Int64 // nanoseconds after born at which bytes last moved
	lastPart atomic.Int64 // likewise for bytes that have arrived below TLS
	unread   atomic.Int64 // bytes that the peer may still have to read
	unsent   atomic.Int64 // those of them that have not left yet
	held     atomic.Bool  // the reader waits for the application
	owed     atomic.Int64 // messages sent that have had no answer, if each has one; a guess that only keeps their order
	lastSend atomic.Int64 // nanoseconds after born, plus 1, at which a message was last written; 0 before the first
	moves    chan struct{}

	// See liveness.go.
	controlDue       chan struct{} // holds a token while a Ping or Pong is owed
	owesPing         atomic.Bool
	hasSentClose     atomic.Bool
	isSendingControl atomic.Bool
	replaceTimeout   atomic.Int64                       // nanoseconds for which a suspected connection stays in use; set by who receives suspicions
	suspicions       chan context.Context               // has the latest suspicion
	suspicion        atomic.Pointer[context.CancelFunc] // ends the present one; nil without one

	mu    sync.Mutex
	ended bool
	began bool
	why   *CloseError // decided before the end, which a last failed write must not change
	err   *CloseError
}

func newConn(raw net.Conn, rest []byte, o *Options) *Conn {
	c := &Conn{
		raw: raw, o: o, born: time.Now(),
		pongs: make(chan []byte, 1),
		lock:  make(chan struct{}, 1),
		done:  make(chan struct{}),
		moves: make(chan struct{}, 1),

		controlDue: make(chan struct{}, 1),
		suspicions: make(chan context.Context, 1),
	}
	c.inbox.open()
	c.in = reader{raw: raw, buf: make([]byte, readBytes), rest: rest, heard: c.noteReceived}
	c.in.lim = wsproto.Limits{Client: true, MaxMessage: o.MaxMessage}
	watchBelowTLS(raw, c.notePartialRecord)
	c.noteReceived()
	return c
}

func (c *Conn) start() {
	c.running.Go(c.receive)
	c.running.Go(c.keepalive)
}

// URI returns the URI of the member that answers, without the tokens this
// client added.
func (c *Conn) URI() string { return c.uri }

// Subprotocol returns what the server chose, "" for none.
func (c *Conn) Subprotocol() string { return c.header.Get("Sec-WebSocket-Protocol") }

// Header returns the header of the server's 101. It is read only.
func (c *Conn) Header() http.Header { return c.header }

// Done returns a channel that is closed when the connection has ended.
func (c *Conn) Done() <-chan struct{} { return c.done }

// Read returns the next message, whose data the caller owns. After the end it
// returns what had arrived before, then a [*CloseError] for ever. When ctx ends
// first, nothing is lost.
func (c *Conn) Read(ctx context.Context) (Message, error) {
	for {
		if m, ok := c.inbox.take(); ok {
			return m, nil
		}
		select {
		case <-c.inbox.ready:
		case <-ctx.Done():
			return Message{}, ctx.Err()
		case <-c.done:
			if m, ok := c.inbox.take(); ok {
				return m, nil
			}
			return Message{}, c.err
		}
	}
}

// Write sends one message; m.Data is not kept and not changed. When ctx ends
// in the middle of it the connection is lost.
func (c *Conn) Write(ctx context.Context, m Message) error {
	op := wsproto.OpBinary
	if m.Text {
		op = wsproto.OpText
	}
	c.owed.Add(1)
	c.noteSend()
	defer c.noteSend() // a long message takes its time
	if c.session != nil {
		return c.session.write(ctx, m)
	}
	return c.write(ctx, op, m.Data)
}

func (c *Conn) noteSend() { c.lastSend.Store(int64(time.Since(c.born)) + 1) }

// awaitsResponse reports whether a response may still arrive. Only time tells: a response looks like
// any other message, and a request may have several.
func (c *Conn) awaitsResponse() bool {
	sent := c.lastSend.Load()
	return sent > 0 && time.Since(c.born)-time.Duration(sent) < c.o.ResponseTimeout
}

// Close ends the connection: it sends a close frame, waits for the peer's up
// to Options.CloseTimeout, and returns when its goroutines have ended.
// What arrives until then can still be read. code must be one that may be sent, or
// 1005 for a close frame without code; reason is cut after 123 bytes. The first call decides.
//
// If messages were sent and the peer does not answer in time, they may be lost, and Read reports 1006.
// Close returns [ErrUndelivered] if a resumable session has failed before the gateway acknowledged all messages.
func (c *Conn) Close(code wsproto.Code, reason string) error {
	if code != wsproto.CodeNoStatus && !code.Sendable() {
		return errors.New("client: close code " + code.String() + " may not be sent")
	}
	c.mu.Lock()
	mine := !c.began && !c.ended
	c.began = true
	c.mu.Unlock()
	if mine {
		c.inbox.grow(true) // its reader may be the caller
		timer := time.NewTimer(c.o.CloseTimeout)
		defer timer.Stop()
		if c.session != nil {
			c.session.close(code, reason)
		} else {
			c.sendClose(code, reason)
		}
		select {
		case <-c.done:
		case <-timer.C:
			if c.lastSend.Load() > 0 {
				c.lost(errUnconfirmed)
			} else {
				c.end(&CloseError{Code: code, Reason: reason})
			}
		}
	}
	<-c.done
	c.running.Wait()
	if c.session != nil {
		return c.session.closeResult()
	}
	return nil
}

// end is called by whoever learns first that the connection is over.
func (c *Conn) end(e *CloseError) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return
	}
	if c.why != nil {
		e = c.why
	}
	c.ended, c.err = true, e
	if c.raw != nil {
		c.raw.Close()
	}
	close(c.done)
}

func (c *Conn) lost(err error) { c.end(&CloseError{Code: wsproto.CodeAbnormal, Err: err}) }

// receive delivers messages until the connection ends.
func (c *Conn) receive() {
	if c.first != nil && !c.deliver(*c.first) {
		return
	}
	c.first = nil
	for {
		op, data, err := c.in.next()
		if err != nil {
			c.broken(err)
			return
		}
		switch op {
		case wsproto.OpText, wsproto.OpBinary:
			if op == wsproto.OpText && c.move != "" && string(data) == c.move {
				signal(c.moves) // tells the client to move
				continue
			}
			if c.owed.Load() > 0 {
				c.owed.Add(-1)
			}
			if !c.deliver(Message{op == wsproto.OpText, data}) {
				return
			}
		case wsproto.OpPing:
			c.pong(data)
		case wsproto.OpClose:
			c.closed(data)
			return
		}
	}
}

// endWith tells the peer code and ends the connection for the reason given.
func (c *Conn) endWith(e *CloseError, code wsproto.Code) {
	c.mu.Lock()
	c.why = e
	c.mu.Unlock()
	c.sendClose(code, "")
	c.end(e)
}

// broken ends the connection after a failed read, telling a peer that broke
// the protocol so.
func (c *Conn) broken(err error) {
	if broke, ok := errors.AsType[*wsproto.CloseError](err); ok {
		c.endWith(&CloseError{Code: broke.Code, Err: err}, broke.Code)
		return
	}
	c.lost(err)
}

// closed answers the peer's close frame, or takes it as the answer to ours.
func (c *Conn) closed(payload []byte) {
	code, reason, err := wsproto.ParseClose(payload)
	if err != nil {
		c.broken(err)
		return
	}
	c.mu.Lock()
	remote := !c.began
	c.began = true
	c.mu.Unlock()
	// When the peer answers ours, this one is not sent: ours is out.
	c.endWith(&CloseError{Code: code, Reason: string(reason), Remote: remote}, code)
}
