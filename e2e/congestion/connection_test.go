//go:build linux

package congestion

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsflate"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// hangPatience is how long nothing must have moved before a connection counts as hung. It exceeds every deadline of an action.
const hangPatience = 12 * time.Second

// A connection is one run of a script.
type connection struct {
	*script
	site     *site
	listener net.Listener
	accepted chan transport // the backend's connections, after their handshakes
	activity activity

	clientEnd, backendEnd *endpoint // the same one for an echo
}

// listen opens the script's backend. All that the connection opens is closed when ctx ends.
func listen(ctx context.Context, s *script, at *site) (*connection, error) {
	l, err := (&net.ListenConfig{Control: shrinkBuffers}).Listen(ctx, "tcp4", at.backendIP()+":0")
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { l.Close() })
	c := &connection{script: s, site: at, listener: l, accepted: make(chan transport, 4)}
	c.activity.touch()
	go c.accept(ctx)
	return c, nil
}

func (c *connection) accept(ctx context.Context) {
	for {
		conn, err := c.listener.Accept()
		if err != nil {
			return
		}
		if t, err := c.upgrade(c.pace(ctx, conn, c.backend)); err == nil && len(c.accepted) < cap(c.accepted) {
			c.accepted <- t
		} else {
			conn.Close()
		}
	}
}

func (c *connection) pace(ctx context.Context, conn net.Conn, reader role) net.Conn {
	context.AfterFunc(ctx, func() { conn.Close() })
	return &pacedConn{Conn: conn, rate: reader.readRate, activity: &c.activity}
}

// upgrade is the backend's half of the handshakes.
func (c *connection) upgrade(conn net.Conn) (transport, error) {
	if c.tls {
		secure := tls.Server(conn, c.site.tls)
		if err := secure.Handshake(); err != nil {
			return nil, err
		}
		conn = secure
	}
	if c.path.backend == tcpBackend {
		return &byteStream{conn: conn}, nil
	}
	var upgrader ws.Upgrader
	extension := wsflate.Extension{Parameters: wsflate.DefaultParameters}
	if c.compression == "back-end" {
		upgrader.Negotiate = extension.Negotiate
	}
	handshake, err := upgrader.Upgrade(conn)
	return &webSocket{conn: conn, in: bufio.NewReader(conn), side: ws.StateServerSide, compresses: len(handshake.Extensions) > 0}, err
}

// open connects the client, and waits for the gateway to reach the backend.
func (c *connection) open(ctx context.Context) error {
	var t transport
	var err error
	harness.Holds(harness.Patience, func() bool { // a relay is not ready until its members have met
		t, err = c.dial(ctx)
		status, _ := errors.AsType[ws.StatusError](err)
		return status != http.StatusServiceUnavailable
	})
	if err != nil {
		return err
	}
	c.clientEnd = c.newEndpoint(c.client, t, 0)
	c.backendEnd = c.clientEnd
	if c.path.backend != noBackend {
		select {
		case t = <-c.accepted:
		case <-time.After(harness.Patience):
			return errors.New("no connection to the backend")
		}
		if c.path.backend == restartingBackend {
			clientLeft := func() bool { return c.clientEnd.snapshot().told != 0 }
			t = &restartingServer{current: t, next: c.accepted, clientLeft: clientLeft, activity: &c.activity, restarted: make(chan struct{})}
		}
		c.backendEnd = c.newEndpoint(c.backend, t, 1)
	}
	c.clientEnd.peer, c.backendEnd.peer = c.backendEnd, c.clientEnd
	return nil
}

func (c *connection) newEndpoint(r role, t transport, direction int) *endpoint {
	return &endpoint{role: r, transport: t, origin: (2*c.number + direction) * 7919, activity: &c.activity, wake: make(chan struct{}, 1)}
}

func (c *connection) dial(ctx context.Context) (transport, error) {
	uri, addr := c.site.entrance(c)
	dial := func(dialCtx context.Context, _, _ string) (net.Conn, error) {
		conn, err := (&net.Dialer{Control: shrinkBuffers, Timeout: harness.Patience}).DialContext(dialCtx, "tcp4", addr)
		if err != nil {
			return nil, err
		}
		return c.pace(ctx, conn, c.client), nil
	}
	if c.path.client == emulatedClient {
		conn, err := vendorclient.Dial(ctx, uri.String(), vendorclient.Options{
			Kind: harness.VendorKinds[c.number%len(harness.VendorKinds)], NoNative: true, DialContext: dial, TLS: c.site.tls.Clone(),
			Challenge: vendorclient.Basic(user, password), Timers: vendorclient.Timers{ProxyDetection: harness.Patience},
		})
		return &emulation{conn: conn}, err
	}
	conn, err := dial(ctx, "", "")
	if err != nil {
		return nil, err
	}
	if c.tls {
		conn = tls.Client(conn, &tls.Config{RootCAs: c.site.tls.RootCAs, ServerName: uri.Hostname()})
	}
	conn.SetDeadline(harness.Deadline())
	defer conn.SetDeadline(time.Time{})
	t, err := c.handshake(conn, uri)
	if err != nil {
		closeSocket(conn)
	}
	return t, err
}

// handshake is the client's half of the WebSocket handshake.
func (c *connection) handshake(conn net.Conn, uri *url.URL) (transport, error) {
	header := http.Header{}
	if c.action == revoke {
		header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user+":"+password)))
	}
	if c.path.client == resumableClient {
		header.Set(sessionHeader, sessionToken)
	}
	dialer := ws.Dialer{Header: ws.HandshakeHeaderHTTP(header)}
	if c.compression != "" {
		dialer.Extensions = append(dialer.Extensions, wsflate.DefaultParameters.Option())
	}
	in, handshake, err := dialer.Upgrade(conn, uri)
	if err != nil {
		return nil, err
	}
	if len(handshake.Extensions) != len(dialer.Extensions) {
		return nil, fmt.Errorf("compression %s was not negotiated", c.compression)
	}
	if in == nil {
		in = bufio.NewReader(conn)
	}
	w := &webSocket{conn: conn, in: in, side: ws.StateClientSide, compresses: c.compression != ""}
	if c.path.client == resumableClient {
		return beginSession(w)
	}
	return w, nil
}

// play runs both endpoints, whose steps begin when start is closed, and returns their accounts.
func (c *connection) play(start <-chan struct{}) *ledger {
	var ends, feed sync.WaitGroup
	ends.Go(func() { c.clientEnd.run(start) })
	switch c.path.backend {
	case noBackend:
	case feedBackend: // it outlives its subscriber
		feed.Go(func() { c.backendEnd.run(start) })
	default:
		ends.Go(func() { c.backendEnd.run(start) })
	}
	<-start
	l := &ledger{script: c.script, startedAt: time.Now()}
	c.activity.touch()
	hasEnded := func() bool {
		l.clientSaw, l.backendSaw = c.clientEnd.snapshot(), c.backendEnd.snapshot()
		return !l.clientSaw.finishedAt.IsZero() && (!l.backendSaw.finishedAt.IsZero() || c.path.backend == feedBackend)
	}
	harness.Holds(harness.Patience, func() bool { return hasEnded() || c.activity.idle() > hangPatience })
	l.hung = !hasEnded()
	c.clientEnd.transport.abort()
	c.backendEnd.transport.abort()
	ends.Wait()
	feed.Wait()
	return l
}
