package login

import (
	"context"
	"io"
	"net/http"

	"github.com/kzfast/kzfast/internal/util/runclock"
)

// A timedTransport gives a server askTimeout for each request, with the body of its response. [http.Client].Timeout would
// count a pause of this process.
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

// A timedBody ends the timeout of its request when it is closed.
type timedBody struct {
	io.ReadCloser
	cancel context.CancelFunc
}

// Close implements [io.Closer].
func (b timedBody) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}
