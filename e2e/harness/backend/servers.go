//go:build linux

package backend

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// BackEnds are those of one service. The test plays them: it gets the gateway's connections one after the other, and
// need not know at which of them each has come in.
type BackEnds struct {
	t       *testing.T
	servers []*harness.Server
	Lines   string                                 // more of them in the answer to a handshake
	Secure  *tls.Config                            // of wss; nil for ws
	Refuses func(asked *http.Request) (status int) // 0 for those that it lets in; nil lets in everybody
	Served  chan *ServedClient
}

// A ServedClient is a client's connection to a back end, or what was refused there.
type ServedClient struct {
	*harness.WSConn
	t     *testing.T
	Asked *http.Request
}

// NewBackEnds has n of them listen.
func NewBackEnds(t *testing.T, r *harness.Rig, n int) *BackEnds {
	t.Helper()
	return new(BackEnds).Listen(t, r, n)
}

func (b *BackEnds) Listen(t *testing.T, r *harness.Rig, n int) *BackEnds {
	t.Helper()
	b.t, b.Served = t, make(chan *ServedClient, 64)
	for range n {
		b.servers = append(b.servers, harness.NewServer(t, r.Network+".240", b.serve))
	}
	return b
}

// serve shakes hands. Who does not ask for that wants to know whether the back end works.
func (b *BackEnds) serve(c net.Conn) {
	if b.Secure != nil {
		c = tls.Server(c, b.Secure)
	}
	in := bufio.NewReader(c)
	asked, err := http.ReadRequest(in)
	if err != nil || asked.Header.Get("Upgrade") == "" {
		fmt.Fprint(c, "HTTP/1.1 426 Upgrade Required\r\nContent-Length: 0\r\n\r\n")
		c.Close()
		return
	}
	status := 0
	if b.Refuses != nil {
		status = b.Refuses(asked)
	}
	if status == 0 {
		fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n%s\r\n",
			harness.AcceptOf(asked.Header.Get("Sec-WebSocket-Key")), b.Lines)
	} else {
		fmt.Fprintf(c, "HTTP/1.1 %d %s\r\nContent-Length: 0\r\n\r\n", status, http.StatusText(status))
	}
	b.Served <- &ServedClient{WSConn: &harness.WSConn{Conn: c, In: in}, t: b.t, Asked: asked}
}

// Connects are the elements that name the back ends, all with the same path and query.
func (b *BackEnds) Connects(path string) (xml string) {
	scheme := "ws"
	if b.Secure != nil {
		scheme = "wss"
	}
	for _, s := range b.servers {
		xml += "<connect>" + scheme + "://" + s.Addr + path + "</connect>"
	}
	return xml
}

// TakeNobody closes the ports. Connections go on.
func (b *BackEnds) TakeNobody() {
	for _, s := range b.servers {
		s.L.Close()
	}
}

// ListenAgain opens them.
func (b *BackEnds) ListenAgain() {
	b.t.Helper()
	for _, s := range b.servers {
		s.Start()
	}
}

// Next waits for the next client, and wants the gateway to pass on what the last back end has left for it.
func (b *BackEnds) Next(token string) *ServedClient {
	b.t.Helper()
	s := harness.Await(b.t, b.Served)
	if got := strings.Join(s.Asked.Header["Kz-Resume"], ", "); got != token {
		b.t.Errorf("the back end is given %q, want %q", got, token)
	}
	return s
}

// Takes reads whole messages.
func (s *ServedClient) Takes(want ...string) {
	s.t.Helper()
	_ = s.SetReadDeadline(harness.Deadline())
	for _, w := range want {
		var got []byte
		for whole := false; !whole; {
			first, p, err := s.RawFrame()
			if err != nil || first&0x0f == harness.OpClose {
				s.t.Fatalf("the back end gets %q, %v; want %.40q", p, err, w)
			}
			got, whole = append(got, p...), first&0x80 != 0
		}
		if string(got) != w {
			s.t.Fatalf(integrity.Marker+"the back end gets %.40q of %d bytes; want %.40q of %d", got, len(got), w, len(w))
		}
	}
}

func (s *ServedClient) Says(text string) { s.Reply(0x81, []byte(text)) }

// Leaves has the back end go as one that restarts. It reads no more messages.
func (s *ServedClient) Leaves(reason string) {
	s.t.Helper()
	s.Reply(0x88, append(binary.BigEndian.AppendUint16(nil, 1012), reason...))
	s.Ends()
	s.Close()
}

// Ends waits for the close frame of the gateway, and answers its code.
func (s *ServedClient) Ends() (code int) {
	s.t.Helper()
	_ = s.SetReadDeadline(harness.Deadline())
	for {
		first, p, err := s.RawFrame()
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			s.t.Fatal("the gateway does not close")
		case err != nil:
			return 1006
		case first&0x0f == harness.OpClose && len(p) > 1:
			return int(binary.BigEndian.Uint16(p))
		case first&0x0f == harness.OpClose:
			return 1005
		}
	}
}
