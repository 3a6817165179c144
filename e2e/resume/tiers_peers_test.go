//go:build linux

package resume

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/wsproto"
)

const (
	numberInterval = 20 * time.Millisecond
	clientsPerKind = 6
)

// A sequence checks that numbers arrive once and in order.
type sequence struct{ received atomic.Int64 }

var errOutOfSequence = errors.New(integrity.Marker + "out of sequence")

func (s *sequence) add(text string) error {
	if want := strconv.FormatInt(s.received.Add(1), 10); text != want {
		return fmt.Errorf("%w: got %q, want %s", errOutOfSequence, text, want)
	}
	return nil
}

// A numberServer is a backend that streams numbers, and echoes those of WebSockets, until it is told to say "done".
type numberServer struct {
	sessions  atomic.Int32
	finishing atomic.Bool
	fault     atomic.Pointer[error] // the first
}

func (s *numberServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	serve := map[string]func(http.ResponseWriter, *http.Request) error{"/socket": s.echo, "/stream": s.stream}[r.URL.Path]
	if serve == nil {
		return
	}
	s.sessions.Add(1)
	if err := serve(w, r); err != nil {
		s.fault.CompareAndSwap(nil, &err)
	}
}

func (s *numberServer) echo(w http.ResponseWriter, r *http.Request) error {
	conn, _, _, err := ws.UpgradeHTTP(r, w)
	if err != nil {
		return err
	}
	defer conn.Close()
	var numbers sequence
	for !s.finishing.Load() {
		text, err := wsutil.ReadClientText(conn)
		if err != nil {
			return err
		}
		if err := errors.Join(numbers.add(string(text)), wsutil.WriteServerText(conn, text)); err != nil {
			return err
		}
	}
	err = wsutil.WriteServerText(conn, []byte("done"))
	for closed := err; closed == nil; {
		_, closed = wsutil.ReadClientText(conn)
	}
	return err
}

func (s *numberServer) stream(w http.ResponseWriter, r *http.Request) error {
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "text/event-stream")
	for n := 1; !s.finishing.Load(); n++ {
		_, err := fmt.Fprintf(w, "data: %d\n\n", n)
		if err := errors.Join(err, http.NewResponseController(w).Flush()); err != nil {
			return err
		}
		time.Sleep(numberInterval)
	}
	_, err := io.WriteString(w, "data: done\n\n")
	return err
}

// A crowd is clients of a [numberServer].
type crowd struct {
	size     int
	progress func() []int64 // counters, which all grow only if every client is served
	wait     func()         // until all have been told "done"
}

func startJSClients(t *testing.T, addr string) crowd {
	p := harness.Start(t, harness.TestFolder(t), "clients", nil, "node", harness.Absolute(t, "node/tiers.js"), addr, strconv.Itoa(clientsPerKind))
	fail := func() {
		t.Fatalf("%skzfast.js has failed:\n%s", integrity.MarkIf(strings.Contains(p.Text(0), "out of sequence")), p.Text(0))
	}
	return crowd{
		size: 2 * clientsPerKind,
		progress: func() []int64 {
			if p.Ended() {
				fail()
			}
			return []int64{int64(p.Mark())}
		},
		wait: func() {
			if p.Exit(harness.Patience) != 0 {
				fail()
			}
		},
	}
}

// A goClient runs until it is told "done".
type goClient func(ctx context.Context, addr string, numbers *sequence) error

func startGoClients(t *testing.T, addr string, kinds ...goClient) crowd {
	all := make([]sequence, clientsPerKind*len(kinds))
	var running sync.WaitGroup
	var ended atomic.Int32
	t.Cleanup(running.Wait)
	for i := range all {
		running.Go(func() {
			defer ended.Add(1)
			if err := kinds[i/clientsPerKind](t.Context(), addr, &all[i]); err != nil && t.Context().Err() == nil {
				t.Errorf("%v (client %d)", err, i)
			}
		})
	}
	return crowd{
		size: len(all),
		progress: func() (counts []int64) {
			for i := range all {
				counts = append(counts, all[i].received.Load())
			}
			return counts
		},
		wait: func() {
			harness.Eventually(t, harness.Patience, func() bool { return int(ended.Load()) == len(all) }, "some clients do not finish")
		},
	}
}

// talk sends numbers on a WebSocket without waiting for their echoes.
func talk(ctx context.Context, addr string, numbers *sequence) error {
	conn, err := client.Dial(ctx, "ws://"+addr+"/socket", client.Options{})
	if err != nil {
		return err
	}
	var writer sync.WaitGroup
	defer writer.Wait()
	defer func() { _ = conn.Close(wsproto.CodeNormal, "") }() // the result is known by then
	writer.Go(func() {
		for n := 1; conn.Write(ctx, client.Text(strconv.Itoa(n))) == nil; n++ {
			time.Sleep(numberInterval)
		}
	})
	for {
		m, err := conn.Read(ctx)
		if err != nil || string(m.Data) == "done" {
			return err
		}
		if err := numbers.add(string(m.Data)); err != nil {
			return err
		}
	}
}

// readByOffset reads a stream through the Go client.
func readByOffset(ctx context.Context, addr string, numbers *sequence) error {
	return readEvents(ctx, &client.Transport{Base: new(http.Transport)}, addr, http.Header{}, numbers)
}

// readOnce reads a stream like an SDK that never reconnects.
func readOnce(ctx context.Context, addr string, numbers *sequence) error {
	return readEvents(ctx, new(http.Transport), addr, http.Header{}, numbers)
}

// readByEventID reads a stream like an EventSource.
func readByEventID(ctx context.Context, addr string, numbers *sequence) (err error) {
	header := http.Header{"Accept": {"text/event-stream"}}
	for range 200 {
		err = readEvents(ctx, new(http.Transport), addr, header, numbers)
		if err == nil || errors.Is(err, errOutOfSequence) || ctx.Err() != nil {
			break
		}
		time.Sleep(5 * numberInterval)
	}
	return err
}

// readEvents makes one request, and keeps the Last-Event-ID in header up to date.
func readEvents(ctx context.Context, transport http.RoundTripper, addr string, header http.Header, numbers *sequence) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/stream", nil)
	if err != nil {
		return err
	}
	req.Header = header.Clone()
	res, err := transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	event := make(map[string]string)
	for body := bufio.NewReader(res.Body); ; {
		line, err := body.ReadString('\n')
		switch name, value, _ := strings.Cut(strings.TrimSpace(line), ": "); {
		case err != nil:
			return fmt.Errorf("stream with status %d: %w", res.StatusCode, err)
		case name != "":
			event[name] = value
		case event["data"] == "done":
			_, err := io.Copy(io.Discard, body)
			return err
		case event["data"] != "":
			if err := numbers.add(event["data"]); err != nil {
				return err
			}
			header.Set("Last-Event-ID", event["id"])
			clear(event)
		}
	}
}
