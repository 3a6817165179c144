//go:build linux

package backend

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Holding starts a server that calls hold before each response: 101 to a handshake, and 200 to any other request. It fails
// the test if a client's wait probe reaches it.
func Holding(t *testing.T, ip string, hold func()) (addr string) {
	return harness.NewServer(t, ip, func(c net.Conn) {
		defer c.Close()
		in := bufio.NewReader(c)
		req, err := http.ReadRequest(in)
		if err != nil {
			return
		}
		if strings.Contains(req.RequestURI+req.Header.Get("X-Forwarded-Uri"), ".kwait") {
			t.Errorf("the backend got a probe: %s", req.RequestURI)
		}
		hold()
		if req.Header.Get("Upgrade") == "" {
			fmt.Fprint(c, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
			return
		}
		fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n",
			harness.AcceptOf(req.Header.Get("Sec-WebSocket-Key")))
		_, _ = in.ReadByte() // until the client closes
	}).Addr
}
