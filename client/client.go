package client

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// Phase is where a [Client] stands.
type Phase uint8

// The phases, in the order of a client's life.
const (
	Connecting Phase = iota
	Open
	Closed // an open connection has ended, or the client is final
	Waiting
)

// String returns the phase in lower case.
func (p Phase) String() string {
	return [...]string{"connecting", "open", "closed", "waiting"}[p]
}

// A State describes a change of phase, or a gap. Fields that do not belong to the phase
// are zero.
type State struct {
	Phase   Phase
	URI     string        // the original URI, where every attempt begins
	Attempt int           // Connecting: retries since the last stable connection
	Member  string        // Open, Closed: URI of the member
	Conn    *Conn         // Open
	Delay   time.Duration // Waiting: until the next attempt
	Code    wsproto.Code  // Closed, Waiting: how the connection or attempt ended
	Err     error         // Closed, Waiting: why; nil after Close
	Final   bool          // Closed: there will be no further attempt
	// Moved marks the Closed and the Open of a planned move to another member, which follow each
	// other at once. What was sent before is still answered: do not repeat it.
	Moved bool
	// Gap marks an Open that is no new connection: messages of a feed are missing here, because the client was
	// away for so long, or for [UnknownGap]. 0 means that there is no gap.
	Gap time.Duration
}

// Handlers are called from the goroutine of [Client.Run], one at a time. They
// may call the client's methods. nil handlers are left out.
type Handlers struct {
	State   func(State)
	Message func(Message) // Data belongs to the handler
}

// A Client keeps a connection to a URI up. It reconnects to that URI, never to
// where a redirect led, after close codes 1001, 1005, 1006 and 1011 to 1014,
// after network errors, and after HTTP 5xx, 408, 425 and 429; with Options.Prepare
// also after 1008, 401 and 403. Other close codes and answers, refused redirects and
// certificates that do not verify are final (docs/reference/client-libraries.md). During
// a move and for 3 s after it, no close code or status is final.
type Client struct {
	d   *dialer
	h   Handlers
	uri string

	mu     sync.Mutex
	conn   *Conn              // nil unless open
	wake   context.CancelFunc // ends a wait
	cancel context.CancelFunc
	closed bool
	code   wsproto.Code

	backlog       backlog
	inOpenHandler atomic.Bool

	lastMove time.Time // when a move was last under way; owned by Run

	left sync.WaitGroup // closing handshakes of connections that are not in use any more, and the sender of the backlog
}

// New returns a client for uri that does nothing until [Client.Run].
func New(uri string, o Options, h Handlers) (*Client, error) {
	d, err := newDialer(uri, o)
	if err != nil {
		return nil, fmt.Errorf("client: %w", err)
	}
	d.mover = strconv.FormatUint(rand.Uint64(), 36)
	if h.State == nil {
		h.State = func(State) {}
	}
	if h.Message == nil {
		h.Message = func(Message) {}
	}
	return &Client{d: d, h: h, uri: bare(d.origin), wake: func() {}, backlog: backlog{turn: make(chan struct{}, 1)}}, nil
}

// Run connects, delivers messages and reconnects until [Client.Close], which
// makes it return nil, until ctx ends, or until an end that is final, whose
// error it returns. It is called once and leaves no goroutine behind.
func (c *Client) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer c.left.Wait()
	defer cancel()
	if !c.adopt(nil, cancel) {
		return nil
	}
	wait := retrier{Retry: c.d.o.Retry, rand: c.d.o.Rand}
	for {
		c.h.State(State{Phase: Connecting, URI: c.uri, Attempt: wait.n})
		member, err := c.attempt(ctx, cancel, &wait)
		end := State{Phase: Closed, URI: c.uri, Member: member, Code: c.reportedCode(err), Err: err}
		if code, mine := c.ending(); mine {
			end.Code, end.Err, end.Final = code, nil, true
			c.h.State(end)
			return nil
		}
		if ctx.Err() != nil {
			end.Code, end.Err = wsproto.CodeGoingAway, ctx.Err()
		}
		if end.Final = ctx.Err() != nil || c.isFinal(err); end.Final || member != "" {
			c.h.State(end)
		}
		if end.Final {
			return end.Err
		}
		delay := wait.next(err)
		rest, wake := context.WithCancel(ctx)
		c.mu.Lock()
		c.wake = wake
		c.mu.Unlock()
		c.h.State(State{Phase: Waiting, URI: c.uri, Delay: delay, Code: end.Code, Err: err})
		if !sleep(rest, delay) {
			wait.n = 0 // Reconnect knows better
		}
		wake()
	}
}

// attempt dials once and serves the connection to its end; member is "" when
// there was none.
func (c *Client) attempt(ctx context.Context, cancel context.CancelFunc, wait *retrier) (member string, err error) {
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	conn, err := c.d.dial(ctx)
	if err != nil {
		return "", err
	}
	if !c.adopt(conn, cancel) {
		_ = conn.Close(wsproto.CodeGoingAway, "")
		return "", context.Canceled
	}
	l := c.newLine(conn)
	c.opened(conn, false)
	err = l.serve(ctx)
	c.adopt(nil, cancel)
	c.backlog.reclaim(l.conn)
	l.end()
	if end, ok := err.(*CloseError); ok && c.isFinal(err) && !c.backlog.isEmpty() {
		err = asUndelivered(end)
	}
	wait.opened(time.Since(l.began), l.served, err)
	if ctx.Err() == nil {
		c.d.noteEnd(l.conn, time.Since(l.began), l.served, err)
	}
	return l.conn.URI(), err
}

// replace makes conn the one Send and Close use, in place of the one before; false when the
// client is closed.
func (c *Client) replace(conn *Conn) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.conn = conn
	}
	return !c.closed
}

// adopt makes conn the one Send and Close use; false when the client is closed.
func (c *Client) adopt(conn *Conn, cancel context.CancelFunc) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cancel = cancel
	if c.conn = conn; c.closed {
		c.conn = nil
	}
	return !c.closed
}

func (c *Client) ending() (code wsproto.Code, mine bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.code, c.closed
}

// sleep reports whether d has passed; it returns early when ctx ends.
func sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// Send sends one message on the open connection. [ErrNotOpen] means that there
// is none; after any other error the message may or may not have arrived. It waits
// for a peer that reads slowly, as long as ctx lasts.
//
// If a resumable session is lost, the messages that it never sent go to the next connection, behind
// those that are sent while Handlers.State reports that as open.
func (c *Client) Send(ctx context.Context, m Message) error {
	c.mu.Lock()
	conn := c.conn
	c.mu.Unlock()
	if conn == nil {
		return ErrNotOpen
	}
	if !c.inOpenHandler.Load() {
		if err := c.backlog.flush(ctx, conn); err != nil {
			return err
		}
	}
	return conn.Write(ctx, m)
}

// Reconnect makes the next connection now, for a network that is back or a token that is new: a
// wait ends, and an open connection is used until the next one stands, as in a planned move
// ([State].Moved). It does nothing during an attempt. It is safe for any goroutine.
func (c *Client) Reconnect() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.conn != nil {
		signal(c.conn.moves)
	}
	c.wake()
}

// Close ends the client for good: an open connection by the closing handshake
// with the given code and reason, an attempt or a wait at once. What the
// peer says before its close frame is still delivered, and then Run returns. It is
// safe for any goroutine, handlers included; calls after the first do nothing.
// It returns [ErrUndelivered] if messages that a resumable session had accepted are left.
func (c *Client) Close(code wsproto.Code, reason string) error {
	if code != wsproto.CodeNoStatus && !code.Sendable() {
		return fmt.Errorf("client: close code %v may not be sent", code)
	}
	c.mu.Lock()
	first := !c.closed
	conn, cancel := c.conn, c.cancel
	if first {
		c.closed, c.code = true, code
	}
	c.mu.Unlock()
	if !first {
		return nil
	}
	var err error
	if conn != nil {
		ctx, stop := context.WithTimeout(context.Background(), conn.o.CloseTimeout)
		defer stop()
		_ = c.backlog.flush(ctx, conn) // there is no next connection to keep it for
		err = conn.Close(code, reason)
	}
	if cancel != nil {
		cancel()
	}
	if c.backlog.count.Load() > 0 {
		return errUndeliveredAtClose
	}
	return err
}
