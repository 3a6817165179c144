package logs

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/util/striped"
)

func TestAccessLinesDoNotWaitForTheQueueAndKeepTheirOrder(t *testing.T) {
	for name, release := range map[string]func(*queue){
		"after the delay":        func(*queue) { time.Sleep(batchDelay) },
		"with a line of the log": func(q *queue) { io.WriteString(q, "urgent\n") },
		"when a stage is full":   func(q *queue) { io.WriteString(batched{q}, strings.Repeat("x", stageBytes)+"\n") },
		"before an upgrade":      func(q *queue) { q.Flush(batchDelay / 2) },
		"at the end":             func(q *queue) { q.Close(batchDelay / 2) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var out writes
				q := newQueue(&out, testNotice)
				defer q.Close(patience)
				synctest.Wait()
				q.mu.Lock() // another loop
				io.WriteString(batched{q}, "first\n")
				q.mu.Unlock()
				for i := range 4 {
					time.Sleep(time.Microsecond)
					q.stages.add(i%striped.Count, fmt.Appendln(nil, i))
				}
				time.Sleep(time.Microsecond)
				release(q)
				synctest.Wait()
				if got := out.String(); !strings.HasPrefix(got, "first\n0\n1\n2\n3\n") {
					t.Errorf("got %.40q", got)
				}
			})
		})
	}
}

func TestManyLoopsLoseNoAccessLine(t *testing.T) {
	const loops = 64
	var out bytes.Buffer
	q := newQueue(&out, testNotice)
	var all sync.WaitGroup
	for loop := range loops {
		all.Go(func() {
			for i := range maxLines / loops {
				fmt.Fprintf(batched{q}, "%d %200d\n", loop, i)
			}
		})
	}
	all.Wait()
	q.Close(patience)
	distinct := map[string]bool{}
	for line := range strings.Lines(out.String()) {
		distinct[line] = true
	}
	if n := countLines(out.Bytes()); n != maxLines || len(distinct) != n {
		t.Errorf(integrity.Marker+"got %d lines, %d of them distinct; want %d", n, len(distinct), maxLines)
	}
}
