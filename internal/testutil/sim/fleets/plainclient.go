//go:build linux

package fleets

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// How the clients behave that are not ours.
const (
	plainTimeout   = 3 * time.Second // to connect, and for each response
	plainHeartbeat = 5 * time.Second
	plainBackoff   = 500 * time.Millisecond // doubles three times
)

// A plainClient is a third party's WebSocket library in a reconnect loop. Each attempt goes to the next address of the
// public name.
type plainClient struct {
	*client
	turn int
}

func (c *client) runPlain(ctx context.Context) {
	p := &plainClient{client: c, turn: c.user.rand.IntN(1 << 20)}
	for failures := 0; ctx.Err() == nil; p.turn++ {
		c.onAttempt()
		p.attempt(ctx, publicName, "follow")
		if failures++; c.server != nil {
			failures = 0
		}
		c.onClose()
		select {
		case <-ctx.Done():
		case <-time.After(scenario.Between(c.user.rand, 0, plainBackoff<<min(failures, 3))):
		}
	}
}

// attempt connects to a host, and returns when the connection has ended. follow is a follower's header Kz-Redirect.
func (c *plainClient) attempt(ctx context.Context, host, follow string) {
	conn, err := c.connect(ctx, host)
	if err != nil {
		return
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() {
		if c.f.isPlainHTTP() {
			_ = conn.Close()
			return
		}
		_, _ = conn.Write(ws.MustCompileFrame(ws.MaskFrame(ws.NewCloseFrame(ws.NewCloseFrameBody(ws.StatusNormalClosure, "")))))
		conn.SetDeadline(time.Now().Add(time.Second))
	})()
	rw := buffered(conn)
	if c.f.isPlainHTTP() {
		if to := c.download(rw, conn, host); to != nil && host == publicName {
			_ = conn.Close()
			c.attempt(ctx, to.Hostname(), follow)
		}
	} else if isUpgraded, to := c.handshake(rw, host, follow); isUpgraded {
		c.converse(ctx, conn, rw)
	} else if to != nil && c.f.Is("client", "follower", "keeper") && host == publicName {
		_ = conn.Close()
		c.attempt(ctx, to.Hostname(), "follow, followed")
	}
}

func (c *plainClient) connect(ctx context.Context, host string) (net.Conn, error) {
	addrs, err := c.lookup(ctx, host)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, plainTimeout)
	defer cancel()
	conn, err := c.dial(ctx, "tcp", netip.AddrPortFrom(addrs[c.turn%len(addrs)], c.f.port()).String())
	if err != nil {
		return nil, err
	}
	conn.SetDeadline(time.Now().Add(plainTimeout))
	if c.f.hasTLS() {
		config := c.tlsConfig()
		config.ServerName = host
		conn = tls.Client(conn, config)
	}
	return conn, nil
}

// handshake reports whether the connection has become a WebSocket, and otherwise where it is redirected, if anywhere.
func (c *plainClient) handshake(rw bufferedConn, host, follow string) (isUpgraded bool, to *url.URL) {
	request := fmt.Sprintf("GET /chat HTTP/1.1\r\nHost: %s\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"+
		"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n", host)
	request += ticketHeader + ": " + c.newTicket() + "\r\n"
	if c.f.Is("client", "follower", "keeper") {
		request += "Kz-Redirect: " + follow + "\r\n"
	}
	if _, err := io.WriteString(rw, request+c.cookieHeader(host)+"\r\n"); err != nil {
		return false, nil
	}
	response, err := http.ReadResponse(rw.Reader, nil)
	if err != nil {
		return false, nil
	}
	defer response.Body.Close()
	c.keepCookies(host, response)
	to, _ = response.Location() // nil without that header
	return response.StatusCode == http.StatusSwitchingProtocols, to
}

// cookieHeader returns the line with the user's cookies for a host, or nothing.
func (c *plainClient) cookieHeader(host string) (line string) {
	for _, cookie := range c.user.jar.Cookies(pageAt(host)) {
		line += "Cookie: " + cookie.String() + "\r\n"
	}
	return line
}

func (c *plainClient) keepCookies(host string, response *http.Response) {
	if c.f.keepsCookies() {
		c.user.jar.SetCookies(pageAt(host), response.Cookies())
	}
}

// pageAt returns the URL by which a jar knows a host. The scheme lets it return secure cookies too.
func pageAt(host string) *url.URL { return &url.URL{Scheme: "https", Host: host, Path: "/chat"} }

// converse sends the client's name as a heartbeat, until the connection ends or a response is overdue.
func (c *plainClient) converse(ctx context.Context, conn net.Conn, rw bufferedConn) {
	send := func() {
		if ctx.Err() == nil {
			conn.SetDeadline(time.Now().Add(plainTimeout))
			_, _ = conn.Write(ws.MustCompileFrame(ws.MaskFrame(ws.NewTextFrame([]byte(c.name))))) // the read fails too
		}
	}
	heartbeat := time.AfterFunc(0, send)
	defer heartbeat.Stop()
	for {
		message, err := wsutil.ReadServerText(rw)
		if err != nil {
			return
		}
		if ctx.Err() == nil {
			conn.SetDeadline(time.Time{})
		}
		c.onResponse(string(message))
		heartbeat.Reset(plainHeartbeat)
	}
}
