package logs

import (
	"bytes"
	"sync"
)

// tailBytes is how much of the log's end is remembered at least, once there was as much.
const tailBytes = 256 << 10

// tail has the end of the log, also when nobody reads the output.
type tail struct {
	mu      sync.Mutex
	text    []byte // whole lines, twice tailBytes at most
	readers map[chan []byte]struct{}
}

// Write implements [io.Writer] for whole lines.
func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.text)+len(p) > 2*tailBytes {
		kept := t.text[max(len(t.text)-tailBytes, 0):]
		kept = kept[bytes.IndexByte(kept, '\n')+1:]
		t.text = t.text[:copy(t.text, kept)]
	}
	t.text = append(t.text, p[max(len(p)-tailBytes, 0):]...)
	if len(t.readers) == 0 {
		return len(p), nil
	}
	line := bytes.Clone(p)
	for r := range t.readers {
		select {
		case r <- line:
		default: // too slow
			delete(t.readers, r)
			close(r)
		}
	}
	return len(p), nil
}

// Tail gives the last lines of the log, and what is logged next until stop is called. next
// is closed then, and when its reader falls 1000 lines behind. What it gives is shared with
// other readers and not to be changed.
func (l *Log) Tail(lines int) (last []byte, next <-chan []byte, stop func()) {
	t, r := &l.tail, make(chan []byte, 1000)
	t.mu.Lock()
	defer t.mu.Unlock()
	at := len(t.text)
	for ; lines > 0 && at > 0; lines-- {
		at = bytes.LastIndexByte(t.text[:at-1], '\n') + 1
	}
	if t.readers == nil {
		t.readers = make(map[chan []byte]struct{})
	}
	t.readers[r] = struct{}{}
	return bytes.Clone(t.text[at:]), r, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if _, ok := t.readers[r]; ok {
			delete(t.readers, r)
			close(r)
		}
	}
}
