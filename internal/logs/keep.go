package logs

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"log/slog"
	"time"
)

// A kept is what operators have made of a [Log] and see of it, on its way into
// the new process.
type kept struct {
	Lasting map[string]slog.Level // levels set for good, by component
	Passing []keptLevel
	Tail    []byte

	Unwritten int // lines that end with the old process
}

// A keptLevel ends by itself.
type keptLevel struct {
	Component string
	Level     slog.Level
	Own       bool // false: the component has none of its own
	Until     time.Time
}

// Keep flushes and describes l, which goes on as it is.
func (l *Log) Keep() []byte {
	k := l.describe()
	k.Unwritten = l.Flush()
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(k); err != nil {
		l.logger.Error("log levels and last lines are not handed over", "err", err)
	}
	return b.Bytes()
}

func (l *Log) describe() *kept {
	l.levels.mu.Lock()
	defer l.levels.mu.Unlock()
	k := &kept{Lasting: make(map[string]slog.Level)}
	for part, level := range l.lasting {
		if began, ok := l.begun[part]; !ok || began != level {
			k.Lasting[part] = level
		}
	}
	for part, end := range l.ends {
		level, own := l.now.Load().of[part]
		k.Passing = append(k.Passing, keptLevel{part, level, own, end.at})
	}
	l.tail.mu.Lock()
	defer l.tail.mu.Unlock()
	k.Tail = bytes.Clone(l.tail.text)
	return k
}

// Resume takes over what operators have set in the old process, and its last lines. What was not
// changed there is as this process has been told.
func (l *Log) Resume(state []byte) error {
	var k kept
	if err := gob.NewDecoder(bytes.NewReader(state)).Decode(&k); err != nil {
		return fmt.Errorf("log levels and last lines: %w", err)
	}
	l.unwritten.Store(int64(k.Unwritten))
	for part, level := range k.Lasting {
		_ = l.SetLevel(part, level.String(), 0)
	}
	for _, p := range k.Passing {
		level := "default"
		if p.Own {
			level = p.Level.String()
		}
		if left := time.Until(p.Until); left > 0 {
			_ = l.SetLevel(p.Component, level, left)
		}
	}
	l.tail.mu.Lock()
	defer l.tail.mu.Unlock()
	l.tail.text = append(bytes.Clone(k.Tail), l.tail.text...)
	return nil
}

// ReportUnwritten counts and logs the lines that the old process could not write. It must come after the metrics have been
// restored, because their baseline deducts what has been counted by then.
func (l *Log) ReportUnwritten() {
	if n := l.unwritten.Swap(0); n > 0 {
		l.queue.totalDropped.Add(uint64(n))
		l.logger.Warn(droppedText(int(n)), "reason", "they were still waiting for their output at the upgrade")
	}
}

// flushTime is short because clients wait for the new process.
const flushTime = 50 * time.Millisecond

// Flush writes what is logged so far, unless the output stalls. It returns how many lines are left.
func (l *Log) Flush() (left int) {
	for _, a := range l.accessFiles() {
		left += a.unwritten(a.queue.Flush(flushTime))
	}
	return left + l.queue.Flush(flushTime)
}
