package logs

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// patience bounds the wait for what must happen.
const patience = 20 * time.Second

// gate is an output that takes nothing until it is opened.
type gate struct {
	open chan struct{}
	mu   sync.Mutex
	b    bytes.Buffer
}

func (g *gate) Write(p []byte) (int, error) {
	<-g.open
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.b.Write(p)
}

func (g *gate) String() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.b.String()
}

func testNotice(n int) []byte { return fmt.Appendf(nil, "%d dropped\n", n) }

func TestQueueKeepsOrderAndCountsDrops(t *testing.T) {
	for name, line := range map[string]string{
		"by lines": "%d\n",
		"by bytes": "%d " + strings.Repeat("x", 4096) + "\n",
		"by parts": "%d\n\tsecond part\n\n",
	} {
		t.Run(name, func(t *testing.T) {
			out := &gate{open: make(chan struct{})}
			q := newQueue(out, testNotice)
			const made = 2 * maxLines
			for i := range made {
				fmt.Fprintf(q, line, i) // must not block
			}
			close(out.open)
			testkit.Eventually(t, "the notice", func() bool { return strings.Contains(out.String(), "dropped\n") })
			io.WriteString(q, "afterwards\n")
			q.Close(patience)

			got := out.String()
			kept, each := 0, strings.Count(line, "\n")
			for ; strings.HasPrefix(got, fmt.Sprintf(line, kept)); kept++ {
				got = got[len(fmt.Sprintf(line, kept)):]
			}
			want := fmt.Sprintf("%d dropped\nafterwards\n", (made-kept)*each)
			if kept == 0 || got != want {
				t.Errorf("after %d lines: got %.200q, want %q", kept, got, want)
			}
			if kept*each > maxLines || kept*len(fmt.Sprintf(line, 0)) > maxBytes {
				t.Errorf("%d records were kept", kept)
			}
		})
	}
}

func TestQueueLosesNothingInOrder(t *testing.T) {
	var out bytes.Buffer
	q := newQueue(&out, testNotice)
	var want strings.Builder
	for i := range maxLines {
		fmt.Fprintf(q, "line %d\n", i)
		fmt.Fprintf(&want, "line %d\n", i)
	}
	q.Close(patience)
	if out.String() != want.String() {
		t.Errorf(integrity.Marker+"got %d bytes, want %d", out.Len(), want.Len())
	}
	q.Close(patience)
	io.WriteString(q, "too late\n")
}

// A writes counts the calls that reach an output.
type writes struct {
	testkit.Log
	calls atomic.Int32
}

func (w *writes) Write(p []byte) (int, error) {
	w.calls.Add(1)
	return w.Log.Write(p)
}

func TestBatchedLinesLeaveTogether(t *testing.T) {
	large := strings.Repeat("x", batchBytes) + "\n"
	for name, tt := range map[string]struct {
		release func(*queue)
		last    string
	}{
		"after the delay":        {func(*queue) { <-time.After(batchDelay) }, ""},
		"when the batch is full": {func(q *queue) { _, _ = io.WriteString(batched{q}, large) }, large},
		"with a line of the log": {func(q *queue) { _, _ = io.WriteString(q, "urgent\n") }, "urgent\n"},
		"before an upgrade":      {func(q *queue) { q.Flush(batchDelay / 2) }, ""},
		"at the end":             {func(q *queue) { q.Close(batchDelay / 2) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var out writes
				q := newQueue(&out, testNotice)
				defer q.Close(patience)
				for range 100 {
					_, _ = io.WriteString(batched{q}, "line\n")
					synctest.Wait()
				}
				tt.release(q)
				synctest.Wait()
				if got, want := out.String(), strings.Repeat("line\n", 100)+tt.last; got != want || out.calls.Load() != 1 {
					t.Errorf("%d bytes in %d writes, want %d in one", len(got), out.calls.Load(), len(want))
				}
			})
		})
	}
}

func TestQueueCloseDoesNotWaitForAStalledReader(t *testing.T) {
	r, w := io.Pipe()
	defer r.Close()
	q := newQueue(w, testNotice)
	io.WriteString(q, "nobody reads this\n")
	q.Close(time.Millisecond)
}

// full is an output that takes some bytes and then fails, until it has room.
type full struct {
	bytes.Buffer
	room int
}

func (f *full) Write(p []byte) (int, error) {
	n := min(len(p), f.room)
	f.room -= n
	f.Buffer.Write(p[:n])
	if n < len(p) {
		return n, errors.New("no space left on device")
	}
	return n, nil
}

func TestQueueResumesAfterFailures(t *testing.T) {
	out := &full{room: 8}
	q := &queue{out: out, notice: testNotice}
	q.put([]byte("one\ntwo, cut\nthree\n"), 0)
	q.put([]byte("four\n"), 0)
	q.put(nil, 2)
	out.room = 1000
	q.put([]byte("five\n"), 0)
	if got, want := out.String(), "one\ntwo,\n5 dropped\nfive\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLoggerTellsDropsInItsFormat(t *testing.T) {
	for format, want := range map[string]string{
		"text": "WARN   log lines dropped\n",
		"json": `"level":"WARN","msg":" log lines dropped"}`,
	} {
		out := &gate{open: make(chan struct{})}
		log, err := New(out, format, slog.LevelInfo)
		if err != nil {
			t.Fatal(err)
		}
		var made sync.WaitGroup
		for range 4 {
			made.Go(func() {
				for range maxLines {
					log.Logger().Info("line", slog.Int("n", 1))
				}
			})
		}
		made.Wait()
		close(out.open)
		log.Close()
		lines := strings.SplitAfter(out.String(), "\n")
		last := strings.Map(func(r rune) rune {
			if r >= '0' && r <= '9' {
				return -1
			}
			return r
		}, lines[len(lines)-2])
		if !strings.Contains(last, want) {
			t.Errorf("%s: got %q, want %q", format, last, want)
		}
	}
	if _, err := New(io.Discard, "xml", slog.LevelInfo); err == nil {
		t.Error("the format xml was accepted")
	}
}
