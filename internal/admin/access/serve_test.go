package access

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// Clients that open connections and say nothing keep nobody else out.
func TestSilentClients(t *testing.T) {
	d := newOffice(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	wait := d.Serve(ctx, l, nil)
	defer func() { cancel(); wait() }()
	from := func(ip string) *net.Dialer {
		return &net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(ip), 0))}
	}
	refused := make(chan struct{}, maxConnsOfClient)
	for range 2 * maxConnsOfClient {
		c, err := from("127.0.0.1").Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		go func() {
			if _, err := c.Read(make([]byte, 1)); errors.Is(err, io.EOF) || err != nil && !errors.Is(err, net.ErrClosed) {
				refused <- struct{}{}
			}
		}()
	}
	<-refused // as soon as there are too many
	freeport.NeedLoopback(t, "127.0.0.2")
	other := &http.Client{Transport: &http.Transport{DialContext: from("127.0.0.2").DialContext, DisableKeepAlives: true}}
	res, err := other.Get("http://" + l.Addr().String() + "/commandcenter/")
	if err != nil || res.StatusCode != http.StatusOK {
		t.Fatalf("another client: %v, %v", res, err)
	}
	res.Body.Close()
}

// A client that does not send what it has announced gets its answer all the same, and goes.
func TestSlowBodies(t *testing.T) {
	for _, request := range []string{"POST /commandcenter/api/v1/login", "POST /commandcenter/", "GET /health"} {
		synctest.Test(t, func(t *testing.T) {
			d := newOffice(t)
			ctx, cancel := context.WithCancel(context.Background())
			c, there := net.Pipe()
			l := &oneClient{ctx, there}
			var wait func()
			if strings.HasSuffix(request, "health") {
				wait = d.ServeOpen(ctx, l, http.NotFoundHandler())
			} else {
				wait = d.Serve(ctx, l, nil)
			}
			began := time.Now()
			if _, err := io.WriteString(c, request+" HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n{"); err != nil {
				t.Fatal(err)
			}
			_ = c.SetReadDeadline(began.Add(time.Hour))
			if text, err := io.ReadAll(c); err != nil || !strings.HasPrefix(string(text), "HTTP/1.1 ") || time.Since(began) > 2*bodyTime {
				t.Errorf("%s: after %v %q, %v", request, time.Since(began), text, err)
			}
			cancel()
			wait()
		})
	}
}

// oneClient is a listener to which one client connects.
type oneClient struct {
	ctx    context.Context
	client net.Conn
}

func (l *oneClient) Accept() (net.Conn, error) {
	if c := l.client; c != nil {
		l.client = nil
		return c, nil
	}
	<-l.ctx.Done()
	return nil, net.ErrClosed
}
func (l *oneClient) Close() error   { return nil }
func (l *oneClient) Addr() net.Addr { return &net.UnixAddr{} }
