//go:build linux

package compatibility

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A streamPair is two gateways that carry TCP over a WebSocket.
type streamPair struct {
	t        *testing.T
	gateways map[string]*harness.Member // by side: "outer" or "inner"
	backend  *net.TCPListener
}

// startStreamPair starts the program other on one side, and the working tree on the opposite one.
func startStreamPair(t *testing.T, side, other string) *streamPair {
	r := harness.NewRig(t, 2)
	l, err := net.Listen("tcp", r.BrokerAddr(201))
	p := &streamPair{t: t, gateways: map[string]*harness.Member{"outer": r.Members[0], "inner": r.Members[1]}}
	p.must(err)
	t.Cleanup(func() { _ = l.Close() })
	p.backend = l.(*net.TCPListener)
	for name, m := range p.gateways {
		if name == side {
			m.Install(other)
		} else {
			m.Install(harness.Kzfast(t))
		}
	}
	r.Run(1, harness.Svc("stream", "proxy", "ws", "/", harness.Elements("connect", "tcp://"+l.Addr().String()), ""))
	r.Run(0, harness.Svc("stream", "proxy", "tcp", "", harness.Elements("connect", "ws://"+r.Members[1].Addr()+"/"), ""))
	return p
}

func (p *streamPair) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// connect returns the two ends of a stream on which the client has sent first, and the backend has read it.
func (p *streamPair) connect(first string) (client, backend *net.TCPConn) {
	c, err := net.Dial("tcp", p.gateways["outer"].Addr())
	p.must(err)
	p.t.Cleanup(func() { _ = c.Close() })
	p.must(c.SetDeadline(harness.Deadline()))
	p.write(c, first)
	p.must(p.backend.SetDeadline(harness.Deadline()))
	for { // A connection without data only checks the backend.
		b, err := p.backend.AcceptTCP()
		p.must(err)
		p.t.Cleanup(func() { _ = b.Close() })
		p.must(b.SetDeadline(harness.Deadline()))
		if _, err := io.ReadFull(b, make([]byte, len(first))); err == nil {
			return c.(*net.TCPConn), b
		}
	}
}

func (p *streamPair) write(c net.Conn, text string) {
	p.t.Helper()
	_, err := io.WriteString(c, text)
	p.must(err)
}

func (p *streamPair) wantRest(c net.Conn, want string) {
	p.t.Helper()
	if got, err := io.ReadAll(c); err != nil || string(got) != want {
		p.t.Fatalf("read %q, then %v; want %q and a FIN", got, err, want)
	}
}

func TestReleasesHalfCloseInAMixedPair(t *testing.T) {
	t.Parallel()
	for _, oldSide := range []string{"outer", "inner"} {
		t.Run(oldSide, func(t *testing.T) {
			t.Parallel()
			p := startStreamPair(t, oldSide, harness.Latest.Program(t))

			// A reply ends in a FIN, whether or not the client has half-closed.
			for _, halfCloses := range []bool{false, true} {
				client, backend := p.connect("request")
				if halfCloses {
					p.must(client.CloseWrite())
					p.wantRest(backend, "")
				}
				p.write(backend, "reply")
				p.must(backend.CloseWrite())
				p.wantRest(client, "reply")
				p.wantRest(backend, "")
			}

			// An upload that the old release cuts at the backend's FIN ends in a reset.
			client, backend := p.connect("the first half")
			p.must(backend.CloseWrite())
			_, clientErr := io.ReadAll(client)
			if _, backendErr := io.ReadAll(backend); clientErr == nil && backendErr == nil {
				t.Error("both ends have read a FIN")
			}
		})
	}
}

func TestReleasesHalfCloseOutlastsARollback(t *testing.T) {
	t.Parallel()
	for _, side := range []string{"outer", "inner"} {
		t.Run(side, func(t *testing.T) {
			t.Parallel()
			now := harness.Kzfast(t)
			p := startStreamPair(t, side, now)
			uploader, store := p.connect("upload")
			p.must(store.CloseWrite())
			p.wantRest(uploader, "")
			caller, worker := p.connect("request")
			p.must(caller.CloseWrite())
			p.wantRest(worker, "")

			p.gateways[side].Upgrade(now, harness.Latest.Program(t))

			p.write(uploader, "the rest")
			p.must(uploader.CloseWrite())
			p.wantRest(store, "the rest")
			p.write(worker, "reply")
			p.must(worker.CloseWrite())
			// A reset may follow: the old release does not show that it has passed the caller's FIN on.
			if got, err := io.ReadAll(caller); string(got) != "reply" || errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("the caller reads %q, then %v", got, err)
			}
		})
	}
}
