package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	// briefClose is the timeout of the WebSocket closing handshake if no line that was sent still awaits a reply.
	briefClose = time.Second
	// maxClose is the upper limit for the closing handshake, even if the server keeps reporting progress.
	maxClose = 10 * time.Minute
	// busyClose is how long a server that keeps sending may take to answer the Close frame, in addition to the time for
	// processing the sent lines. It exceeds a gateway's default close timeout.
	busyClose = 8 * time.Second
)

// lineTime estimates how long a very slow server takes to process a line, at the rates that a gateway assumes for its
// backends.
func lineTime(line string) time.Duration {
	return time.Second + time.Duration(len(line))*time.Second/(4<<10)
}

// A closer closes the WebSocket of 'kzfast client'. A gateway answers the Close frame only after the backend has, so
// the answer confirms the delivery of lines that got no reply.
type closer struct {
	client   *client.Client
	states   <-chan client.State
	messages <-chan client.Message
	ended    <-chan error
	progress progressDialer
}

// begin starts the closing handshake, and returns a channel that is closed when the handshake has ended.
func (c *closer) begin() <-chan struct{} {
	done := make(chan struct{})
	go c.run(done)
	return done
}

func (c *closer) run(done chan<- struct{}) {
	defer close(done)
	_ = c.client.Close(closeNormal, "") // Close fails only for an invalid code.
}

func (c *closer) closeBriefly() {
	select {
	case <-c.begin():
	case <-time.After(briefClose):
	}
}

var errStillSending = errors.New("the server keeps sending, and has not answered the Close frame")

func (c *closer) confirmDelivery(ctx context.Context, t *talk) error {
	c.begin()
	return c.awaitAnswer(ctx, t)
}

// awaitAnswer waits for the answer to the Close frame, until the server has been silent for --timeout. A server that
// keeps sending gets time in proportion to the sent lines, counted from its latest reply.
func (c *closer) awaitAnswer(ctx context.Context, t *talk) error {
	allowed := busyClose + max(time.Until(t.handledAt), 0)
	deadline, earlier := time.Now().Add(allowed), t.received
	for {
		select {
		case <-c.progress: // The bytes may be only control frames, so they do not move the deadline.
			if time.Since(deadline) > t.timeout {
				return errStillSending
			}
		case <-c.states:
		case m := <-c.messages:
			left := time.Until(deadline) // The time spent printing does not count against the server.
			t.message(m)
			if t.received-earlier <= t.asked { // The message may be a reply.
				left = allowed
			}
			if left < 0 {
				return errStillSending
			}
			deadline = time.Now().Add(left)
		case <-c.ended: //nolint:errcheck // it says only that the client was closed; the connection has the result
			return closeFailure(ctx, t.conn)
		case <-ctx.Done():
			return nil
		case <-time.After(t.timeout):
			return fmt.Errorf("no answer to the Close frame for %v; --timeout allows more", t.timeout)
		}
	}
}

// closeFailure reads conn to its end, and returns the close error if its code reports a failure. Otherwise it returns
// nil.
func closeFailure(ctx context.Context, conn *client.Conn) (err error) {
	for err == nil {
		_, err = conn.Read(ctx)
	}
	if end, ok := errors.AsType[*client.CloseError](err); ok && reportsFailure(int(end.Code)) {
		return err
	}
	return nil
}

// reportsFailure reports whether a WebSocket close code means that the connection or a message has failed. Any other
// code is a valid answer to a Close frame.
func reportsFailure(code int) bool {
	const firstError, noStatus, lastError = 1002, 1005, 1015 // RFC 6455 §7.4.1
	return code >= firstError && code <= lastError && code != noStatus
}

// A progressDialer is a channel that is signaled whenever bytes arrive on a connection that it has dialed, such as the
// Pongs by which a gateway reports that a slow backend is still reading.
type progressDialer chan struct{}

func (d progressDialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return progressConn{c, d}, nil
}

type progressConn struct {
	net.Conn
	progress chan<- struct{}
}

func (c progressConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	tasks.Signal(c.progress)
	return n, err
}
