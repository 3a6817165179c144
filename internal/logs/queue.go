package logs

import (
	"bytes"
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/striped"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A queue decouples the code that logs, including event loops, from an output that may stall or fail, such as an unread
// pipe or a full disk. Write only enqueues, and one goroutine writes to the output. Lines that do not fit are dropped
// and counted, and a notice with the count is written in their place.
type queue struct {
	out          io.Writer
	notice       func(dropped int) []byte // formats the line that reports dropped lines
	wake         chan struct{}            // wakes the writer; closed by Close
	delay        *time.Timer              // flushes a partial batch after batchDelay
	stages       *stages
	ended        chan struct{}
	totalDropped atomic.Uint64 // total of the lines that were dropped or failed to be written

	// Only the writer goroutine, [queue.run], uses the following fields.
	unreported  int  // dropped or failed lines that no notice has reported yet
	partialLine bool // the last line was written only in part

	mu      sync.Mutex
	waiting *buffers.Buffer // the queued lines, or nil
	due     bool            // the writer should take the queued lines now
	lines   int             // lines queued or being written
	bytes   int             // bytes queued or being written
	dropped int             // lines dropped after those in waiting
	closed  bool
}

// The bounds of what a queue holds.
const (
	maxLines = 4096
	maxBytes = 1 << 20
)

// yieldEvery is the number of queued lines after which a logging goroutine yields to the writer goroutine. Otherwise,
// on a single processor, logging a few thousand routes would overflow the queue and lose the line that reports the
// startup.
const yieldEvery = maxLines / 16

func newQueue(out io.Writer, notice func(dropped int) []byte) *queue {
	q := &queue{out: out, notice: notice, wake: make(chan struct{}, 1), delay: time.NewTimer(batchDelay), stages: newStages(), ended: make(chan struct{})}
	q.delay.Stop()
	go q.run()
	return q
}

// Write enqueues p, which holds whole lines, or drops it. It neither blocks nor fails. It is safe for any goroutine.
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

// A batched is a queue whose Write collects lines into batches, because waking the writer and making a system call cost
// more than formatting a line.
type batched struct{ *queue }

// A batch is written after batchDelay, or when it reaches batchBytes. A process that is killed can lose the lines of
// the last batchDelay.
const (
	batchDelay = 20 * time.Millisecond
	batchBytes = 32 << 10
)

// Write adds p to the current batch. If the queue's lock is contended, it puts p in a per-processor buffer (see
// [stages]) instead, and waits for the lock only once that buffer holds a whole batch.
func (b batched) Write(p []byte) (int, error) {
	if !b.stages.inUse.Load() && b.mu.TryLock() {
		defer b.mu.Unlock()
		b.add(p, false)
		return len(p), nil
	}
	switch staged := b.stages.add(striped.Index(), p); {
	case staged >= stageBytes+batchBytes:
		b.flushNow()
	case staged >= stageBytes && b.mu.TryLock():
		defer b.mu.Unlock()
		b.unstage()
	}
	return len(p), nil
}

// lock takes q.mu and moves the staged lines into the queue, for a caller that must see all earlier lines.
func (q *queue) lock() {
	q.mu.Lock()
	q.unstage()
}

// unstage moves the lines from the per-processor buffers into the queue, to be written at once. The caller holds q.mu.
func (q *queue) unstage() { q.stages.drain(func(p []byte) { q.add(p, true) }) }

// add queues or drops p. The caller holds q.mu.
func (q *queue) add(p []byte, urgent bool) {
	n := countLines(p)
	switch {
	case q.closed:
	case q.dropped > 0 || q.lines+n > maxLines || q.bytes+len(p) > maxBytes:
		q.dropped += n
		q.totalDropped.Add(uint64(n))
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

// makeDue wakes the writer to write the queued lines. The caller holds q.mu.
func (q *queue) makeDue() {
	if q.due || q.closed {
		return
	}
	q.due = true
	tasks.Signal(q.wake)
}

// flushNow is makeDue for a caller that does not hold q.mu.
func (q *queue) flushNow() {
	q.lock()
	defer q.mu.Unlock()
	q.makeDue()
}

// Close writes the queued lines, waiting at most timeout. Lines written to the queue afterwards are lost.
func (q *queue) Close(timeout time.Duration) {
	q.lock()
	if !q.closed {
		q.closed, q.due = true, true
		close(q.wake)
	}
	q.mu.Unlock()
	late := time.NewTimer(timeout)
	defer late.Stop()
	select {
	case <-q.ended:
	case <-late.C:
	}
}

// Flush waits at most timeout for all lines to be written, and returns how many are left.
func (q *queue) Flush(timeout time.Duration) (left int) {
	for end := time.Now().Add(timeout); q.busy(); time.Sleep(time.Millisecond) {
		if !time.Now().Before(end) {
			return q.pendingLines()
		}
		q.flushNow()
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

// run is the writer goroutine. It returns after Close, unless it is blocked on the output.
func (q *queue) run() {
	defer close(q.ended)
	for open := true; open; {
		select {
		case _, open = <-q.wake:
		case <-q.stages.overdue.C:
			q.flushNow()
		case <-q.delay.C:
			q.flushNow()
		}
		for q.writeNext() {
		}
	}
}

// writeNext writes the next batch or notice that is due, and reports whether there was one.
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

// put writes a batch, preceded by a notice if lines have been lost. dropped is the number of newly dropped lines.
func (q *queue) put(batch []byte, dropped int) {
	if q.unreported += dropped; q.unreported > 0 && q.writeOutput(q.notice(q.unreported)) == 0 {
		q.unreported = 0
	}
	switch {
	case q.unreported > 0:
		n := countLines(batch)
		q.unreported += n
		q.totalDropped.Add(uint64(n))
	case len(batch) > 0:
		q.unreported = q.writeOutput(batch)
		q.totalDropped.Add(uint64(q.unreported))
	}
}

// writeOutput writes p to the output, and returns the number of lines that were not written completely.
func (q *queue) writeOutput(p []byte) (lines int) {
	if q.partialLine {
		p = append([]byte{'\n'}, p...)
	}
	n, err := q.out.Write(p)
	if n > 0 {
		q.partialLine = p[n-1] != '\n'
	}
	if err == nil {
		return 0
	}
	return countLines(p[n:])
}

// take removes and returns the queued lines or, if there are none, the count of dropped lines. It returns nothing
// unless they are due.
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
