//go:build linux

package backend

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// numberSize is the length of a number in a stream of them.
const numberSize = 4 << 10

func Numbered(i int) []byte { return fmt.Appendf(nil, "%-*d", numberSize, i) }

// A Counter checks that numbers come once and in order, in pieces of any size.
type Counter struct {
	Next atomic.Int64
	rest []byte
}

func (c *Counter) add(p []byte) error {
	c.rest = append(c.rest, p...)
	for len(c.rest) >= numberSize {
		want := Numbered(int(c.Next.Load()))
		if got := c.rest[:numberSize]; string(got) != string(want) {
			return fmt.Errorf(integrity.Marker+"got %.20q, want %.20q", got, want)
		}
		c.Next.Add(1)
		c.rest = c.rest[numberSize:]
	}
	return nil
}

// Until reads numbers up to the end of n.
func (c *Counter) Until(n int, next func() ([]byte, error)) error {
	for int(c.Next.Load()) < n {
		p, err := next()
		if err == nil {
			err = c.add(p)
		}
		if err != nil {
			return fmt.Errorf("after %d numbers: %w", c.Next.Load(), err)
		}
	}
	return nil
}

// An Echoer has numbers sent back, several on their way at a time, until it is told to stop.
type Echoer struct {
	Name   string
	Ahead  int
	Send   func([]byte) error
	Next   func() ([]byte, error)
	Heard  Counter
	Result chan error
}

func (e *Echoer) Run(stop <-chan struct{}) {
	pace := time.NewTicker(20 * time.Millisecond) // others need the processor too
	defer pace.Stop()
	for sent := 0; ; {
		select {
		case <-stop:
			e.Result <- e.Heard.Until(sent, e.Next)
			return
		case <-pace.C:
		}
		for int(e.Heard.Next.Load())+e.Ahead > sent {
			if err := e.Send(Numbered(sent)); err != nil {
				e.Result <- err
				return
			}
			sent++
		}
		if err := e.Heard.Until(int(e.Heard.Next.Load())+1, e.Next); err != nil {
			e.Result <- err
			return
		}
	}
}

// OverWebSocket and overStream make echoers of connections.
func OverWebSocket(name string, c *harness.WSConn) *Echoer {
	return &Echoer{Name: name, Ahead: 20, Send: func(p []byte) error { return c.Send(0x02, p) }, Next: func() ([]byte, error) {
		_ = c.SetReadDeadline(harness.Deadline())
		return c.Next()
	}}
}

func OverStream(name string, ahead int, c net.Conn) *Echoer {
	buf := make([]byte, 64<<10)
	return &Echoer{Name: name, Ahead: ahead, Next: func() ([]byte, error) {
		_ = c.SetReadDeadline(harness.Deadline())
		n, err := c.Read(buf)
		return buf[:n], err
	}, Send: func(p []byte) error {
		_, err := c.Write(p)
		return err
	}}
}

// UDPEcho answers datagrams and returns its address.
func UDPEcho(t *testing.T, ip string) string {
	t.Helper()
	c, err := net.ListenPacket("udp4", ip+":0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	go func() {
		buf := make([]byte, 64<<10)
		for {
			n, from, err := c.ReadFrom(buf)
			if err != nil {
				return
			}
			_, _ = c.WriteTo(buf[:n], from)
		}
	}()
	return c.LocalAddr().String()
}

// OverVendor makes an echoer of a client of KAAZING Gateway.
func OverVendor(name string, c *vendorclient.Conn) *Echoer {
	return &Echoer{Name: name, Send: func(p []byte) error { return c.Send(vendorclient.Binary(p)) }, Next: func() ([]byte, error) {
		ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
		defer cancel()
		m, err := c.Receive(ctx)
		return m.Data, err
	}}
}
