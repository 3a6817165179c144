//go:build linux

package compatibility

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/wsproto"
)

const (
	closeTolerance = time.Second
	closeAttempts  = 3 // a busy machine only makes a close slower, so the fastest attempt counts
)

// A closeTimer sets up a session through program, ends it, and returns how long the end took.
type closeTimer func(t *testing.T, program string) time.Duration

func (measure closeTimer) compareWithRelease(t *testing.T) {
	t.Parallel()
	old := measure(t, harness.Latest.Program(t))

	for range closeAttempts {
		took := measure(t, harness.Kzfast(t))
		t.Logf("this tree takes %v, and the release %v", took.Round(10*time.Millisecond), old.Round(10*time.Millisecond))
		if took <= old+closeTolerance {
			return
		}
	}
	t.Errorf("this tree takes more than %v longer", closeTolerance)
}

func timeOf(f func()) time.Duration {
	began := time.Now()
	f()
	return time.Since(began)
}

func timeStop(m *harness.Member) time.Duration {
	return timeOf(func() {
		m.Signal(syscall.SIGTERM)
		m.Exit(harness.Patience)
	})
}

// With nothing undelivered, no close or stop takes longer than in the latest release.
func TestReleasesCloseAsFastAsBefore(t *testing.T) {
	t.Parallel()
	idle, frozen, ticker := closePeer{"ws", (*closeEnd).readToEnd}, closePeer{"ws", func(*closeEnd) {}}, closePeer{"ws", (*closeEnd).tick}
	idleTCP, stubbornTCP := closePeer{"tcp", (*closeEnd).readToEnd}, closePeer{"tcp", (*closeEnd).neverClose}
	for name, pair := range map[string]struct{ subject, other closePeer }{
		"idle":                            {idle, idle},
		"frozen":                          {frozen, idle},
		"ticker":                          {ticker, idle},
		"TCP that never closes":           {stubbornTCP, idle},
		"TCP that never closes, with TCP": {stubbornTCP, idleTCP},
	} {
		asClient, asBackend := closeSetup{pair.subject, pair.other}, closeSetup{pair.other, pair.subject}
		t.Run("client is "+name+"/stop", closeTimer(asClient.timeStop).compareWithRelease)
		if pair.other.scheme != "tcp" { // whose half-close is passed on, and ends nothing
			t.Run("client is "+name+"/backend closes", closeTimer(asClient.timeBackendClose).compareWithRelease)
			t.Run("backend is "+name+"/client closes", closeTimer(asBackend.timeClientClose).compareWithRelease)
		}
		if name != "idle" {
			t.Run("backend is "+name+"/stop", closeTimer(asBackend.timeStop).compareWithRelease)
		}
	}
}

// A closePeer is a kind of client or backend.
type closePeer struct {
	scheme string
	run    func(*closeEnd)
}

// A closeEnd is the connection of a client or a backend.
type closeEnd struct {
	*harness.WSConn
	isTCP, isClient bool
}

func (e *closeEnd) frame(op byte, payload []byte) []byte {
	switch {
	case e.isTCP:
		return payload
	case e.isClient:
		return harness.Frame(op, payload)
	default:
		return wsproto.AppendFrame(nil, wsproto.Opcode(op), payload)
	}
}

func (e *closeEnd) tick() { writeTicks(e.WSConn, e.frame(harness.OpText, []byte("tick"))) }

func (e *closeEnd) neverClose() { io.Copy(io.Discard, e.In) }

func (e *closeEnd) sendClose() {
	if e.isTCP {
		e.Conn.(*net.TCPConn).CloseWrite()
	} else {
		e.Write(e.frame(harness.OpClose, []byte(normalClosePayload)))
	}
}

// awaitClose reads up to a Close frame or the end of the connection.
func (e *closeEnd) awaitClose() {
	if e.isTCP {
		io.Copy(io.Discard, e.In)
		return
	}
	for {
		first, _, err := e.RawFrame()
		if err != nil || first&0x0f == harness.OpClose {
			return
		}
	}
}

func (e *closeEnd) readToEnd() {
	e.awaitClose()
	e.sendClose()
	e.Close()
}

// timeClose measures until the gateway has answered, and has closed a client's connection.
func (e *closeEnd) timeClose() time.Duration {
	e.SetReadDeadline(time.Now().Add(closeBound))
	return timeOf(func() {
		e.sendClose()
		e.awaitClose()
		if e.isClient {
			io.Copy(io.Discard, e.In)
		}
	})
}

// exchange passes one byte to the other end.
func (e *closeEnd) exchange(t *testing.T, other *closeEnd) {
	e.Write(e.frame(harness.OpBinary, []byte("x")))
	other.SetReadDeadline(harness.Deadline())
	defer other.SetReadDeadline(time.Time{})
	var err error
	if other.isTCP {
		_, err = other.In.ReadByte()
	} else {
		_, _, err = other.RawFrame()
	}
	if err != nil {
		t.Fatal(err)
	}
}

type closeSetup struct{ client, backend closePeer }

// startCloseProxy runs program before a backend, whose connections stay open until the test ends.
func startCloseProxy(t *testing.T, program, accept, connect string) (m *harness.Member, accepted chan *closeEnd) {
	r := newCloseRig(t, program)
	accepted = make(chan *closeEnd, 8)
	hold := func(c *harness.WSConn) {
		accepted <- &closeEnd{WSConn: c, isTCP: connect == "tcp"}
		<-r.Ctx.Done()
	}
	var backend string
	if connect == "tcp" {
		backend = "tcp://" + harness.NewServer(t, r.Members[0].IP, func(c net.Conn) {
			in := bufio.NewReader(c)
			if _, err := in.ReadByte(); err == nil { // a health check sends nothing
				hold(&harness.WSConn{Conn: c, In: in})
			}
		}).Addr
	} else {
		backend = "ws://" + harness.WSBackend(t, r.Members[0].IP, func(_ *http.Request, c *harness.WSConn) { hold(c) }).Addr + "/"
	}
	path, origins := "/", harness.Elements("cross-site-constraint", harness.Elements("allow-origin", "*"))
	if accept == "tcp" {
		path, origins = "", ""
	}
	return r.Run(0, harness.Svc("app", "proxy", accept, path, harness.Elements("connect", backend), origins)), accepted
}

// open returns a session. With TCP it has carried a message each way; a frozen WebSocket peer would leave that unconfirmed.
func (s closeSetup) open(t *testing.T, program string) (m *harness.Member, client, backend *closeEnd) {
	m, accepted := startCloseProxy(t, program, s.client.scheme, s.backend.scheme)
	client = &closeEnd{isTCP: s.client.scheme == "tcp", isClient: true}
	if client.isTCP {
		c, err := harness.Plain(m.Addr())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		client.WSConn = &harness.WSConn{Conn: c, In: bufio.NewReader(c)}
	} else {
		client.WSConn = m.Connect(t, "/")
	}
	if s.backend.scheme == "tcp" {
		client.Write(client.frame(harness.OpBinary, []byte("x")))
	}
	backend = harness.Await(t, accepted)
	if client.isTCP || backend.isTCP {
		client.exchange(t, backend)
		backend.exchange(t, client)
	}
	return m, client, backend
}

// settle lets a peer begin.
func settle() { time.Sleep(300 * time.Millisecond) }

func (s closeSetup) timeClientClose(t *testing.T, program string) time.Duration {
	_, client, backend := s.open(t, program)
	go s.backend.run(backend)
	settle()
	return client.timeClose()
}

func (s closeSetup) timeBackendClose(t *testing.T, program string) time.Duration {
	_, client, backend := s.open(t, program)
	go s.client.run(client)
	settle()
	return backend.timeClose()
}

func (s closeSetup) timeStop(t *testing.T, program string) time.Duration {
	m, client, backend := s.open(t, program)
	go s.client.run(client)
	go s.backend.run(backend)
	settle()
	return timeStop(m)
}
