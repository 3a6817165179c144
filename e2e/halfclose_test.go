//go:build linux

package e2e

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// endDirection sends a FIN, or a close_notify over TLS.
func endDirection(t *testing.T, c net.Conn, socket *net.TCPConn) {
	t.Helper()
	end := socket.CloseWrite
	if secure, ok := c.(*tls.Conn); ok {
		end = secure.CloseWrite
	}
	if err := end(); err != nil {
		t.Fatal(err)
	}
}

func mustSend(t *testing.T, c net.Conn, format string, args ...any) {
	t.Helper()
	_ = c.SetWriteDeadline(deadline())
	if _, err := fmt.Fprintf(c, format, args...); err != nil {
		t.Fatal(err)
	}
}

// Either side may end its direction while the other goes on, whatever lies between them.
func TestHalfClose(t *testing.T) {
	t.Parallel()
	const greeting = "this is all that the backend says"
	g, message := newTLSGatehouse(t), megabyte()
	answersAtEOF := "tcp://" + newServer(t, g.behind, func(c net.Conn) {
		defer c.Close()
		all, _ := io.ReadAll(c)
		_, _ = c.Write(all)
	}).addr
	heard := make(chan []byte, 1)
	endsFirst := "tcp://" + newServer(t, g.behind, func(c net.Conn) {
		defer c.Close()
		_, _ = io.WriteString(c, greeting)
		_ = c.(*net.TCPConn).CloseWrite()
		if all, _ := io.ReadAll(c); len(all) > 0 { // health checks say nothing
			heard <- all
		}
	}).addr
	wantHeard := func(t *testing.T) {
		select {
		case got := <-heard:
			if !bytes.Equal(got, message) {
				t.Errorf("the backend got %d of %d bytes", len(got), len(message))
			}
		case <-time.After(patience):
			t.Error("the backend does not see the end")
		}
	}
	ways := func(name, scheme, back string) (list []entrance) {
		id := strings.ReplaceAll(name, " ", "-")
		secure := g.offer(name+" behind TLS", "tcp", connecting("proxy", back))[1]
		for _, way := range [][2]string{
			{"to tcp", connecting("proxy", back)},
			{"to ssl", connecting("proxy", "ssl://"+secure.addr)},
			{"by a pipe", g.byPipe(id, back)},
			{"by a tunnel", g.byTunnel("proxy", "tcp://"+id+":1", back)},
			{"by a socks tunnel", g.bySocksTunnel("tcp://"+id+":2", back)},
		} {
			list = append(list, g.offer(name+" "+way[0], scheme, way[1])...)
		}
		return list
	}
	tcpClientFirst, tcpBackendFirst := ways("tcp client first", "tcp", answersAtEOF), ways("tcp backend first", "tcp", endsFirst)
	httpClientFirst, httpBackendFirst := ways("http client first", "http", answersAtEOF), ways("http backend first", "http", endsFirst)
	g.start()

	each := func(list []entrance, test func(t *testing.T, e entrance, c net.Conn, socket *net.TCPConn)) {
		for _, e := range list {
			t.Run(e.name, func(t *testing.T) {
				c, socket := e.dial(t, readPace{})
				test(t, e, c, socket)
			})
		}
	}
	const post = "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s"
	each(tcpClientFirst, func(t *testing.T, _ entrance, c net.Conn, socket *net.TCPConn) {
		mustSend(t, c, "%s", message)
		endDirection(t, c, socket)
		wantMegabyte(t, readPace{}, nil, func() ([]byte, error) { return io.ReadAll(c) })
	})
	each(httpClientFirst, func(t *testing.T, e entrance, c net.Conn, socket *net.TCPConn) {
		mustSend(t, c, post, e.path, e.addr, len(message), message)
		endDirection(t, c, socket)
		wantMegabyte(t, readPace{}, nil, func() ([]byte, error) { return readResponse(c, http.StatusOK) })
	})
	each(tcpBackendFirst, func(t *testing.T, _ entrance, c net.Conn, socket *net.TCPConn) {
		if got, err := io.ReadAll(c); err != nil || string(got) != greeting {
			t.Fatalf("got %q, %v", got, err)
		}
		mustSend(t, c, "%s", message)
		endDirection(t, c, socket)
		wantHeard(t)
	})
	each(httpBackendFirst, func(t *testing.T, e entrance, c net.Conn, _ *net.TCPConn) {
		mustSend(t, c, post, e.path, e.addr, len(message), "")
		res, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		mustSend(t, c, "%s", message)
		if got, err := io.ReadAll(res.Body); err != nil || string(got) != greeting {
			t.Errorf("got %q, %v", got, err)
		}
		wantHeard(t)
	})
	t.Run("backend first over HTTP/2", func(t *testing.T) {
		e, transport := httpBackendFirst[1], &http.Transport{TLSClientConfig: g.tls.Clone(), ForceAttemptHTTP2: true}
		defer transport.CloseIdleConnections()
		res, err := (&http.Client{Transport: transport, Timeout: patience}).Post("https://"+e.addr+e.path, "text/plain", bytes.NewReader(message))
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		if got, err := io.ReadAll(res.Body); err != nil || string(got) != greeting || res.ProtoMajor != 2 {
			t.Errorf("got %q by %s, %v", got, res.Proto, err)
		}
		wantHeard(t)
	})
}

// A client that sends all of a large body before it reads gets the response that came early.
func TestEarlyResponseToLargeUpload(t *testing.T) {
	t.Parallel()
	g, body := newTLSGatehouse(t), bytes.Repeat(megabyte(), 20)
	refuses := "http://" + newServer(t, g.behind, func(c net.Conn) {
		if _, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
			sendAndClose(c, []byte("HTTP/1.1 413 Content Too Large\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"))
		}
	}).addr + "/"
	statuses := map[int][]entrance{
		http.StatusRequestEntityTooLarge: slices.Concat(
			g.offer("http.proxy", "http", connecting("http.proxy", refuses)),
			g.offer("tunnel", "http", g.byTunnel("http.proxy", "http://office/", refuses))),
		http.StatusMethodNotAllowed: g.offer("directory", "http", elements("type", "directory")+props("directory", "file://"+g.dir)),
		http.StatusBadGateway:       g.offer("proxy", "http", connecting("proxy", "tcp://"+g.newAddr())),
	}
	g.start()
	for status, list := range statuses {
		for _, e := range list {
			t.Run(e.name, func(t *testing.T) {
				c, _ := e.dial(t, readPace{})
				mustSend(t, c, "PUT %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s", e.path, e.addr, len(body), body)
				if _, err := readResponse(c, status); err != nil {
					t.Error(err)
				}
			})
		}
	}
}

// A response that a proxy from http to tcp has to abort does not look complete, not even to a client without chunks.
func TestAbortedResponseOfTCPBackend(t *testing.T) {
	t.Parallel()
	g, seen := newTLSGatehouse(t), make(chan struct{})
	back := "tcp://" + newServer(t, g.behind, func(c net.Conn) {
		_, _ = io.WriteString(c, "the first half")
		<-seen
		_ = c.(*net.TCPConn).SetLinger(0)
		_ = c.Close()
	}).addr
	list := g.offer("proxy", "http", connecting("proxy", back))
	g.up(g.outer, g.outerXML)
	for _, e := range list {
		for _, version := range []string{"1.0", "1.1"} {
			c, _ := e.dial(t, readPace{})
			mustSend(t, c, "GET %s HTTP/%s\r\nHost: %s\r\n\r\n", e.path, version, e.addr)
			res, err := http.ReadResponse(bufio.NewReader(c), nil)
			if err != nil {
				t.Fatal(err)
			}
			seen <- struct{}{}
			if got, err := io.ReadAll(res.Body); !ended(err) {
				t.Errorf("%s, HTTP/%s: got %q, %v; want a broken connection", e.name, version, got, err)
			}
			_ = res.Body.Close()
		}
	}
}
