//go:build linux

package proxy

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

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/scenario"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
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
	_ = c.SetWriteDeadline(harness.Deadline())
	if _, err := fmt.Fprintf(c, format, args...); err != nil {
		t.Fatal(err)
	}
}

// Either side may end its direction while the other goes on, whatever lies between them.
func TestHalfClose(t *testing.T) {
	t.Parallel()
	const greeting = "this is all that the backend says"
	g, message := scenario.NewTLSGatehouse(t), scenario.Megabyte()
	answersAtEOF := "tcp://" + harness.NewServer(t, g.Behind, func(c net.Conn) {
		defer c.Close()
		all, _ := io.ReadAll(c)
		_, _ = c.Write(all)
	}).Addr
	heard := make(chan []byte, 1)
	endsFirst := "tcp://" + harness.NewServer(t, g.Behind, func(c net.Conn) {
		defer c.Close()
		_, _ = io.WriteString(c, greeting)
		_ = c.(*net.TCPConn).CloseWrite()
		if all, _ := io.ReadAll(c); len(all) > 0 { // health checks say nothing
			heard <- all
		}
	}).Addr
	wantHeard := func(t *testing.T) {
		select {
		case got := <-heard:
			if !bytes.Equal(got, message) {
				t.Errorf(integrity.Marker+"the backend got %d of %d bytes", len(got), len(message))
			}
		case <-time.After(harness.Patience):
			t.Error("the backend does not see the end")
		}
	}
	ways := func(name, scheme, back string) (list []scenario.Entrance) {
		id := strings.ReplaceAll(name, " ", "-")
		secure := g.Offer(name+" behind TLS", "tcp", scenario.Connecting("proxy", back))[1]
		for _, way := range [][2]string{
			{"to tcp", scenario.Connecting("proxy", back)},
			{"to ssl", scenario.Connecting("proxy", "ssl://"+secure.Addr)},
			{"by a pipe", g.ByPipe(id, back)},
			{"by a tunnel", g.ByTunnel("proxy", "tcp://"+id+":1", back)},
			{"by a socks tunnel", g.BySocksTunnel("tcp://"+id+":2", back)},
		} {
			list = append(list, g.Offer(name+" "+way[0], scheme, way[1])...)
		}
		return list
	}
	tcpClientFirst, tcpBackendFirst := ways("tcp client first", "tcp", answersAtEOF), ways("tcp backend first", "tcp", endsFirst)
	httpClientFirst, httpBackendFirst := ways("http client first", "http", answersAtEOF), ways("http backend first", "http", endsFirst)
	g.Start()

	each := func(list []scenario.Entrance, test func(t *testing.T, e scenario.Entrance, c net.Conn, socket *net.TCPConn)) {
		for _, e := range list {
			t.Run(e.Name, func(t *testing.T) {
				c, socket := e.Dial(t, scenario.ReadPace{})
				test(t, e, c, socket)
			})
		}
	}
	const post = "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s"
	each(tcpClientFirst, func(t *testing.T, _ scenario.Entrance, c net.Conn, socket *net.TCPConn) {
		mustSend(t, c, "%s", message)
		endDirection(t, c, socket)
		scenario.WantMegabyte(t, scenario.ReadPace{}, nil, func() ([]byte, error) { return io.ReadAll(c) })
	})
	each(httpClientFirst, func(t *testing.T, e scenario.Entrance, c net.Conn, socket *net.TCPConn) {
		mustSend(t, c, post, e.Path, e.Addr, len(message), message)
		endDirection(t, c, socket)
		scenario.WantMegabyte(t, scenario.ReadPace{}, nil, func() ([]byte, error) { return scenario.ReadResponse(c, http.StatusOK) })
	})
	each(tcpBackendFirst, func(t *testing.T, _ scenario.Entrance, c net.Conn, socket *net.TCPConn) {
		if got, err := io.ReadAll(c); err != nil || string(got) != greeting {
			t.Fatalf("%sgot %q, %v", integrity.MarkRead(err), got, err)
		}
		mustSend(t, c, "%s", message)
		endDirection(t, c, socket)
		wantHeard(t)
	})
	each(httpBackendFirst, func(t *testing.T, e scenario.Entrance, c net.Conn, _ *net.TCPConn) {
		mustSend(t, c, post, e.Path, e.Addr, len(message), "")
		res, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		mustSend(t, c, "%s", message)
		if got, err := io.ReadAll(res.Body); err != nil || string(got) != greeting {
			t.Errorf("%sgot %q, %v", integrity.MarkRead(err), got, err)
		}
		wantHeard(t)
	})
	t.Run("backend first over HTTP/2", func(t *testing.T) {
		e, transport := httpBackendFirst[1], &http.Transport{TLSClientConfig: g.TLS.Clone(), ForceAttemptHTTP2: true}
		defer transport.CloseIdleConnections()
		res, err := (&http.Client{Transport: transport, Timeout: harness.Patience}).Post("https://"+e.Addr+e.Path, "text/plain", bytes.NewReader(message))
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
	g, body := scenario.NewTLSGatehouse(t), bytes.Repeat(scenario.Megabyte(), 20)
	refuses := "http://" + harness.NewServer(t, g.Behind, func(c net.Conn) {
		if _, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
			scenario.SendAndClose(c, []byte("HTTP/1.1 413 Content Too Large\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"))
		}
	}).Addr + "/"
	statuses := map[int][]scenario.Entrance{
		http.StatusRequestEntityTooLarge: slices.Concat(
			g.Offer("http.proxy", "http", scenario.Connecting("http.proxy", refuses)),
			g.Offer("tunnel", "http", g.ByTunnel("http.proxy", "http://office/", refuses))),
		http.StatusMethodNotAllowed: g.Offer("directory", "http", harness.Elements("type", "directory")+harness.Props("directory", "file://"+g.Dir)),
		http.StatusBadGateway:       g.Offer("proxy", "http", scenario.Connecting("proxy", "tcp://"+g.NewAddr())),
	}
	g.Start()
	for status, list := range statuses {
		for _, e := range list {
			t.Run(e.Name, func(t *testing.T) {
				c, _ := e.Dial(t, scenario.ReadPace{})
				mustSend(t, c, "PUT %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s", e.Path, e.Addr, len(body), body)
				if _, err := scenario.ReadResponse(c, status); err != nil {
					t.Error(err)
				}
			})
		}
	}
}

// A response that a proxy from http to tcp has to abort does not look complete, not even to a client without chunks.
func TestAbortedResponseOfTCPBackend(t *testing.T) {
	t.Parallel()
	g, seen := scenario.NewTLSGatehouse(t), make(chan struct{})
	back := "tcp://" + harness.NewServer(t, g.Behind, func(c net.Conn) {
		_, _ = io.WriteString(c, "the first half")
		<-seen
		_ = c.(*net.TCPConn).SetLinger(0)
		_ = c.Close()
	}).Addr
	list := g.Offer("proxy", "http", scenario.Connecting("proxy", back))
	g.Up(g.Outer, g.OuterXML)
	for _, e := range list {
		for _, version := range []string{"1.0", "1.1"} {
			c, _ := e.Dial(t, scenario.ReadPace{})
			mustSend(t, c, "GET %s HTTP/%s\r\nHost: %s\r\n\r\n", e.Path, version, e.Addr)
			res, err := http.ReadResponse(bufio.NewReader(c), nil)
			if err != nil {
				t.Fatal(err)
			}
			seen <- struct{}{}
			if got, err := io.ReadAll(res.Body); !harness.Ended(err) {
				t.Errorf("%s, HTTP/%s: got %q, %v; want a broken connection", e.Name, version, got, err)
			}
			_ = res.Body.Close()
		}
	}
}
