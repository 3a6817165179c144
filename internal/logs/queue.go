package logs

import (
	"bytes"
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/coalesce"
	"github.com/kzfast/kzfast/internal/util/striped"
)

// A queue stands between those who log, event loops among them, and an
// output that may stall or fail: a pipe nobody reads, a full disk. Write only
// queues; one goroutine writes. What finds the queue full is dropped and
// counted, and the count is written where the lines would have stood.
type queue struct {
	out    io.Writer
	notice func(dropped int) []byte // the line that tells of dropped ones
	wake   chan struct{}            // closed by Close
	delay  *time.Timer              // runs while a batch waits
	stages *stages
	ended  chan struct{}
	gone   atomic.Uint64 // lines dropped, or not taken by the output

	// Owned by run.
	lost int  // lines to be told of: dropped, or not taken by the output
	cut  bool // the output took the last line in part

	mu      sync.Mutex
	waiting *buffers.Buffer // nil when nothing does
	due     bool            // the writer is to take it now
	lines   int             // waiting or being written
	bytes   int             // waiting or being written
	dropped int             // behind what waits
	closed  bool
}

// The bounds of what a queue holds.
const (
	maxLines = 4096
	maxBytes = 1 << 20
)

// yieldEvery is the number of waiting lines after which their producer lets the writer run. On one processor, the list of
// a few thousand routes would otherwise overflow the queue, and the line that reports the start would be lost.
const yieldEvery = maxLines / 16

func newQueue(out io.Writer, notice func(dropped int) []byte) *queue {
	q := &queue{out: out, notice: notice, wake: make(chan struct{}, 1), delay: time.NewTimer(batchDelay), stages: newStages(), ended: make(chan struct{})}
	q.delay.Stop()
	go q.run()
	return q
}

// Write takes p, which holds whole lines, or drops it. It neither blocks nor
// fails. It is safe for any goroutine.
func (q *queue) Write(p []byte) (int, error) {
	q.lock()
	before := q.lines
	q.add(p, true)
	isBurst := q.lines/yieldEvery > before/yieldEvery
	q.mu.Unlock()
	if isBurst {
		runtime.Gosched()
	}
	return len(p), nil
}

// A batched is a queue whose lines may wait for others. Waking the writer and its system call cost more than making a line.
type batched struct{ *queue }

// A batch is written after batchDelay, which is what a process that is killed can lose, or when it has batchBytes.
const (
	batchDelay = 20 * time.Millisecond
	batchBytes = 32 << 10
)

// Write waits for the queue's lock only if others have held it for a whole batch of its own lines.
func (b batched) Write(p []byte) (int, error) {
	if !b.stages.inUse.Load() && b.mu.TryLock() {
		defer b.mu.Unlock()
		b.add(p, false)
		return len(p), nil
	}
	switch staged := b.stages.add(striped.Index(), p); {
	case staged >= stageBytes+batchBytes:
		b.hurry()
	case staged >= stageBytes && b.mu.TryLock():
		defer b.mu.Unlock()
		b.unstage()
	}
	return len(p), nil
}

// lock takes q.mu, for a caller that must see all earlier lines.
func (q *queue) lock() {
	q.mu.Lock()
	q.unstage()
}

// unstage makes the staged lines due. The caller holds q.mu.
func (q *queue) unstage() { q.stages.drain(func(p []byte) { q.add(p, true) }) }

// add queues or drops p. The caller holds q.mu.
func (q *queue) add(p []byte, urgent bool) {
	n := countLines(p)
	switch {
	case q.closed:
	case q.dropped > 0 || q.lines+n > maxLines || q.bytes+len(p) > maxBytes:
		q.dropped += n
		q.gone.Add(uint64(n))
		q.makeDue()
	default:
		first := q.waiting == nil
		q.waiting = buffers.Append(q.waiting, p)
		q.lines += n
		q.bytes += len(p)
		if urgent || len(q.waiting.B) >= batchBytes {
			q.makeDue()
		} else if first {
			q.delay.Reset(batchDelay)
		}
	}
}

// makeDue has the writer take what waits. The caller holds q.mu.
func (q *queue) makeDue() {
	if q.due || q.closed {
		return
	}
	q.due = true
	coalesce.Signal(q.wake)
}

// hurry is makeDue for a caller that does not hold q.mu.
func (q *queue) hurry() {
	q.lock()
	defer q.mu.Unlock()
	q.makeDue()
}

// Close writes what waits, for as long as patience at most. What is written
// to the queue afterwards is lost.
func (q *queue) Close(patience time.Duration) {
	q.lock()
	if !q.closed {
		q.closed, q.due = true, true
		close(q.wake)
	}
	q.mu.Unlock()
	late := time.NewTimer(patience)
	defer late.Stop()
	select {
	case <-q.ended:
	case <-late.C:
	}
}

// Flush waits until all lines are written, for as long as patience at most. It returns how many are left.
func (q *queue) Flush(patience time.Duration) (left int) {
	for end := time.Now().Add(patience); q.busy(); time.Sleep(time.Millisecond) {
		if !time.Now().Before(end) {
			return q.pendingLines()
		}
		q.hurry()
	}
	return 0
}

// pendingLines counts the lines that wait, and the whole batch that is being written.
func (q *queue) pendingLines() int {
	q.lock()
	defer q.mu.Unlock()
	return q.lines
}

func (q *queue) busy() bool {
	q.lock()
	defer q.mu.Unlock()
	return q.lines+q.dropped > 0
}

// run is the goroutine that writes. It ends after Close, unless the output
// holds it until the process ends.
func (q *queue) run() {
	defer close(q.ended)
	for open := true; open; {
		select {
		case _, open = <-q.wake:
		case <-q.stages.overdue.C:
			q.hurry()
		case <-q.delay.C:
			q.hurry()
		}
		for q.writeNext() {
		}
	}
}

// writeNext writes what is due, and reports whether there was anything.
func (q *queue) writeNext() bool {
	batch, dropped := q.take()
	switch {
	case batch != nil:
		q.put(batch.B, 0)
		q.done(batch.B)
		buffers.Put(batch)
	case dropped > 0:
		q.put(nil, dropped)
	default:
		return false
	}
	return true
}

// put writes a batch, or tells how many lines are missing where it stands.
func (q *queue) put(batch []byte, dropped int) {
	if q.lost += dropped; q.lost > 0 && q.fails(q.notice(q.lost)) == 0 {
		q.lost = 0
	}
	switch {
	case q.lost > 0:
		n := countLines(batch)
		q.lost += n
		q.gone.Add(uint64(n))
	case len(batch) > 0:
		q.lost = q.fails(batch)
		q.gone.Add(uint64(q.lost))
	}
}

// fails writes p and counts the lines that the output did not take whole.
func (q *queue) fails(p []byte) (lines int) {
	if q.cut {
		p = append([]byte{'\n'}, p...)
	}
	n, err := q.out.Write(p)
	if n > 0 {
		q.cut = p[n-1] != '\n'
	}
	if err == nil {
		return 0
	}
	return countLines(p[n:])
}

// take gives what waits or, when nothing does, how many lines were dropped. It gives neither until they are due.
func (q *queue) take() (batch *buffers.Buffer, dropped int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case !q.due:
	case q.waiting != nil:
		batch, q.waiting, q.due = q.waiting, nil, q.dropped > 0
		q.delay.Stop()
	default:
		dropped, q.dropped, q.due = q.dropped, 0, false
	}
	return batch, dropped
}

func (q *queue) done(batch []byte) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lines -= countLines(batch)
	q.bytes -= len(batch)
}

func countLines(p []byte) int { return bytes.Count(p, []byte{'\n'}) }
