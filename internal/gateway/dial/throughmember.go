package dial

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
)

// RelayReady is the byte with which a member reports that it has connected to the backend. The other member echoes it,
// and only then does the backend's data follow. A member that cannot connect closes the connection instead.
const RelayReady = 0x01

var errRelayRefused = errors.New("the member has not connected to the backend")

// A BackendRelay describes one connection to a backend through another member.
type BackendRelay struct {
	Member  netip.AddrPort // its cluster port
	Source  netip.Addr     // zero if any will do
	First   byte           // precedes TLS
	TLS     *tls.Config
	Request []byte // names the backend
}

// Layers returns what an event loop dials r.Member with. The connection holds all writes back until the member has
// reached the backend, and any earlier failure is an [upstream.ErrRelay].
func (r *BackendRelay) Layers() session.TLS {
	return func(open func(session.Transport) session.Handler) func(session.Transport) session.Handler {
		return func(socket session.Transport) session.Handler {
			h := &relayHandshake{held: holding(nil, nil)(open)(socket).(*shaking)}
			return ToMember(r.Source, r.First, r.TLS)(func(t session.Transport) session.Handler {
				h.link = t.(*OverTLS)
				t.Write(r.Request)
				return h
			})(socket)
		}
	}
}

// A relayHandshake handles the connection to a member until that has sent [RelayReady].
type relayHandshake struct {
	held *shaking // the transport that the service sees meanwhile
	link *OverTLS
	err  error
}

var _ engine.Connected = (*relayHandshake)(nil)

func (h *relayHandshake) Connected() { h.link.SetTimeout(session.DialTimeout) }
func (h *relayHandshake) EOF()       { h.fail(errRelayRefused) }
func (h *relayHandshake) Timeout()   { h.fail(os.ErrDeadlineExceeded) }
func (h *relayHandshake) Drained()   {}

func (h *relayHandshake) Data(p []byte) {
	if len(p) != 1 || p[0] != RelayReady {
		h.fail(errRelayRefused)
		return
	}
	h.link.Write([]byte{RelayReady})
	h.link.SetHandler(h.held.above)
	h.held.done(h.link.Socket())
}

func (h *relayHandshake) fail(err error) {
	h.err = err
	h.link.Abort()
}

func (h *relayHandshake) Closed(err error) {
	h.held.above.Closed(fmt.Errorf("%w: %w", upstream.ErrRelay, cmp.Or(h.err, err, net.ErrClosed)))
}

// Connect opens the connection for a goroutine that may block.
func (r *BackendRelay) Connect(ctx context.Context) (net.Conn, error) {
	var dialer net.Dialer
	if r.Source.IsValid() {
		dialer.LocalAddr = net.TCPAddrFromAddrPort(netip.AddrPortFrom(r.Source, 0))
	}
	socket, err := dialer.DialContext(ctx, "tcp", r.Member.String())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", upstream.ErrRelay, err)
	}
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })()
	link := tls.Client(socket, r.TLS)
	if err := r.handshake(link); err != nil {
		_ = socket.Close()
		return nil, fmt.Errorf("%w: %w", upstream.ErrRelay, cmp.Or(ctx.Err(), err))
	}
	return link, nil
}

func (r *BackendRelay) handshake(link *tls.Conn) error {
	if _, err := link.NetConn().Write([]byte{r.First}); err != nil {
		return err
	}
	if _, err := link.Write(r.Request); err != nil {
		return err
	}
	var reply [1]byte
	if _, err := io.ReadFull(link, reply[:]); err != nil || reply[0] != RelayReady {
		return cmp.Or(err, errRelayRefused)
	}
	_, err := link.Write(reply[:])
	return err
}
