//go:build linux

package endings

import (
	"syscall"
	"testing"
	"time"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/e2e/harness"
)

const uploadBytes = 600_000

func TestStopDeliversWhatIsUnderWay(t *testing.T) {
	cases{
		"TCP upload":              func(t *testing.T) { tcpUploadIsDelivered(t, (*harness.Member).Terminate) },
		"TCP upload in a drain":   func(t *testing.T) { tcpUploadIsDelivered(t, drain) },
		"TCP upload past the end": tcpUploadIsCut,
		"slow TCP backend":        messagesWaitForTCPBackend,
		"handover":                messagesWaitForHandover,
	}.run(t)
}

// An end that may only have paused reads a FIN, as if its peer had closed. Its next write fails, since it would be lost.
func TestStopOfAnIdleStreamFailsTheNextWrite(t *testing.T) {
	all := cases{}
	for _, path := range []path{oneGateway, tunnel, tiers} {
		for stopped, name := range []string{"outer", "inner"} {
			if path == oneGateway && stopped > 0 {
				continue
			}
			all[string(path)+", "+name+", download"] = func(t *testing.T) { pausedSenderIsTold(t, path, stopped, false) }
			all[string(path)+", "+name+", upload"] = func(t *testing.T) { pausedSenderIsTold(t, path, stopped, true) }
		}
	}
	all.run(t)
}

func pausedSenderIsTold(t *testing.T, path path, stopped int, isUpload bool) {
	const idleTime = 5 * time.Second
	size := 100
	if !isUpload {
		size = 128 << 10 // A small reply ends an exchange.
	}
	s := setup{path: path, client: "tcp", backend: "tcp"}.start(t)
	receiver, sender := s.connect()
	if isUpload {
		sender.send(1, size)
		receiver.next()
		receiver, sender = sender, receiver
	}
	received := make(chan result, 1)
	go func() { received <- receiver.read() }()
	sender.send(1, size)
	time.Sleep(idleTime + 2*transitTime)
	s.Members[stopped].Terminate()
	receiver.want(<-received, size, fin)
	if _, end := sender.next(); end != fin {
		t.Errorf("the %s reads %q; want a FIN", sender.name, end)
	}
	time.Sleep(2 * transitTime)
	if sender.write(ws.OpBinary, []byte("the rest")) == nil {
		t.Errorf("the next write of the %s succeeds", sender.name)
	}
}

func drain(m *harness.Member) { m.Operate(m.Runs(), "drain", "--force", "--wait", "--deadline", "30s") }

// startUpload returns when a TCP client has been uploading to a slow backend for a moment. A FIN makes it give up.
func startUpload(s *site, bytesPerSecond int) (client, backend *peer, atClient, atBackend func() result) {
	client, backend = s.connect()
	backend.bytesPerSecond = bytesPerSecond
	go client.sendAndClose(uploadBytes/1000, 1000)
	atClient, atBackend = client.start(), backend.start()
	time.Sleep(transitTime)
	return client, backend, atClient, atBackend
}

func tcpUploadIsDelivered(t *testing.T, act func(*harness.Member)) {
	s := setup{client: "tcp", backend: "tcp", gateway: []string{"kz:drain.mode", "gradual", "kz:kernel.buffer", "64k"}}.start(t)
	client, backend, atClient, atBackend := startUpload(s, 80_000)
	act(s.front)
	backend.want(atBackend(), uploadBytes, fin)
	client.want(atClient(), 0, fin)
}

// The upload would take 15 s, and the stop has 3.
func tcpUploadIsCut(t *testing.T) {
	s := setup{client: "tcp", backend: "tcp", gateway: []string{"kz:drain.timeout", "3 s", "kz:kernel.buffer", "64k"}}.start(t)
	client, backend, atClient, atBackend := startUpload(s, 40_000)
	s.front.Signal(syscall.SIGTERM)
	s.front.Exit(10 * time.Second)
	client.wantFailure(atClient())
	if got := atBackend(); got.ending != reset {
		t.Errorf("the %s got %v; want a reset", backend.name, got)
	}
}

func messagesWaitForTCPBackend(t *testing.T) {
	const messages, size = 100, jobBytes
	s := setup{backend: "tcp"}.start(t)
	client, backend := s.connect()
	backend.recordBytes = size
	backend.work(func(int) time.Duration { return 60 * time.Millisecond })
	atClient, atBackend := client.start(), backend.start()
	client.send(messages, size)
	time.Sleep(transitTime)
	s.front.Terminate()
	backend.want(atBackend(), messages*size, fin)
	if got := atClient(); got.ending != goingAway {
		t.Errorf("the client got %v; want %s", got, goingAway)
	}
}

// The backend returns two seconds after the stop has begun.
func messagesWaitForHandover(t *testing.T) {
	const messages, size = 100, 100
	s := setup{properties: []string{"kz:handover", "resume"}}.start(t)
	client, first := s.connect()
	s.listener.Close()
	first.closeWith(1012, "#0")
	first.read()
	atClient := client.start()
	client.send(messages, size)
	time.Sleep(transitTime)
	s.front.Signal(syscall.SIGTERM)
	time.Sleep(2 * time.Second)
	s.listen()
	select {
	case next := <-s.accepted:
		next.want(next.read(), messages*size, goingAway)
	case <-s.front.Done:
		t.Error("the gateway has exited without the handover")
	}
	client.want(atClient(), 0, goingAway)
}
