package proxy

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/runclock"
)

const (
	// promptTime is how soon after its request a client's FIN counts as a half-close. A later FIN is taken to mean that
	// the client has left, since TCP does not distinguish the two.
	promptTime = 250 * time.Millisecond
	// responseIdleTimeout is how long a backend may stay silent after the client has half-closed. It also bounds each
	// write of the request body to a backend that has half-closed.
	responseIdleTimeout = 90 * time.Second
	// uploadPause is how long a request body may stall after the backend has sent its FIN. The client may be waiting
	// for the end of the response.
	uploadPause = time.Second
	// uploadPollInterval is how often a request body is checked for progress after the backend's FIN.
	uploadPollInterval = uploadPause / 4
)

// An upload wraps a client's request body, and tracks when it was last read and whether reading failed. It is safe for
// any goroutine.
type upload struct {
	io.ReadCloser
	last    atomic.Pointer[time.Time] // last is when a Read last began or returned.
	reading atomic.Bool               // A Read waits for the client.
	failed  atomic.Bool               // The body was malformed or cut short.
}

func newUpload(body io.ReadCloser) *upload {
	u := &upload{ReadCloser: body}
	u.mark(false)
	return u
}

func (u *upload) mark(reading bool) {
	now := runclock.Now()
	u.last.Store(&now)
	u.reading.Store(reading)
}

// Read implements [io.Reader].
func (u *upload) Read(p []byte) (int, error) {
	u.mark(true)
	defer u.mark(false)
	n, err := u.ReadCloser.Read(p)
	if err != nil && err != io.EOF && !errors.Is(err, http.ErrBodyReadAfterClose) {
		u.failed.Store(true)
	}
	return n, err
}

func (u *upload) idle() time.Duration { return runclock.Since(*u.last.Load()) }

// cancelIfGone calls cancel if the client's FIN comes more than promptTime after the last read of the request body.
// Such a client has probably disconnected, not half-closed.
func (u *upload) cancelIfGone(ctx context.Context, cancel func(), halfClosed <-chan struct{}) {
	select {
	case <-halfClosed:
		if u.idle() > promptTime {
			cancel()
		}
	case <-ctx.Done():
	}
}

// await blocks until done signals that the request body has been forwarded, or until the upload stalls.
func (u *upload) await(done <-chan struct{}) (hasStalled bool) {
	for {
		select {
		case <-done:
			return false
		case <-time.After(uploadPollInterval):
		}
		reading, idle := u.reading.Load(), u.idle()
		clientHasPaused := reading && idle > uploadPause
		if idle > responseIdleTimeout || clientHasPaused {
			return true
		}
	}
}

// A download wraps a backend's HTTP response, and tracks how long we have waited for its next bytes.
type download struct {
	body         io.Reader                 // body is nil until the header has arrived.
	waitingSince atomic.Pointer[time.Time] // waitingSince is when the wait for the backend began. It is nil during a write to the client.
}

func (d *download) startWaiting() {
	now := runclock.Now()
	d.waitingSince.Store(&now)
}

// Read implements [io.Reader].
func (d *download) Read(p []byte) (int, error) {
	d.startWaiting()
	defer d.waitingSince.Store(nil)
	return d.body.Read(p)
}

func (d *download) idle() time.Duration {
	if since := d.waitingSince.Load(); since != nil {
		return runclock.Since(*since)
	}
	return 0
}

// cancelIfIdle calls cancel if the backend stays silent after the client's FIN, since the client may have disconnected.
func (d *download) cancelIfIdle(ctx context.Context, cancel func(), halfClosed <-chan struct{}) {
	select {
	case <-halfClosed:
	case <-ctx.Done():
		return
	}
	began := runclock.Now()
	for left := responseIdleTimeout; left > 0; left = responseIdleTimeout - min(d.idle(), runclock.Since(began)) {
		select {
		case <-time.After(left):
		case <-ctx.Done():
			return
		}
	}
	cancel()
}

// A tcpExchange sends an HTTP request body to a TCP backend, and returns the backend's output as the response body.
// Either side may half-close while the other keeps sending.
type tcpExchange struct {
	backend    net.Conn
	halfClosed atomic.Bool // The client has half-closed its connection.
}

// run returns when the exchange is over, with an error if the response is incomplete.
func (x *tcpExchange) run(ctx context.Context, w io.Writer, body *upload, halfClosed <-chan struct{}) error {
	uploaded := make(chan struct{})
	go x.send(ctx, body, uploaded, halfClosed) // The goroutine ends with the request.
	_, err := io.Copy(w, x)
	if err == nil && body.await(uploaded) {
		if c, ok := x.backend.(interface{ CloseWithReset() }); ok { // A FIN would make the upload look complete.
			c.CloseWithReset()
		}
	}
	return err
}

// send copies the request body to the backend, and then forwards the client's half-close.
func (x *tcpExchange) send(ctx context.Context, body io.Reader, uploaded chan<- struct{}, halfClosed <-chan struct{}) {
	_, _ = io.Copy(x.backend, body)
	close(uploaded)
	select {
	case <-halfClosed:
		x.halfClosed.Store(true)
		_ = x.backend.SetReadDeadline(time.Now().Add(responseIdleTimeout))
		if c, ok := x.backend.(interface{ CloseWrite() error }); ok {
			_ = c.CloseWrite()
		}
	case <-ctx.Done():
	}
}

// Read reads from the backend. A timeout applies after the client's FIN, since the client may have disconnected.
func (x *tcpExchange) Read(p []byte) (int, error) {
	if x.halfClosed.Load() {
		_ = x.backend.SetReadDeadline(time.Now().Add(responseIdleTimeout))
	}
	return x.backend.Read(p)
}
