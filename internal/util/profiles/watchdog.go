package profiles

import (
	"context"
	"io"
	"time"
)

// A Watchdog cancels a request for a profile if the server stops sending. A transfer that is merely slow continues.
type Watchdog struct {
	limit  time.Duration
	timer  *time.Timer
	cancel context.CancelCauseFunc
}

// Watch returns the context of a request. It ends with the cause [context.DeadlineExceeded] if the response's header,
// or one read through [Watchdog.Reader], takes longer than limit.
func Watch(parent context.Context, limit time.Duration) (context.Context, *Watchdog) {
	ctx, cancel := context.WithCancelCause(parent)
	return ctx, &Watchdog{limit, time.AfterFunc(limit, func() { cancel(context.DeadlineExceeded) }), cancel}
}

// Stop ends the context.
func (w *Watchdog) Stop() {
	w.timer.Stop()
	w.cancel(nil)
}

// Reader wraps the response body so that each read is subject to the limit. The time between reads does not count,
// since the server is not to blame for it.
func (w *Watchdog) Reader(body io.Reader) io.Reader { return watchedReader{body, w} }

type watchedReader struct {
	body io.Reader
	dog  *Watchdog
}

// Read implements [io.Reader].
func (r watchedReader) Read(p []byte) (int, error) {
	r.dog.timer.Reset(r.dog.limit)
	defer r.dog.timer.Stop()
	return r.body.Read(p)
}
