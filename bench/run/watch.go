package run

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/kzfast/kzfast/bench/load"
)

// What somebody who watches a gateway asks it for.
var (
	listPeriod   = time.Second
	scrapePeriod = 5 * time.Second
)

// A watch is what an operator with an open Command Center and a Prometheus do at a gateway,
// by its socket for operators. It ends with its context.
type watch struct {
	ctx   context.Context
	http  *http.Client
	ended sync.WaitGroup

	mu  sync.Mutex
	err error // the first that was not its end
}

// watch begins to watch the gateway that writes its log to a file. The function that it
// gives ends that, and tells of answers that did not come.
func (b *Bench) watch(ctx context.Context, log string) (end func() error, err error) {
	client, err := adminClient(log)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	w := &watch{ctx: ctx, http: client}
	w.ended.Go(func() { w.ask("/api/v1/stream") })
	w.ended.Go(func() { w.repeat(scrapePeriod, "/metrics") })
	w.ended.Go(func() { w.repeat(listPeriod, "/api/v1/sessions?filter=service=echo&sort=-bytesIn&limit=100") })
	return func() error {
		cancel()
		w.ended.Wait()
		w.http.CloseIdleConnections()
		return w.err
	}, nil
}

// adminClient returns a client of the admin socket of the gateway that writes this log. Like Prometheus, it asks for gzip.
func adminClient(log string) (*http.Client, error) {
	path, err := operatorsSocket(log)
	return &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", path)
		},
	}}, err
}

// playDuringScrape plays a round of p, within which e is scraped once.
func playDuringScrape(ctx context.Context, e *entrant, p *player) (*load.Result, error) {
	client, err := adminClient(e.process.log)
	if err != nil {
		return nil, err
	}
	defer client.CloseIdleConnections()
	scraped := make(chan error, 1)
	time.AfterFunc(50*time.Millisecond, func() { scraped <- (&watch{ctx: ctx, http: client}).read("/metrics") })
	r, err := p.play()
	select {
	case failed := <-scraped:
		return r, errors.Join(err, failed)
	default:
		return r, errors.Join(err, <-scraped, errors.New("the scrape has outlasted the round"))
	}
}

// operatorsSocket waits for the line of the log that names it.
func operatorsSocket(log string) (string, error) {
	for end := time.Now().Add(5 * time.Second); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		text, err := os.ReadFile(log)
		if err != nil {
			return "", err
		}
		_, rest, found := strings.Cut(string(text), "admin socket  path=")
		if path, _, whole := strings.Cut(rest, "\n"); found && whole {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s: no socket for operators", log)
}

func (w *watch) repeat(period time.Duration, path string) {
	tick := time.NewTicker(period)
	defer tick.Stop()
	for w.ctx.Err() == nil {
		w.ask(path)
		select {
		case <-tick.C:
		case <-w.ctx.Done():
		}
	}
}

// ask reads an answer to its end.
func (w *watch) ask(path string) {
	err := w.read(path)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err == nil && w.ctx.Err() == nil {
		w.err = err
	}
}

func (w *watch) read(path string) error {
	r, err := http.NewRequestWithContext(w.ctx, http.MethodGet, "http://gateway"+path, nil)
	if err != nil {
		return err
	}
	answer, err := w.http.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", path, answer.Status)
	}
	_, err = io.Copy(io.Discard, answer.Body)
	return err
}
