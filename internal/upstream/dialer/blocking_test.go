package dialer

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func newEngine(t *testing.T) *engine.Engine {
	e := testkit.Must(engine.New(engine.Options{Loops: 1}))
	t.Cleanup(func() { _ = e.Stop(context.Background()) })
	return e
}

// serve has handle serve the first connection to the address that it returns.
func serve(t *testing.T, handle func(net.Conn)) netip.AddrPort {
	l := testkit.Must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { l.Close() })
	go func() {
		if c, err := l.Accept(); err == nil {
			defer c.Close()
			handle(c)
		}
	}()
	return l.Addr().(*net.TCPAddr).AddrPort()
}

func mustDial(t *testing.T, e *engine.Engine, to session.DialInfo) net.Conn {
	t.Helper()
	c, err := DialContext(t.Context(), e.Loop(0), to)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(testkit.Patience))
	return c
}

func TestBlockingConnStreamsBothWaysAndHalfCloses(t *testing.T) {
	t.Parallel()
	addr := serve(t, func(c net.Conn) { _, _ = io.Copy(c, c) })
	c := mustDial(t, newEngine(t), session.DialInfo{Addr: addr, Path: &Path{Preamble: []byte("a")}, Preamble: []byte("b")})
	sent := bytes.Repeat([]byte("0123456789"), 2<<20) // more than the engine would queue
	go func() {
		_, _ = io.Copy(c, struct{ io.Reader }{bytes.NewReader(sent)})
		_ = c.(interface{ CloseWrite() error }).CloseWrite()
	}()
	if got, err := io.ReadAll(c); err != nil || string(got) != "ab"+string(sent) {
		t.Errorf("got %d of %d bytes: %v", len(got), len(sent)+2, err)
	}
}

func TestBlockingConnTellsAResetFromAnEnd(t *testing.T) {
	t.Parallel()
	c := mustDial(t, newEngine(t), session.DialInfo{Addr: serve(t, func(c net.Conn) {
		_, _ = c.Read(make([]byte, 1))
		_ = c.(*net.TCPConn).SetLinger(0)
	})})
	_, _ = c.Write([]byte("x"))
	if _, err := io.ReadAll(c); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("got %v, want a reset", err)
	}
}

func TestBlockingReadEndsAtItsDeadlineAndOnClose(t *testing.T) {
	t.Parallel()
	c := mustDial(t, newEngine(t), session.DialInfo{Addr: serve(t, func(c net.Conn) { _, _ = io.Copy(io.Discard, c) })})
	time.AfterFunc(10*time.Millisecond, func() { _ = c.SetReadDeadline(time.Now()) })
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v, want a timeout", err)
	}
	_ = c.SetReadDeadline(time.Time{})
	time.AfterFunc(10*time.Millisecond, func() { c.Close() })
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("got %v, want net.ErrClosed", err)
	}
}

// Health checks take only a failed TCP connect for a host that is gone.
func TestDialContextMarksOnlyAFailedConnect(t *testing.T) {
	t.Parallel()
	e, path := newEngine(t), &Path{TLS: NewTLS(&tls.Config{ServerName: "backend.test"}, nil, nil)}
	for _, tt := range []struct {
		addr      netip.AddrPort
		isConnect bool
	}{{netip.MustParseAddrPort(freeport.At(t, "127.0.0.1")), true}, {serve(t, func(net.Conn) {}), false}} {
		_, err := DialContext(t.Context(), e.Loop(0), session.DialInfo{Addr: tt.addr, Path: path})
		if op, ok := errors.AsType[*net.OpError](err); err == nil || (ok && op.Op == "dial") != tt.isConnect {
			t.Errorf("got %v; want a failed connect: %v", err, tt.isConnect)
		}
	}
}

func TestProbeTakesNoRoomFromClients(t *testing.T) {
	t.Parallel()
	for _, isProbe := range []bool{true, false} {
		e := newEngine(t)
		e.SetMaxConns(1)
		mustDial(t, e, session.DialInfo{Addr: serve(t, func(c net.Conn) { _, _ = io.Copy(io.Discard, c) }), IsProbe: isProbe})
		if e.HasRoom(0) != isProbe {
			t.Errorf("probe %v: the engine has room: %v", isProbe, !isProbe)
		}
	}
}
