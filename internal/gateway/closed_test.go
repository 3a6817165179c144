package gateway

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

// knowsResetPeers reports whether the kernel still names a peer that has reset its connection, as only Linux does.
var knowsResetPeers bool

// Without an access log no address is stored for an open session, and the kernel forgets it with the socket.
func TestClosedSessionsSayWhoEndedThemAndHow(t *testing.T) {
	t.Parallel()
	at, raw, backend, nowhere := freeport.At(t, "127.0.0.1"), freeport.At(t, "127.0.0.1"), freeport.At(t, "127.0.0.1"), freeport.At(t, "127.0.0.1")
	handle(t, testkit.Must(net.Listen("tcp", backend)), func(c net.Conn) { _, _ = c.Read(make([]byte, 1)) })
	g := start(t, `<service><name>echo</name><accept>ws://`+at+`/echo</accept><type>echo</type></service>
		<service><name>page</name><accept>http://`+at+`/page/</accept><connect>http://`+at+`/inner/</connect><type>http.proxy</type></service>
		<service><name>inner</name><accept>ws://`+at+`/inner/</accept><type>echo</type></service>
		<service><name>down</name><accept>ws://`+at+`/down</accept><connect>tcp://`+nowhere+`</connect><type>proxy</type></service>
		<service><name>raw</name><accept>tcp://`+raw+`</accept><connect>tcp://`+backend+`</connect><type>proxy</type></service>`)
	frame := func(f []byte) func(*net.TCPConn) {
		return func(c *net.TCPConn) { _, _ = c.Write(f); _, _ = io.Copy(io.Discard, c) }
	}
	goodbye := frame(wsproto.AppendMaskedClose(nil, 4001, []byte("bye"), [4]byte{}))
	var seen []api.ClosedSession
	for _, c := range []struct {
		name, path string // "" for plain TCP
		end        func(*net.TCPConn)
		by, cause  string
		code       int
	}{
		{"Close frame", "/echo", goodbye, "client", "closed", 4001},
		{"FIN", "/echo", func(*net.TCPConn) {}, "client", "lost", 1006},
		{"reset", "/echo", func(c *net.TCPConn) { _ = c.SetLinger(0) }, "client", "lost", 1006},
		{"unmasked frame", "/echo", frame(wsproto.AppendFrame(nil, wsproto.OpText, []byte("x"))), "client", "protocol", 1002},
		{"Close frame through http.proxy", "/page/", goodbye, "client", "closed", 4001},
		{"FIN through http.proxy", "/page/", func(*net.TCPConn) {}, "client", "lost", 1006},
		{"no backend", "/down", func(c *net.TCPConn) { _, _ = c.Read(make([]byte, 64)) }, "backend", "unreachable", 1013},
		{"TCP backend ends", "", frame([]byte("x")), "backend", "lost", 0},
	} {
		conn := openForClosing(t, at, raw, c.path)
		c.end(conn)
		_ = conn.Close()
		var got api.ClosedSession
		eventually(t, c.name+" is listed with its client", func() bool {
			list := testkit.Must(g.traffic.Closed(t.Context()))
			i := slices.IndexFunc(list, func(s api.ClosedSession) bool {
				if s.Service == "inner" || slices.ContainsFunc(seen, func(old api.ClosedSession) bool { return old.ID == s.ID }) {
					return false // the kernel may have reused its port
				}
				return s.Client.String() == conn.LocalAddr().String() || c.name == "reset" && !knowsResetPeers && !s.Client.IsValid()
			})
			if i >= 0 {
				got = list[i]
			}
			return i >= 0
		})
		seen = append(seen, got)
		if got.ClosedBy != c.by || got.Cause != c.cause || got.Code != c.code || (got.Detail == "bye") != (c.code == 4001) {
			t.Errorf("%s: got %+v, want %s, %s, %d", c.name, got, c.by, c.cause, c.code)
		}
	}
}

// openForClosing opens a WebSocket at path, or without one a TCP connection to raw. It reads nothing behind the response.
func openForClosing(t *testing.T, at, raw, path string) *net.TCPConn {
	t.Helper()
	if path == "" {
		at = raw
	}
	conn := testkit.Must(net.DialTimeout("tcp", at, patience)).(*net.TCPConn)
	_ = conn.SetDeadline(time.Now().Add(patience))
	if path == "" {
		return conn
	}
	_, _ = io.WriteString(conn, "GET "+path+" HTTP/1.1\r\nHost: "+at+"\r\n"+strings.Join(upgradeHeaders, "\r\n")+"\r\n\r\n")
	r, err := http.ReadResponse(bufio.NewReader(iotest.OneByteReader(conn)), nil)
	if err != nil || r.StatusCode != http.StatusSwitchingProtocols {
		t.Fatalf("%s: %v, %v", path, r, err)
	}
	return conn
}
