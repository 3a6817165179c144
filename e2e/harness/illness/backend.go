//go:build linux

package illness

import (
	"encoding/binary"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	// Hello is a message to which a healthy backend replies with the index of its member.
	Hello = "hello"
	// BadRequest is a message on which every backend closes with 1011.
	BadRequest = "bad request"
)

const (
	final         = 0x80 // the FIN bit of a frame
	codeNormal    = 1000
	codeGoingAway = 1001
	codeFailure   = 1011
)

// A backend is the WebSocket server of one member.
type backend struct {
	member    int
	server    *harness.Server
	closeCode atomic.Uint32 // with which it closes new sessions at once; 0 while it serves them
	sessions  sync.Map      // of *session
}

func startBackend(t *testing.T, ip string, member int) *backend {
	b := &backend{member: member}
	b.server = harness.WSBackend(t, ip, b.serve)
	go forget(b.server.Conns)
	return b
}

// forget empties a server's list of connections until the server stops. A server refuses connections while that list is full.
func forget(conns <-chan net.Conn) {
	for range conns {
	}
}

func (b *backend) setListening(isListening bool) {
	b.server.Stop()
	if isListening {
		b.server.Start()
		go forget(b.server.Conns)
	}
}

func (b *backend) serve(_ *http.Request, c *harness.WSConn) {
	s := &session{conn: c}
	b.sessions.Store(s, nil)
	defer b.sessions.Delete(s)
	if code := b.closeCode.Load(); code != 0 {
		s.close(closePayload(uint16(code)))
	}
	for {
		first, payload, err := c.RawFrame()
		switch op := first &^ final; {
		case err != nil:
			return
		case op == harness.OpClose:
			s.close(payload)
			return
		case s.isClosing.Load():
		case op == harness.OpPing:
			c.Reply(final|harness.OpPong, payload)
		case string(payload) == BadRequest:
			s.close(closePayload(codeFailure))
		case string(payload) == Hello:
			c.Reply(final|harness.OpText, []byte(harness.Itoa(b.member)))
		}
	}
}

func (b *backend) closeSessions() {
	for s := range b.sessions.Range {
		s.(*session).close(closePayload(codeGoingAway))
	}
}

type session struct {
	conn      *harness.WSConn
	isClosing atomic.Bool
}

// close sends a close frame, unless one has been sent.
func (s *session) close(payload []byte) {
	if !s.isClosing.Swap(true) {
		s.conn.Reply(final|harness.OpClose, payload)
	}
}

func closePayload(code uint16) []byte { return binary.BigEndian.AppendUint16(nil, code) }
