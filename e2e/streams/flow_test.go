//go:build linux

package streams

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	lineBytes = 128
	// A paced transfer carries transferLines every transferInterval, which makes 1 MB/s.
	transferLines    = 400
	transferInterval = 50 * time.Millisecond
	chatInterval     = 200 * time.Millisecond
	// idleTime is longer than the silence after which a gateway takes a stream for idle.
	idleTime = 6 * time.Second
)

var errCorrupt = errors.New("wrong bytes have arrived")

// A flow is a stream of numbered lines. It has no fixed length, but goes on until it is told to finish. So the event
// falls into its middle, however slow the machine is.
type flow struct {
	traffic        traffic
	finishing      <-chan struct{}
	finish         func()
	sent, received atomic.Int64 // lines
	hasSentAll     atomic.Bool
	ended          chan error // gets the result of receive
}

func newFlow(ctx context.Context, traffic traffic) *flow {
	ctx, finish := context.WithCancel(ctx)
	return &flow{traffic: traffic, finishing: ctx.Done(), finish: finish, ended: make(chan error, 1)}
}

// appendLines appends count lines, starting with the one numbered first.
func appendLines(b []byte, first, count int64) []byte {
	for n := first; n < first+count; n++ {
		b = fmt.Appendf(b, "%0*d\n", lineBytes-1, n)
	}
	return b
}

// pace returns how many lines the sender writes at a time, and how long it pauses then.
func (f *flow) pace() (lines int64, pause time.Duration) {
	switch f.traffic {
	case senderPaced:
		return transferLines, transferInterval
	case receiverPaced:
		return transferLines, 0
	case chatty:
		return 1, chatInterval
	}
	return 1, harness.Patience
}

// warmUp returns the number of lines that make about a second of the traffic.
func (f *flow) warmUp() int64 {
	lines, pause := f.pace()
	writes := time.Second / max(pause, transferInterval)
	return lines * max(int64(writes), 1)
}

// pause waits for d, or until the flow is to finish. It reports whether the flow goes on.
func (f *flow) pause(d time.Duration) bool {
	select {
	case <-f.finishing:
		return false
	case <-time.After(d):
		return true
	}
}

// send writes the flow to w and closes it. The last write comes after the aftermath of the event.
func (f *flow) send(w io.WriteCloser) {
	defer w.Close()
	lines, pause := f.pace()
	var batch []byte
	for isLast := false; ; isLast = !f.pause(pause) {
		batch = appendLines(batch[:0], f.sent.Load(), lines)
		f.sent.Add(lines)
		f.hasSentAll.Store(isLast)
		if _, err := w.Write(batch); err != nil || isLast {
			return
		}
	}
}

// receive reads the flow to its end, and checks each line.
func (f *flow) receive(r io.Reader) { f.ended <- f.readLines(r) }

func (f *flow) readLines(r io.Reader) error {
	in := bufio.NewReaderSize(r, transferLines*lineBytes)
	var want []byte
	for {
		got, err := in.ReadSlice('\n')
		want = appendLines(want[:0], f.received.Load(), 1)
		switch {
		case !bytes.HasPrefix(want, got):
			return fmt.Errorf("%w: line %d is %.200q", errCorrupt, f.received.Load(), got)
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		}
		count := f.received.Add(1)
		if f.traffic == receiverPaced && count%transferLines == 0 {
			f.pause(transferInterval)
		}
	}
}

func (f *flow) isWhole() bool { return f.hasSentAll.Load() && f.received.Load() == f.sent.Load() }

func (f *flow) String() string {
	if !f.hasSentAll.Load() {
		return fmt.Sprintf("%d lines of an unfinished stream", f.received.Load())
	}
	return fmt.Sprintf("%d of %d lines", f.received.Load(), f.sent.Load())
}
