//go:build linux

package storm

import (
	"context"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	requestInterval = 50 * time.Millisecond
	abandonAfter    = 2 * time.Second
)

// openLoop calls request every requestInterval, whether or not earlier calls have returned. When ctx ends, it waits for them.
func openLoop(ctx context.Context, request func(i int)) {
	var requests sync.WaitGroup
	defer requests.Wait()
	ticks := time.Tick(requestInterval)
	for i := 0; ; i++ {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
			requests.Go(func() { request(i) })
		}
	}
}

// A quitter sends requests, and closes the connection of each after abandonAfter.
type quitter struct {
	target string
	// polls selects plain requests from the IP addresses of all clients. The default is handshakes from one outsider.
	polls bool
}

func (s *site) startQuitter(q quitter) {
	ctx, cancel := context.WithTimeout(s.t.Context(), stormTimeout)
	var running sync.WaitGroup
	s.t.Cleanup(func() {
		cancel()
		running.Wait()
	})
	running.Go(func() { openLoop(ctx, func(i int) { s.abandon(q, i) }) })
}

func (s *site) abandon(q quitter, i int) {
	addr := s.survivors[0].Addr()
	host, request := outsiderHost, harness.UpgradeRequest(addr, q.target, "X-Login: outsider")
	if q.polls {
		host, request = i%clientHosts, "GET "+q.target+" HTTP/1.1\r\nHost: "+addr+"\r\n\r\n"
	}
	conn, err := harness.From(s.rig.Network, host)(addr)
	if err != nil {
		s.t.Errorf("the quitter: %v", err)
		return
	}
	defer conn.Close()
	io.WriteString(conn, request)
	time.Sleep(abandonAfter)
}

// visit requests a page for some time, on keep-alive connections, and returns the latencies and the number of failures.
// A failure has the latency clientTimeout.
func (s *site) visit(target string, d time.Duration) (latencies harness.Spread, failed int) {
	ctx, cancel := context.WithTimeout(s.t.Context(), d)
	defer cancel()
	client := &http.Client{Timeout: clientTimeout, Transport: &http.Transport{DialContext: withContext(harness.From(s.rig.Network, visitorHost))}}
	defer client.CloseIdleConnections()
	var mu sync.Mutex
	openLoop(ctx, func(int) {
		began := time.Now()
		response, err := client.Get("http://" + s.survivors[0].Addr() + target)
		if err == nil {
			_, err = io.Copy(io.Discard, response.Body)
			response.Body.Close()
		}
		took := time.Since(began)
		mu.Lock()
		defer mu.Unlock()
		if err != nil || response.StatusCode != http.StatusOK {
			took = clientTimeout
			failed++
		}
		latencies = append(latencies, took)
	})
	return latencies, failed
}
