package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/kzfast/kzfast/client"
)

const (
	// briefClose bounds a closing handshake on which no line depends.
	briefClose = time.Second
	// maxClose bounds any other, even if the server keeps reporting progress.
	maxClose = 10 * time.Minute
)

// A closer ends the client of a talk. A gateway answers the Close frame only when the backend has, so that answer confirms
// the lines that got no reply.
type closer struct {
	client   *client.Client
	states   <-chan client.State
	messages <-chan client.Message
	ended    <-chan error
	progress progressDialer
}

// begin starts the closing handshake, and returns a channel that is closed when that is over.
func (c *closer) begin() <-chan struct{} {
	done := make(chan struct{})
	go c.run(done)
	return done
}

func (c *closer) run(done chan<- struct{}) {
	defer close(done)
	_ = c.client.Close(closeNormal, "") // fails only for an invalid code
}

func (c *closer) closeBriefly() {
	select {
	case <-c.begin():
	case <-time.After(briefClose):
	}
}

// confirmDelivery waits for the answer to the Close frame, until the server has been silent for the talk's timeout.
func (c *closer) confirmDelivery(ctx context.Context, t *talk) error {
	c.begin()
	for {
		select {
		case <-c.progress:
		case <-c.states:
		case m := <-c.messages:
			t.message(m)
		case <-c.ended: //nolint:errcheck // it says only that the client was closed; the connection has the result
			return closeFailure(ctx, t.conn)
		case <-ctx.Done():
			return nil
		case <-time.After(t.timeout):
			return fmt.Errorf("no answer to the Close frame for %v; --timeout allows more", t.timeout)
		}
	}
}

// closeFailure returns the error with which conn has ended, or nil after a normal close or an interrupt.
func closeFailure(ctx context.Context, conn *client.Conn) (err error) {
	for err == nil {
		_, err = conn.Read(ctx)
	}
	const closeNoStatus = 1005
	if end, ok := errors.AsType[*client.CloseError](err); ok && end.Code != closeNormal && end.Code != closeNoStatus {
		return err
	}
	return nil
}

// A progressDialer gets a token whenever bytes arrive on one of its connections, such as the Pongs by which a gateway
// reports that a slow backend is still reading.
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
	select {
	case c.progress <- struct{}{}:
	default:
	}
	return n, err
}
