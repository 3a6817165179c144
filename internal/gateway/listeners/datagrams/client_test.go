package datagrams

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
)

// pausing records datagrams, and pauses its client after some of them, like a proxy whose backend is slow.
type pausing struct {
	heard
	t      *testing.T
	rng    *rand.Rand
	client *Client
}

func (p *pausing) Data(b []byte) {
	if p.client.paused {
		p.t.Errorf("datagram %s was delivered during a pause", b)
	}
	p.heard.Data(b)
	if p.rng.IntN(3) == 0 {
		p.client.Pause()
	}
}

// restore moves a client to a new socket and loop, as an upgrade does. Tasks posted to the old loop never run.
func (p *pausing) restore(k *KeptClient) *looptest.Loop[session.Transport] {
	loop := &looptest.Loop[session.Transport]{Time: time.Unix(1e9, 0)}
	d := &Socket{Options: Options{Idle: time.Minute, Counts: new(Counts)}}
	d.Resume(k, &session.Worker{Loop: loop}, func(t session.Transport) session.Handler {
		p.client = t.(*Client)
		return p
	})
	return loop
}

// A client's datagrams reach the service once and in order, however arrivals, pauses and upgrades interleave.
func TestClientKeepsOrder(t *testing.T) {
	for seed := range uint64(500) {
		p := &pausing{t: t, rng: rand.New(rand.NewPCG(seed, 0))}
		loop := p.restore(new(KeptClient))
		var sent []string
		for range 40 {
			switch p.rng.IntN(6) {
			case 0:
				p.client.Resume()
			case 1:
				loop.Turn()
			case 2:
				loop = p.restore(p.client.Keep())
			default:
				sent = append(sent, strconv.Itoa(len(sent)))
				p.client.receive([]byte(sent[len(sent)-1]))
			}
		}
		for loop.Settle(); p.client.paused; loop.Settle() {
			p.client.Resume()
		}
		if !slices.Equal(p.data, sent) {
			t.Fatalf(integrity.Marker+"seed %d: got %v, want %v", seed, p.data, sent)
		}
	}
}

// heard collects what a peer says.
type heard struct {
	session.Ignore
	data []string
}

func (h *heard) Data(p []byte) { h.data = append(h.data, string(p)) }
