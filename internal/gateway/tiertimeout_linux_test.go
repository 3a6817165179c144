package gateway

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

// Only the gateway that a client connects to sees it read, so the manual says to set ws.inactivity.timeout there and not
// on an inner one. A slow reader then stays, and a silent client is still closed at both.
func TestInactivityTimeoutAtTheOuterGateway(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const timeout = "<ws.inactivity.timeout>1 s</ws.inactivity.timeout>"
	for _, path := range []string{"second tier", "tunnel"} {
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			at, uri, reverse, outward := localAddr(t), "ws://"+localAddr(t)+"/", "", ""
			if path == "tunnel" {
				reverse = "<kz:reverse>tcp://" + localAddr(t) + "</kz:reverse>"
				outward = reverse + anyInnerGateway
			}
			start(t, "<service><name>outer</name><accept>ws://"+at+"/</accept><connect>"+uri+"</connect><type>proxy</type>"+
				"<properties><kz:control.frames>forward</kz:control.frames></properties><accept-options>"+timeout+"</accept-options>"+
				"<connect-options><kz:connect.request>client</kz:connect.request>"+outward+"</connect-options></service>")
			inner := start(t, echoAt("inner", uri, reverse))
			eventually(t, "a client that then stays silent", func() bool {
				return get(t, at, "/", at, upgradeHeaders...).StatusCode == http.StatusSwitchingProtocols
			})

			c, in := openWithSmallBuffer(t, at)
			readEchoesSlowly(t, c, in, 2500) // 250 kB in more than two timeouts
			readEchoesSlowly(t, c, in, 1)
			c.Close()
			eventually(t, "the end of the silent client", func() bool { return inner.Sessions() == 0 })
		})
	}
}

// openWithSmallBuffer opens a WebSocket whose backlog stays at the gateway.
func openWithSmallBuffer(t *testing.T, at string) (net.Conn, *bufio.Reader) {
	d := net.Dialer{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 8<<10) })
	}}
	c := testkit.Must(d.Dial("tcp", at))
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(2 * patience))
	fmt.Fprintf(c, "GET / HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", at, strings.Join(upgradeHeaders, "\r\n"))
	in := bufio.NewReader(c)
	if r, err := http.ReadResponse(in, nil); err != nil || r.StatusCode != http.StatusSwitchingProtocols {
		t.Fatalf("handshake: %v, %v", r, err)
	}
	return c, in
}

// readEchoesSlowly sends messages of 100 bytes at once, and reads one echo each millisecond. It answers every ping.
func readEchoesSlowly(t *testing.T, c net.Conn, in io.Reader, count int) {
	t.Helper()
	frame := func(op wsproto.Opcode, payload []byte) []byte {
		return wsproto.AppendMaskedFrame(nil, op, payload, [4]byte{1, 2, 3, 4})
	}
	read := func(n byte) []byte {
		b := make([]byte, n)
		if _, err := io.ReadFull(in, b); err != nil {
			t.Fatal(err)
		}
		return b
	}
	go c.Write(bytes.Repeat(frame(wsproto.OpBinary, make([]byte, 100)), count))
	for began, got := time.Now(), 0; got < count; {
		header := read(2)
		payload := read(header[1])
		switch wsproto.Opcode(header[0] & 0x0f) {
		case wsproto.OpClose:
			t.Fatalf("closed with %q after %d of %d echoes", payload, got, count)
		case wsproto.OpPing:
			c.Write(frame(wsproto.OpPong, payload))
		case wsproto.OpBinary:
			got++
			time.Sleep(time.Duration(got)*time.Millisecond - time.Since(began))
		}
	}
}
