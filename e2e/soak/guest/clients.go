//go:build linux

package main

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/bench/wire"
)

// batchSize is how many clients act at the same moment.
const batchSize = 100

// A client is an open WebSocket.
type client = io.ReadWriteCloser

// An exchange is a frame of a client, and the frame that it causes the gateway to send.
type exchange struct{ request, response []byte }

func newExchange(request, response byte, payload string) exchange {
	return exchange{
		wire.AppendFrame(nil, request, []byte(payload), [4]byte{1, 2, 3, 4}),
		append(wire.AppendHeader(nil, response, len(payload), nil), payload...),
	}
}

var (
	ping    = newExchange(wire.OpPing, wire.OpPong, "ping")
	message = newExchange(wire.OpText, wire.OpText, "a message of thirty-two bytes...")
)

// A dialer opens WebSockets.
type dialer struct {
	tls    *tls.Config // nil for plain connections
	dialed int
}

// open sends n clients to a service at once, and returns those that it admits. The others are closed.
func (d *dialer) open(service string, n int) ([]client, error) {
	batch, err := d.connect(n)
	if err != nil {
		return nil, err
	}
	request := wire.AppendRequest(nil, frontAddr, "/"+service, "dGhlIHNhbXBsZSBub25jZQ==")
	for _, c := range batch {
		_, _ = c.Write(request) // reading fails too
	}
	head := make([]byte, 1024)
	return slices.DeleteFunc(batch, func(c client) bool {
		n, _ := c.Read(head) // the gateway writes its response in one piece
		if bytes.HasPrefix(head[:n], []byte("HTTP/1.1 101 ")) {
			return false
		}
		_ = c.Close()
		return true
	}), nil
}

// openAll is open for a gateway that must admit every client.
func (d *dialer) openAll(service string, n int) ([]client, error) {
	batch, err := d.open(service, n)
	if err == nil && len(batch) < n {
		err = fmt.Errorf("the gateway has refused %d clients of the first %d", n-len(batch), d.dialed)
	}
	return batch, err
}

func (d *dialer) connect(n int) (batch []client, err error) {
	from := sourceOf(d.dialed)
	d.dialed += n
	if d.tls != nil {
		return d.connectTLS(from, n), nil
	}
	for range n {
		s, err := connect(from)
		if err != nil {
			return nil, err
		}
		batch = append(batch, s)
	}
	return batch, nil
}

// connectTLS returns the clients whose handshake has succeeded.
func (d *dialer) connectTLS(from [4]byte, n int) []client {
	batch := make([]client, n)
	tcp := &net.Dialer{LocalAddr: &net.TCPAddr{IP: from[:]}, Timeout: patience, KeepAlive: -1}
	var handshakes sync.WaitGroup
	for i := range batch {
		handshakes.Go(func() {
			if c, err := tls.DialWithDialer(tcp, "tcp", frontAddr, d.tls); err == nil {
				batch[i] = timedConn{c}
			}
		})
	}
	handshakes.Wait()
	return slices.DeleteFunc(batch, func(c client) bool { return c == nil })
}

// A timedConn bounds each read, as a socket does.
type timedConn struct{ net.Conn }

func (c timedConn) Read(p []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(patience)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

// ask has each client send the request, and counts those that get the response.
func ask(clients []client, x exchange) (answered int, err error) {
	for batch := range slices.Chunk(clients, batchSize) {
		for _, c := range batch {
			_, _ = c.Write(x.request) // reading fails too
		}
		n, err := receive(batch, x.response)
		if answered += n; err != nil {
			return answered, err
		}
	}
	return answered, nil
}

// receive counts the clients whose next bytes are want. It gives up at a client that is neither served nor closed.
func receive(clients []client, want []byte) (received int, err error) {
	got := make([]byte, len(want))
	for _, c := range clients {
		switch _, err := io.ReadFull(c, got); {
		case errors.Is(err, os.ErrDeadlineExceeded):
			return received, fmt.Errorf("a client gets nothing for %v", patience)
		case err == nil && bytes.Equal(got, want):
			received++
		}
	}
	return received, nil
}
