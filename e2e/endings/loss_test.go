//go:build linux

package endings

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/e2e/harness"
)

// silenceBound lies between kz:silence.timeout, which is 8 s, and kz:send.timeout, which is 90 s.
const silenceBound = 15 * time.Second

func TestLostMessagesAreNotConfirmed(t *testing.T) {
	c := cases{
		"TCP backend half-closes":         tcpBackendHalfCloses,
		"TCP client is reset":             tcpClientIsReset,
		"stop discards the last messages": stopDiscardsLastMessages,
	}
	for _, p := range []path{oneGateway, tunnel} {
		c[string(p)+"/TCP backend has vanished"] = func(t *testing.T) { backendHasVanished(t, setup{path: p, backend: "tcp"}) }
	}
	for _, p := range []path{oneGateway, tiers} {
		c[string(p)+"/backend of an open TCP client is reset"] = func(t *testing.T) { backendIsResetFirst(t, p) }
	}
	for _, p := range []path{oneGateway, tunnel, tiers, relay} {
		c[string(p)+"/backend has vanished"] = func(t *testing.T) { backendHasVanished(t, setup{path: p}) }
		c[string(p)+"/client has vanished"] = func(t *testing.T) { clientHasVanished(t, p) }
		c[string(p)+"/backend is reset"] = func(t *testing.T) { receiverIsReset(setup{path: p}.start(t).connect()) }
		c[string(p)+"/client is reset"] = func(t *testing.T) {
			client, backend := setup{path: p}.start(t).connect()
			receiverIsReset(backend, client)
		}
	}
	c.run(t)
}

func receiverIsReset(sender, receiver *peer) {
	sender.sendAndClose(3, 100)
	time.Sleep(transitTime)
	receiver.reset()
	sender.wantFailure(sender.read())
}

func backendIsResetFirst(t *testing.T, p path) {
	client, backend := setup{path: p, client: "tcp"}.start(t).connect()
	client.send(3, 100)
	backend.next()
	backend.reset()
	client.wantFailure(client.read())
}

func backendHasVanished(t *testing.T, s setup) {
	client, backend := s.start(t).connect()
	backend.vanish()
	client.sendAndClose(3, 100)
	client.wantFailure(client.readFor(silenceBound))
}

// Only the send timeout notices a vanished client.
func clientHasVanished(t *testing.T, p path) {
	client, backend := setup{path: p, gateway: []string{"kz:send.timeout", "6 s"}}.start(t).connect()
	client.vanish()
	backend.sendAndClose(3, 100)
	backend.wantFailure(backend.read())
}

// The backend's FIN comes when its host has received a sixth of the messages.
func tcpBackendHalfCloses(t *testing.T) {
	client, backend := setup{backend: "tcp"}.start(t).connect()
	client.sendAndClose(100, 1000)
	time.Sleep(transitTime)
	backend.close()
	time.Sleep(2 * time.Second)
	backend.reset()
	client.wantFailure(client.read())
}

func tcpClientIsReset(t *testing.T) {
	client, backend := setup{client: "tcp"}.start(t).connect()
	backend.sendAndClose(50, 1000)
	time.Sleep(transitTime)
	client.reset()
	backend.wantFailure(backend.read())
}

// The backend sends its last messages when the client already has the gateway's Close frame.
func stopDiscardsLastMessages(t *testing.T) {
	s := setup{}.start(t)
	client, backend := s.connect()
	client.send(1, 100) // or the backend would be closed at the same time
	backend.next()
	client.beforeReply = func() {
		backend.sendAndClose(10, 100)
		time.Sleep(transitTime)
		client.close() // some libraries answer every code with 1000
	}
	s.front.Signal(syscall.SIGTERM)
	client.want(client.read(), 0, goingAway)
	backend.wantFailure(backend.read())
}

// kzfast.js sends 20 messages in a resumable session, and closes. The backend handles five.
func TestLostMessagesAreNotConfirmedToKzfastJS(t *testing.T) {
	harness.Need(t, harness.NodeModules)
	cases{
		"backend fails":    func(t *testing.T) { backendLeavesEarly(t, 1011, "") },
		"backend restarts": func(t *testing.T) { backendLeavesEarly(t, 1012, "") },
		"handover finds no backend": func(t *testing.T) {
			backendLeavesEarly(t, 1012, "#5", "kz:handover", "resume", "kz:handover.wait", "2 s")
		},
	}.run(t)
}

func backendLeavesEarly(t *testing.T, code ws.StatusCode, reason string, properties ...string) {
	s := setup{properties: append(properties, "kz:client.grace", "5 s")}.start(t)
	client := harness.Start(t, s.Dir, "client", nil, "node", harness.Absolute(t, "node/sendandclose.js"), uri("ws", s.front.Addr()), "20")
	backend := harness.Await(t, s.accepted)
	client.WaitFor("closing", 0, harness.Patience)
	time.Sleep(transitTime)
	s.listener.Close()
	backend.handle = func(number int) error {
		if number == 5 {
			backend.closeWith(code, reason)
		}
		return nil
	}
	backend.read()
	client.WaitFor("closed with", 0, harness.Patience)
	if last := client.Tail(1); strings.Contains(last, fmt.Sprint("closed with ", normal)) {
		t.Errorf("the client has %s, although its messages were lost", last)
	}
}
