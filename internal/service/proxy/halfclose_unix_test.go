//go:build unix

package proxy

import (
	"net"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A socketConn has the error state of a real socket.
type socketConn struct {
	looptest.Conn
	socket *net.TCPConn
}

func (c *socketConn) Control(fn func(fd int) error) error {
	raw, err := c.socket.SyscallConn()
	if err != nil {
		return err
	}
	return raw.Control(func(fd uintptr) { _ = fn(int(fd)) })
}

func TestHalfClosedClientThatIsGoneIsNoticed(t *testing.T) {
	ln, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	client, err := net.DialTCP("tcp4", nil, ln.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	near := new(socketConn)
	if near.socket, err = ln.AcceptTCP(); err != nil {
		t.Fatal(err)
	}
	defer near.socket.Close()

	r := newRig(t, Options{})
	r.w.AcceptStream(&session.Request{Client: near}, &session.Route{Service: r.s}, session.Raw, new(clientlimit.Claim))
	far := r.last(1)
	far.Connect()
	near.Handler.EOF()
	far.Handler.Timeout()
	if near.Aborted || near.Closed {
		t.Fatal("a client that waits for its reply is closed")
	}
	_ = client.SetLinger(0)
	client.Close()
	testkit.Eventually(t, "the client is dropped", func() bool { far.Handler.Timeout(); return near.Aborted })
}
