package main

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// sink starts a server that replies to no message, and calls onClose for the client's Close frame.
func sink(t *testing.T, onClose func(net.Conn)) (uri string) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, in, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer c.Close()
		fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n",
			wsproto.AppendAccept(nil, []byte(r.Header.Get("Sec-WebSocket-Key"))))
		for header := make([]byte, 6); wsproto.Opcode(header[0]&0xf) != wsproto.OpClose; { // all frames are short
			if _, err := io.ReadFull(in, header); err != nil {
				return
			}
			_, _ = in.Discard(int(header[1] & 0x7f))
			write(c, wsproto.OpPong, nil)
		}
		onClose(c)
	}))
	t.Cleanup(s.Close)
	return strings.Replace(s.URL, "http", "ws", 1)
}

func TestClientReportsUnconfirmedLines(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		onClose func(net.Conn)
		isLost  bool
	}{
		"late answer": {func(c net.Conn) {
			time.Sleep(2 * briefClose)
			_, _ = c.Write(wsproto.AppendClose(nil, closeNormal, nil))
		}, false},
		"no answer": {func(net.Conn) {}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var said bytes.Buffer
			err := runClient(t.Context(), sink(t, c.onClose), clientFlags{timeout: time.Minute}, strings.NewReader("a\nb\n"), io.Discard, &said)
			if (err != nil) != c.isLost || strings.Contains(said.String(), "may not have arrived") != c.isLost {
				t.Errorf("got %v:\n%s", err, &said)
			}
		})
	}
}
