//go:build linux

package endings

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
	"github.com/kzfast/kzfast/wsproto"
)

const jobBytes = 20

func TestWorkingPeersAreNotCut(t *testing.T) {
	cases{
		"TCP backend pauses": func(t *testing.T) { tcpBackendWorks(t, 20, pauseOnce) },
		"kick in a message":  kickInLongMessage,
	}.run(t)
}

// Each case outlasts a limit of 30 s.
//
//ci:slow
func TestWorkingPeersAreNotCutAtLength(t *testing.T) {
	cases{
		"TCP backend":                   func(t *testing.T) { tcpBackendWorks(t, 300, steadily) },
		"backend of an emulated client": backendOfEmulatedClientWorks,
		"resumable client":              resumableClientReadsSlowly,
		"pings behind a stalled upload": pingsBehindStalledUpload,
	}.run(t)
}

func steadily(int) time.Duration { return 150 * time.Millisecond }

func pauseOnce(number int) time.Duration {
	if number == 2 {
		return 8 * time.Second
	}
	return 20 * time.Millisecond
}

// The client has closed while the backend still works and replies.
func tcpBackendWorks(t *testing.T, jobs int, duration func(int) time.Duration) {
	client, backend := setup{backend: "tcp"}.start(t).connect()
	backend.recordBytes = jobBytes
	backend.work(duration)
	atClient := client.start()
	client.sendAndClose(jobs, jobBytes)
	backend.want(backend.read(), jobs*jobBytes, fin)
	if got := atClient(); got.ending != normal {
		t.Errorf("the client got %v; want %s", got, normal)
	}
}

func backendOfEmulatedClientWorks(t *testing.T) {
	const jobs = 300
	s := setup{}.start(t)
	c := s.Vendor(t, uri("ws", s.front.Addr()), vendorclient.Options{Kind: vendorclient.Java, NoNative: true})
	backend := harness.Await(t, s.accepted)
	backend.work(steadily)
	atBackend := backend.start()
	for range jobs {
		if err := c.Send(vendorclient.Binary(make([]byte, jobBytes))); err != nil {
			t.Fatal(err)
		}
	}
	c.Close(1000, "")
	backend.want(atBackend(), jobs*jobBytes, normal)
}

// The client takes a minute for the first message, which is far longer than its grace period.
func resumableClientReadsSlowly(t *testing.T) {
	sizes := []int{300_000, 100}
	s := setup{properties: []string{"kz:client.grace", "5 s"}}.start(t)
	c, err := client.Dial(s.Ctx, uri("ws", s.front.Addr()), client.Options{DialContext: dialSlowly})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(wsproto.CodeNormal, "")
	backend := harness.Await(t, s.accepted)
	atBackend := backend.start()
	go func() {
		backend.send(1, sizes[0])
		backend.sendAndClose(1, sizes[1])
	}()
	ctx, cancel := context.WithTimeout(s.Ctx, patience)
	defer cancel()
	for _, size := range sizes {
		if m, err := c.Read(ctx); len(m.Data) != size {
			t.Fatalf("the client got %d bytes, %v; want a message of %d", len(m.Data), err, size)
		}
	}
	_, err = c.Read(ctx)
	if closed, ok := errors.AsType[*client.CloseError](err); !ok || closed.Code != wsproto.CodeNormal {
		t.Errorf("the client got %v; want %s", err, normal)
	}
	backend.want(atBackend(), 0, normal)
}

func dialSlowly(ctx context.Context, _, addr string) (net.Conn, error) {
	s, err := dialSocket(ctx, addr)
	if err != nil {
		return nil, err
	}
	s.bytesPerSecond = 5000
	return struct{ net.Conn }{s}, nil
}

// The pings come ten a second. They arrive as a burst only because the gateway has stopped reading.
func pingsBehindStalledUpload(t *testing.T) {
	const size, stall = 500_000, 32 * time.Second
	client, backend := setup{}.start(t).connect()
	client.SetWriteBuffer(2 * size) // so that the pings keep their pace
	atClient := client.start()
	go func() {
		client.send(1, size)
		for end := time.Now().Add(stall + time.Second); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			client.write(ws.OpPing, nil)
		}
		client.close()
	}()
	time.Sleep(stall)
	backend.want(backend.read(), size, normal)
	client.want(atClient(), 0, normal)
}

func kickInLongMessage(t *testing.T) {
	const size = 900_000
	s := setup{}.start(t)
	client, backend := s.connect()
	client.bytesPerSecond = 90_000
	atClient := client.start()
	backend.start()
	go backend.send(1, size)
	time.Sleep(transitTime)
	if out, err := s.front.Try("kick", "--yes", "service=app"); err != nil {
		t.Fatalf("kick: %v: %s", err, out)
	}
	client.want(atClient(), size, normal)
}
