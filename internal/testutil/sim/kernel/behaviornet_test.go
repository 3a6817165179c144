//go:build linux

package kernel_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// netBehaviors are those of package net, whose poller the simulation replaces.
func netBehaviors() []behavior {
	return []behavior{
		{"net carries a stream in both directions", withConns(func(p *probe, client, server *net.TCPConn) {
			sent := make([]byte, 3<<20)
			rand.NewChaCha8([32]byte{}).Read(sent)
			go func() {
				io.Copy(struct{ io.Writer }{server}, struct{ io.Reader }{server}) // a splice would leave a real pipe in a global pool
				server.CloseWrite()
			}()
			go func() {
				client.Write(sent)
				client.CloseWrite()
			}()
			received, err := io.ReadAll(client)
			p.must(err)
			p.equal("the echo is intact", bytes.Equal(received, sent), true)
		})},
		{"a read deadline passes, and can be lifted", withConns(func(p *probe, client, server *net.TCPConn) {
			deadline := time.Now().Add(30 * time.Millisecond)
			server.SetReadDeadline(deadline)
			p.is("read", readByte(server), os.ErrDeadlineExceeded)
			p.equal("it is early", time.Now().Before(deadline), false)
			client.Write([]byte("x"))
			pause()
			p.is("read of waiting data", readByte(server), os.ErrDeadlineExceeded)
			server.SetReadDeadline(time.Time{})
			p.is("read without a deadline", readByte(server), nil)
		})},
		{"a write deadline leaves a partial write", withConns(func(p *probe, client, server *net.TCPConn) {
			client.SetWriteBuffer(64 << 10)
			server.SetReadBuffer(64 << 10)
			go func() {
				readByte(server)
				client.SetWriteDeadline(time.Now().Add(30 * time.Millisecond))
			}()
			n, err := client.Write(make([]byte, 8<<20))
			p.is("write", err, os.ErrDeadlineExceeded)
			client.Close()
			rest, err := io.Copy(io.Discard, server)
			p.must(err)
			p.equal("bytes", int(rest)+1, n)
		})},
		{"Close wakes a reader", withConns(func(p *probe, client, server *net.TCPConn) {
			time.AfterFunc(10*time.Millisecond, func() { server.Close() })
			p.is("read", readByte(server), net.ErrClosed)
			p.is("the peer's read", readByte(client), io.EOF)
		})},
		{"a reset wakes a writer", withConns(func(p *probe, client, server *net.TCPConn) {
			server.SetLinger(0)
			time.AfterFunc(10*time.Millisecond, func() { server.Close() })
			var err error
			for chunk := make([]byte, 1<<20); err == nil; {
				_, err = client.Write(chunk)
			}
			p.equal("the error is a reset", errors.Is(err, unix.ECONNRESET) || errors.Is(err, unix.EPIPE), true)
		})},
		{"Accept ends by a deadline and by Close", func(p *probe) {
			l := p.netListener()
			defer l.Close()
			l.SetDeadline(time.Now().Add(10 * time.Millisecond))
			p.is("accept", errorOf(l.Accept()), os.ErrDeadlineExceeded)
			p.is("second listen", errorOf(net.Listen("tcp", l.Addr().String())), unix.EADDRINUSE)
			l.SetDeadline(time.Now().Add(patience))
			time.AfterFunc(10*time.Millisecond, func() { l.Close() })
			p.is("second accept", errorOf(l.Accept()), net.ErrClosed)
		}},
		{"Dial is refused or times out", func(p *probe) {
			address := func(fd int) string { return fmt.Sprint("127.0.0.1:", p.address(fd).Port) }
			p.is("dial", errorOf(net.Dial("tcp", address(p.bound(unix.SOCK_STREAM)))), unix.ECONNREFUSED)
			_, err := net.DialTimeout("tcp", address(p.fullListener()), 30*time.Millisecond)
			p.equal("dial of a full queue times out", os.IsTimeout(err), true)
		}},
	}
}

func withConns(check func(p *probe, client, server *net.TCPConn)) func(*probe) {
	return func(p *probe) {
		l := p.netListener()
		defer l.Close()
		client, err := net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
		p.must(err)
		defer client.Close()
		server, err := l.AcceptTCP()
		p.must(err)
		defer server.Close()
		client.SetDeadline(time.Now().Add(patience))
		server.SetDeadline(time.Now().Add(patience))
		check(p, client, server)
	}
}

func (p *probe) netListener() *net.TCPListener {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	p.must(err)
	return l
}

func (p *probe) is(what string, got, want error) {
	if !errors.Is(got, want) {
		p.errorf("%s: got %v, want %v", what, got, want)
	}
}

func readByte(c net.Conn) error { return errorOf(c.Read(make([]byte, 1))) }
