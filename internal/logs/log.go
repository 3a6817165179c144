// Package logs writes what a gateway has to say, and never holds up who says it.
//
//	slog ─▶ parts (levels) ─▶ console or JSON ─┬▶ queue ─▶ standard output, or a file
//	                                           └▶ tail  ─▶ operators
//	AccessLog ─▶ Record ─▶ queue, in batches ─▶ standard output, or a file
//
// Event loops log too: all locks that they take here are held for a copy only.
package logs

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/util/missing"
	"github.com/kzfast/kzfast/internal/util/secrets"
)

// FlushTime is how long an output has at the end for what is left to write.
const FlushTime = time.Second

// A Log is the log of one process. Its methods are safe for any goroutine.
type Log struct {
	levels
	logger     *slog.Logger
	queue      *queue
	missing    *missing.Resources
	tail       tail
	counts     [4]atomic.Uint64 // lines by level: debug, info, warn, error
	timestamps atomic.Bool
	unwritten  atomic.Int64 // lines of the previous process; see [Log.ReportUnwritten]
	journaled  bool         // the output goes to journald

	mu    sync.Mutex
	files []*accessFile
}

// New makes a log in format text or json. What is below level is left out until
// [Log.SetLevel] asks for it.
func New(out io.Writer, format string, level slog.Level) (*Log, error) {
	l := &Log{journaled: isJournal(out)}
	var handler func(io.Writer) slog.Handler
	switch format {
	case "text":
		handler = func(w io.Writer) slog.Handler { return &console{out: w, timestamps: &l.timestamps} }
	case "json":
		handler = func(w io.Writer) slog.Handler { return jsonHandler(w) }
	default:
		return nil, fmt.Errorf("log format %s: want text or json", format)
	}
	appendIfRegular(out)
	l.queue = newQueue(out, notice(handler))
	l.set(map[string]slog.Level{"": level})
	l.logger = slog.New(parts{log: l, next: handler(secrets.Writer(io.MultiWriter(&l.tail, l.queue)))})
	l.missing = missing.New(l.logger)
	return l, nil
}

// appendIfRegular keeps an output that a shell has opened with > from leaving a hole in its file after a truncation.
func appendIfRegular(out io.Writer) {
	if f, ok := out.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			setAppend(f)
		}
	}
}

// notice makes the line that tells of lost ones.
func notice(handler func(io.Writer) slog.Handler) func(dropped int) []byte {
	return func(dropped int) []byte {
		var b bytes.Buffer
		r := slog.NewRecord(time.Now(), slog.LevelWarn, droppedText(dropped), 0)
		_ = handler(&b).Handle(context.Background(), r)
		return b.Bytes()
	}
}

func droppedText(lines int) string { return fmt.Sprintf("%d log lines dropped", lines) }

// Logger is where to log.
func (l *Log) Logger() *slog.Logger { return l.logger }

// Missing returns the resources of the process, among which a failing access log is listed.
func (l *Log) Missing() *missing.Resources { return l.missing }

// Close writes what is logged so far, for [FlushTime] at most. Nothing is logged afterwards.
func (l *Log) Close() {
	for _, a := range l.accessFiles() {
		l.finishAccess(a)
	}
	l.queue.Close(FlushTime)
}

// Metrics is a [metrics.Source].
func (l *Log) Metrics(e metrics.Emitter) {
	for i, name := range []string{"debug", "info", "warn", "error"} {
		e.Value(metrics.LogMessages, float64(l.counts[i].Load()), name)
	}
	gone := l.queue.totalDropped.Load()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.files {
		gone += a.queue.totalDropped.Load()
	}
	e.Value(metrics.LogDropped, float64(gone))
}

// count notes a line.
func (l *Log) count(level slog.Level) {
	l.counts[min(max(int(level-slog.LevelDebug)/4, 0), 3)].Add(1)
}
