//go:build linux

package harness

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"testing"
)

// NewReplica starts an application server at ip. It answers a request, and each message of a WebSocket, with its name
// and the path that it was asked for.
func NewReplica(t *testing.T, ip, name string) *Server {
	return NewServer(t, ip, func(raw net.Conn) {
		defer raw.Close()
		in := bufio.NewReader(raw)
		r, err := http.ReadRequest(in)
		if err != nil {
			return
		}
		answer := name + " " + r.URL.Path
		if r.Header.Get("Upgrade") == "" {
			fmt.Fprintf(raw, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s", len(answer), answer)
			return
		}
		fmt.Fprintf(raw, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n", AcceptOf(r.Header.Get("Sec-WebSocket-Key")))
		for c := (&WSConn{Conn: raw, In: in}); ; {
			first, _, err := c.RawFrame()
			if err != nil || first&0x0f == OpClose {
				return
			}
			if first&0x0f == OpText {
				c.Reply(first, []byte(answer))
			}
		}
	})
}

// An AppUser is a client of the replicas behind a gateway. It keeps its cookies, as a browser does.
type AppUser struct {
	t      *testing.T
	addr   string
	client http.Client
}

// NewAppUser returns a user without cookies of the gateway at addr.
func NewAppUser(t *testing.T, addr string) *AppUser {
	jar, _ := cookiejar.New(nil) // it fails only for bad options
	return &AppUser{t, addr, http.Client{Jar: jar, Timeout: Patience, Transport: &http.Transport{DisableKeepAlives: true}}}
}

// Fetch requests path, and returns the replica's answer.
func (u *AppUser) Fetch(path string) string {
	u.t.Helper()
	r, err := u.client.Get("http://" + u.addr + path)
	if err != nil {
		u.t.Fatal(err)
	}
	defer r.Body.Close()
	answer, err := io.ReadAll(r.Body)
	if err != nil {
		u.t.Fatal(err)
	}
	return string(answer)
}

// Open opens a WebSocket at path with the user's cookies.
func (u *AppUser) Open(path string) *WSConn {
	u.t.Helper()
	request := http.Request{Header: http.Header{}}
	for _, c := range u.client.Jar.Cookies(&url.URL{Scheme: "http", Host: u.addr, Path: path}) {
		request.AddCookie(c)
	}
	c, r, err := Knock(Plain, u.addr, "ws://"+u.addr+path, "Cookie: "+request.Header.Get("Cookie"))
	if err != nil || r.Status != http.StatusSwitchingProtocols {
		u.t.Fatalf("WebSocket at %s: %v, %v", path, r, err)
	}
	u.t.Cleanup(func() { _ = c.Close() })
	return c
}
