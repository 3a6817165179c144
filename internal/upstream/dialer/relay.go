package dialer

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
)

// RelayReady is the byte with which a relaying member reports that it has connected to the backend. The dialing member
// echoes it, and only then does the backend's data follow. A member that cannot connect to the backend closes the
// connection instead.
const RelayReady = 0x01

var errRelayRefused = errors.New("the member has not connected to the backend")

// A Relay is a route to one backend address through another member. If the backend uses TLS, that member performs the
// handshake.
type Relay interface {
	// Request returns the path to the relaying member for one connection, and the request that tells the member to
	// connect to the backend and send preamble.
	Request(preamble []byte) (member *Path, request []byte)
}

// requestRelay returns an opener that sends request to a relaying member. Writes to the connection are buffered until
// the member has connected to the backend. The error of any earlier failure wraps [upstream.ErrRelay].
func requestRelay(request []byte, timeout time.Duration, pending *handshakingConn) opener {
	return func(t session.Transport) session.Handler {
		t.Write(request)
		return &relayHandshake{pending: pending, link: t.(*OverTLS), timeout: timeout}
	}
}

// A relayHandshake handles the connection to a relaying member until the member has sent [RelayReady].
type relayHandshake struct {
	pending *handshakingConn // the transport that buffers the service's writes until the relay is ready
	link    *OverTLS
	timeout time.Duration
	err     error
}

var _ engine.Connected = (*relayHandshake)(nil)

func (h *relayHandshake) Connected() { h.link.SetTimeout(h.timeout) }
func (h *relayHandshake) EOF()       { h.fail(errRelayRefused) }
func (h *relayHandshake) Timeout()   { h.fail(os.ErrDeadlineExceeded) }
func (h *relayHandshake) Drained()   {}

func (h *relayHandshake) Data(p []byte) {
	if len(p) != 1 || p[0] != RelayReady {
		h.fail(errRelayRefused)
		return
	}
	h.link.Write([]byte{RelayReady})
	h.link.SetHandler(h.pending.handler)
	h.pending.finishHandshake(h.link.Socket())
}

func (h *relayHandshake) fail(err error) {
	h.err = err
	h.link.Abort()
}

func (h *relayHandshake) Closed(err error) {
	h.pending.handler.Closed(fmt.Errorf("%w: %w", upstream.ErrRelay, cmp.Or(h.err, err, net.ErrClosed)))
}
