package login

import (
	"context"
	"io"
	"net/http"

	"github.com/kzfast/kzfast/internal/util/runclock"
)

// A timedTransport limits each request to askTimeout, including the response body. Unlike [http.Client].Timeout, it
// does not count the time for which this process is paused.
type timedTransport struct{ http.RoundTripper }

// RoundTrip implements [http.RoundTripper].
func (t timedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx, cancel := runclock.WithTimeout(r.Context(), askTimeout)
	res, err := t.RoundTripper.RoundTrip(r.WithContext(ctx))
	if err != nil {
		cancel()
		return nil, err
	}
	res.Body = timedBody{res.Body, cancel}
	return res, nil
}

// A timedBody cancels the timeout of its request when it is closed.
type timedBody struct {
	io.ReadCloser
	cancel context.CancelFunc
}

// Close implements [io.Closer].
func (b timedBody) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}
