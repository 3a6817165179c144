package httpadapter

import (
	"bytes"
	"io"
	"os"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/util/runclock"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	// maxSkipBytes is the longest request body that is discarded to keep the connection, as in net/http.
	maxSkipBytes = 256 << 10
	// skipTimeout is how long a response waits for a request body that nobody reads.
	skipTimeout = 5 * time.Second
)

// A body is the body of a request. The loop adds to it, and the handler reads it.
type body struct {
	call    *call
	length  int64         // Content-Length; -1 for chunks
	framing http1.Body    // owned by the loop
	arrived chan struct{} // signals a blocked Read to check again

	mu        sync.Mutex // guards the fields below; never held while blocking
	buffer    bytes.Buffer
	complete  bool
	paused    bool // reading from the client is paused because the buffer is full
	expect100 bool // the client is waiting for 100 Continue
	deadline  time.Time
}

func newBody(c *call, r *http1.Request) *body {
	return &body{call: c, length: r.ContentLength, framing: http1.BodyOf(r), arrived: make(chan struct{}, 1), expect100: r.Expect100}
}

// add decodes p, whose framing the server has checked, and reports whether the client has to be paused.
func (b *body) add(p []byte, whole bool) (pause bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expect100 = b.expect100 && len(p) == 0
	for data := range b.framing.Decode(p) {
		b.buffer.Write(data)
	}
	b.complete = whole
	b.wake()
	pause = !b.paused && !whole && b.buffer.Len() >= bufferBytes
	b.paused = b.paused || pause
	return pause
}

func (b *body) wake() { tasks.Signal(b.arrived) }

func (b *body) setDeadline(t time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.deadline = runclock.FromReal(t)
	b.wake()
}

// Read implements [io.Reader].
func (b *body) Read(p []byte) (int, error) {
	for {
		n, deadline, err := b.take(p)
		if n > 0 || err != nil || len(p) == 0 {
			return n, err
		}
		var expired <-chan time.Time
		if !deadline.IsZero() {
			left := runclock.Until(deadline)
			if left <= 0 {
				return 0, os.ErrDeadlineExceeded
			}
			expired = time.After(left)
		}
		select {
		case <-b.arrived:
		case <-expired:
		case <-b.call.done:
			return 0, io.ErrUnexpectedEOF
		}
	}
}

// take is Read without waiting. It asks the client for more when the buffer is empty.
func (b *body) take(p []byte) (n int, deadline time.Time, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	n, _ = b.buffer.Read(p)
	switch {
	case b.buffer.Len() > 0:
	case b.complete:
		err = io.EOF
	case b.paused:
		b.paused = false
		b.call.post(loophttp.RequestContext.Resume)
	case b.expect100:
		b.expect100 = false
		b.call.post(func(rc loophttp.RequestContext) { rc.Inform(100, []byte("Continue"), nil) })
	}
	return n, b.deadline, err
}

// skip discards the rest of a short body, so that the connection can serve another request.
func (b *body) skip() {
	b.mu.Lock()
	unasked := b.expect100
	b.mu.Unlock()
	if unasked || b.length > maxSkipBytes {
		return
	}
	b.setDeadline(time.Now().Add(skipTimeout))
	_, _ = io.CopyN(io.Discard, b, maxSkipBytes+1) // without the end of the body, the server closes the connection
}

// Close implements [io.Closer]. The server closes a connection whose request body has not been read to its end.
func (b *body) Close() error { return nil }
