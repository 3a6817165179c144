package run

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/load"
)

func TestH2loadKeepsItsConnectionThroughItsTurns(t *testing.T) {
	if _, err := exec.LookPath("h2load"); err != nil {
		t.Skip("h2load is not installed: apt-get install nghttp2-client")
	}
	const perTurn = 3
	allowed := make(chan struct{}, perTurn)
	var client atomic.Value
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if last := client.Swap(r.RemoteAddr); last != nil && last != r.RemoteAddr {
			t.Error("h2load has opened a second connection")
		}
		select {
		case <-allowed:
		case <-r.Context().Done():
		}
	}))
	defer server.Close()
	b := &Bench{Out: t.TempDir(), Log: io.Discard}
	run, err := b.startH2load(t.Context(), &entrant{name: own}, load.Options{URL: server.URL + "/", Conns: 1}, perTurn*h2loadTurns)
	if err != nil {
		t.Fatal(err)
	}
	defer run.kill()
	var total int64
	for turn := range h2loadTurns {
		for range perTurn {
			allowed <- struct{}{}
		}
		n, err := run.playTurn()
		if err != nil || len(allowed) > 0 {
			t.Fatalf("turn %d: %d requests are missing: %v", turn, len(allowed), err)
		}
		total += n
	}
	if total != perTurn*h2loadTurns {
		t.Errorf("counted %d requests", total)
	}
}

func TestH2loadSendsEveryServerTheSameNumberOfRequests(t *testing.T) {
	if _, err := exec.LookPath("h2load"); err != nil {
		t.Skip("h2load is not installed: apt-get install nghttp2-client")
	}
	var entrants []*entrant
	var options []load.Options
	for name, bytes := range map[string]int{"fast": 1, "slow": 8 << 10} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, bytes)) }))
		defer server.Close()
		entrants = append(entrants, &entrant{name: name})
		options = append(options, load.Options{URL: server.URL + "/", Conns: 1, Duration: 5 * time.Millisecond, PID: os.Getpid()})
	}
	b := &Bench{Out: t.TempDir(), Log: io.Discard}
	sides := b.h2loadSides(t.Context(), entrants, options)
	defer stopAll(sides)
	takeTurns(t.Context(), sides, h2loadTurns)
	if err := errors.Join(sides[0].err, sides[1].err); err != nil {
		t.Fatal(err)
	}
	if first, second := sides[0].sum.Messages, sides[1].sum.Messages; first != second || first == 0 {
		t.Errorf("the servers got %d and %d requests", first, second)
	}
}
