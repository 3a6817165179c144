package resume

import (
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// A pinger is the service of a WebSocket that stands for the backend of a socket.
type pinger struct {
	session.Discard
	socket *Socket
}

func (p pinger) Open(session.Channel, *session.Request) session.Receiver { return p }
func (p pinger) Pair() session.Pair                                      { return pingingPair{pinger: p} }

type pingingPair struct {
	sessiontest.Idle
	pinger
}

func (p pingingPair) PingPeer(session.Channel) session.Channel { return p.socket }

func (w *wire) sayControl(op wsproto.Opcode, payload string) {
	w.Handler.Data(wsproto.AppendMaskedFrame(nil, op, []byte(payload), [4]byte{}))
}

// pingedClient returns a client with that kz:client.silence, its backend, and a check of the pongs that the backend has got.
func pingedClient(t *testing.T, silence time.Duration) (p *peer, backend *wire, wantPongs func(string)) {
	o := newOwner(t)
	o.options.Silence, o.route.Options.ForwardControl = silence, true
	p, backend = o.begin(), newWire()
	websocket.Accept(o.w, backend.Conn, &session.Route{Service: pinger{socket: p.socket}, Options: o.route.Options}, new(session.Upgrade))
	return p, backend, func(want string) {
		t.Helper()
		if got := strings.Join(backend.read(backend.Out.Len()), " "); got != want {
			t.Errorf("the backend got the pongs %q, want %q", got, want)
		}
	}
}

func TestGatewayAnswersPingsForASilentClient(t *testing.T) {
	t.Parallel()
	p, backend, wantPongs := pingedClient(t, testSilence)
	backend.sayControl(wsproto.OpPing, "first")
	p.wait(400 * time.Millisecond)
	wantPongs("")
	p.wait(500 * time.Millisecond) // a backend may wait only a second
	wantPongs("first")
	p.wait(testSilence)
	wantPongs("")
	backend.sayControl(wsproto.OpPing, "second")
	wantPongs("second")

	p.sayControl(wsproto.OpPong, "first")
	p.sayControl(wsproto.OpPong, "second")
	wantPongs("first second")
	backend.sayControl(wsproto.OpPing, "third")
	wantPongs("")
	p.sayControl(wsproto.OpPong, "third")
	p.wait(2 * testSilence)
	wantPongs("third")
}

func TestGatewayAnswersPingsThatWaitBehindMessages(t *testing.T) {
	t.Parallel()
	p, backend, wantPongs := pingedClient(t, testSilence)
	for _, payload := range []string{"a", "b", "c"} {
		backend.sayControl(wsproto.OpPing, payload)
		p.send("~A$ 0") // the client is slow, and not silent
		p.wait(900 * time.Millisecond)
		wantPongs(payload)
	}
	p.cut()
	wantPongs("")
}

func TestAnsweredPingsDoNotHideAVanishedClient(t *testing.T) {
	t.Parallel()
	p, backend, wantPongs := pingedClient(t, testSilence)
	const pings = 10
	for range pings {
		backend.sayControl(wsproto.OpPing, "ping")
		p.wait(time.Second)
		wantPongs("ping")
	}
	p.wantGoneAfter(testSilence + testGrace - pings*time.Second)
}

func TestPingsWaitWithoutASilenceLimit(t *testing.T) {
	t.Parallel()
	p, backend, wantPongs := pingedClient(t, 0)
	backend.sayControl(wsproto.OpPing, "pending")
	p.wait(time.Minute)
	wantPongs("")
	p.cut()
	wantPongs("pending")
}
