//go:build linux

package storm

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"sync"
	"time"
)

const (
	bystanderCount = 12
	bystanderPause = 250 * time.Millisecond
)

// A bystander uses a survivor all along, by a WebSocket or by the requests of a sticky session.
type bystander struct {
	backend string                 // where it began
	ask     func() (string, error) // returns the replica that replies

	// Valid after the watch.
	moved  bool
	err    error
	failed time.Time
}

func (s *site) newBystanders() (list []*bystander) {
	s.t.Helper()
	for i := range bystanderCount {
		addr := s.survivors[i%len(s.survivors)].Addr()
		ws := s.closedLoop(1, 1, []string{addr}, s.clientTLS, "")[0]
		list = append(list, &bystander{backend: ws.backend, ask: ws.ask})
		if s.isSticky() && !s.hostDies {
			list = append(list, s.newSession(addr))
		}
	}
	return list
}

// newSession returns a bystander that sends requests with the cookies of its first response.
func (s *site) newSession(addr string) *bystander {
	s.t.Helper()
	jar, _ := cookiejar.New(nil)
	dial := func(context.Context, string, string) (net.Conn, error) { return s.dial(addr, s.clientTLS) }
	client := &http.Client{Jar: jar, Timeout: clientTimeout, Transport: &http.Transport{DialContext: dial, DialTLSContext: dial}}
	s.t.Cleanup(client.CloseIdleConnections)
	b := &bystander{ask: func() (string, error) {
		response, err := client.Get(s.uri(addr, s.clientTLS))
		if err != nil {
			return "", err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return "", fmt.Errorf("status %d", response.StatusCode)
		}
		body, err := io.ReadAll(response.Body)
		return string(body), err
	}}
	var err error
	if b.backend, err = b.ask(); err != nil {
		s.t.Fatal(err)
	}
	return b
}

// watch keeps the bystanders asking. stop has each ask once more, and waits for the replies.
func (s *site) watch(bystanders []*bystander) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	for _, b := range bystanders {
		running.Go(func() { b.run(ctx) })
	}
	return func() {
		cancel()
		running.Wait()
	}
}

func (b *bystander) run(ctx context.Context) {
	for ctx.Err() == nil {
		time.Sleep(bystanderPause)
		backend, err := b.ask()
		if err != nil {
			b.err, b.failed = err, time.Now()
			return
		}
		b.moved = b.moved || backend != b.backend
	}
}
