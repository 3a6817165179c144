package rulestest

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// A socketMode is one way for an http.proxy to serve WebSockets.
type socketMode struct {
	name, properties string
}

var socketModes = []socketMode{
	{"plain", ""},
	{"grace", element("kz:client.grace", "1 min")},
	{"handover", element("kz:handover", "restart")},
}

// A poolCell is an http.proxy named app with two replicas.
type poolCell struct {
	*member
	t        *testing.T
	mode     socketMode
	front    string
	connects string
	replicas map[string]*httptest.Server // by address
	hanging  atomic.Int64                // requests for /hang and /upload that have arrived
}

func newPoolCell(t *testing.T, mode socketMode, isNamed bool) *poolCell {
	c := &poolCell{t: t, mode: mode, front: freeport.At(t, loopback), replicas: make(map[string]*httptest.Server)}
	first, second := freeport.At(t, loopback), freeport.At(t, loopback)
	c.connects = element("connect", "http://"+first+"/") + element("connect", "http://"+second+"/")
	if isNamed {
		freeport.NeedLoopback(t, secondLoopback)
		second = strings.Replace(first, loopback, secondLoopback, 1)
		c.connects = element("connect", "http://"+strings.Replace(first, loopback, "app.test", 1)+"/")
	}
	c.serve(first, false)
	c.serve(second, false)
	return c
}

const secondLoopback = "127.0.0.2"

func (c *poolCell) service(properties ...string) string {
	return element("service", element("name", "app"), element("accept", "http://"+c.front+"/app/"), c.connects, element("type", "http.proxy"),
		element("properties", append(properties, c.mode.properties)...))
}

func (c *poolCell) start(properties ...string) {
	c.member = startResolvingMember(c.t, c.service(properties...), &resolver.Resolver{System: func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr(loopback), netip.MustParseAddr(secondLoopback)}, nil
	}})
}

// serve runs a replica, whose responses have its address and the request's headers. A sick one drops all but WebSockets.
func (c *poolCell) serve(addr string, isSick bool) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		c.t.Fatal(err)
	}
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		seen, isSocket := r.Header.Clone(), r.Header.Get("Upgrade") != ""
		maps.DeleteFunc(seen, func(name string, _ []string) bool {
			return name == "Upgrade" || name == "Connection" || strings.HasPrefix(name, "Sec-")
		})
		w.Header().Set("Replica", addr)
		w.Header().Set("Seen", fmt.Sprint(seen))
		if r.URL.Path == "/login" {
			w.Header().Set("Set-Cookie", "sid=1; Path=/")
		}
		switch {
		case r.URL.Path == "/drop/"+addr, isSick && !isSocket:
			panic(http.ErrAbortHandler)
		case r.URL.Path == "/error":
			w.WriteHeader(http.StatusInternalServerError)
		case r.URL.Path == "/hang":
			c.hanging.Add(1)
			<-r.Context().Done()
		case r.URL.Path == "/upload":
			c.hanging.Add(1)
			_, _ = r.Body.Read(make([]byte, 1))
		case isSocket:
			holdSocket(w, r)
		case r.URL.Path == "/hold":
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}
	})}}
	s.Start()
	c.t.Cleanup(s.Close)
	c.replicas[addr] = s
}

func holdSocket(w http.ResponseWriter, r *http.Request) {
	conn, in, _, err := ws.HTTPUpgrader{Header: w.Header()}.Upgrade(r, w)
	if err != nil {
		return
	}
	defer conn.Close()
	if skipToClose(in.Reader) == nil {
		_, _ = conn.Write(ws.CompiledCloseNormalClosure)
	}
}

// skipToClose reads up to a Close frame, or the message that ends a resumable session.
func skipToClose(in *bufio.Reader) error {
	for {
		if f, err := readFrame(in); err != nil || f.Header.OpCode == ws.OpClose || strings.HasPrefix(string(f.Payload), "\uf0ffE") {
			return err
		}
	}
}

func (c *poolCell) other(replica string) string {
	for addr := range c.replicas {
		if addr != replica {
			return addr
		}
	}
	return ""
}

// steer drains or undrains a backend.
func (c *poolCell) steer(verb, uri, deadline string) {
	c.t.Helper()
	if deadline != "" {
		deadline = fmt.Sprintf(`,"force":true,"deadline":%q`, deadline)
	}
	c.call("POST", "/api/v1/backends/"+verb, fmt.Sprintf(`{"backEnd":%q%s}`, uri+"/", deadline))
}

func (c *poolCell) services() []api.Service {
	var list api.List[api.Service]
	if err := json.Unmarshal([]byte(c.call("GET", "/api/v1/services", "")), &list); err != nil {
		c.t.Fatal(err)
	}
	return list.Items
}

// awaitConnections waits for the number that kzfast drain --wait reads.
func (c *poolCell) awaitConnections(uri string, want int) {
	c.t.Helper()
	await(c.t, fmt.Sprint(uri, " has ", want, " connections"), func() bool {
		for _, b := range c.services()[0].BackEnds {
			if b.URI == uri+"/" {
				return b.Sessions == want
			}
			for _, a := range b.Addresses {
				if a.URI == uri+"/" {
					return a.Sessions == want
				}
			}
		}
		return false
	})
}

func (c *poolCell) awaitWaiting(want float64) {
	c.t.Helper()
	await(c.t, fmt.Sprint(want, " clients wait"), func() bool { return c.metric("gateway_upstream_waiting") == want })
}

func (c *poolCell) wantAt(client *poolClient, replica string) {
	c.t.Helper()
	if got := client.replica(); got != replica {
		c.t.Fatalf("a client with status %d is at %s, want %s", client.res.StatusCode, got, replica)
	}
}

// wantAllAt checks where new WebSockets and requests go.
func (c *poolCell) wantAllAt(replica string, lines ...string) {
	c.t.Helper()
	for _, open := range []func(string, ...string) *poolClient{c.socket, c.socket, c.request, c.request} {
		client := open("/", lines...)
		c.wantAt(client, replica)
		client.leave()
	}
}

// A poolResponse is a response whose body is never read.
type poolResponse struct{ *http.Response }

// A poolClient has sent a request or a handshake.
type poolClient struct {
	t    *testing.T
	conn net.Conn
	in   *bufio.Reader
	res  poolResponse
}

func (c *poolCell) request(target string, lines ...string) *poolClient {
	conn, err := net.Dial("tcp", c.front)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(*patience))
	fmt.Fprintf(conn, "GET /app%s HTTP/1.1\r\n%s\r\n\r\n", target, strings.Join(append(lines, "Host: "+c.front), "\r\n"))
	return &poolClient{t: c.t, conn: conn, in: bufio.NewReader(conn)}
}

// socket asks for a resumable session, as kzfast.js does.
func (c *poolCell) socket(path string, lines ...string) *poolClient {
	return c.request(path+"?.kresume=word", append(lines,
		"Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==")...)
}

func (c *poolClient) response() poolResponse {
	c.t.Helper()
	if c.res.Response == nil {
		var err error
		if c.res.Response, err = http.ReadResponse(c.in, nil); err != nil { //nolint:bodyclose // it ends with the connection
			c.t.Fatal(err)
		}
	}
	return c.res
}

// replica returns the address of the backend that has responded.
func (c *poolClient) replica() string {
	c.t.Helper()
	addr := c.response().Header.Get("Replica")
	if addr == "" {
		c.t.Fatalf("no backend has responded: %s", c.res.Status)
	}
	return addr
}

func (c *poolClient) awaitClose() {
	c.t.Helper()
	if err := skipToClose(c.in); err != nil {
		c.t.Fatal(err)
	}
	c.leave()
}

func (c *poolClient) leave() {
	if c.res.StatusCode == http.StatusSwitchingProtocols {
		_ = ws.WriteFrame(c.conn, ws.MaskFrame(ws.NewCloseFrame(ws.NewCloseFrameBody(ws.StatusNormalClosure, ""))))
		_ = skipToClose(c.in)
	}
	_ = c.conn.(*net.TCPConn).SetLinger(0)
	c.conn.Close()
}
