//go:build linux

package endings

import (
	"syscall"
	"testing"
	"time"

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
