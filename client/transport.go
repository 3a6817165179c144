package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A Transport is an [http.RoundTripper] whose event streams survive a lost connection, if the service has
// kz:client.grace. A response body then continues at its byte offset, at any member. The request is never repeated: a
// body that cannot be continued fails with [ErrSessionLost]. Closing the body early, or canceling the request's
// context, ends the request at the backend at once. All other responses pass unchanged. The zero value works.
type Transport struct {
	// Base sends the requests; nil means [http.DefaultTransport].
	Base http.RoundTripper
	// Silence is how long a Read waits before it continues on a new connection, which does no harm to a stream that is
	// merely quiet; 0 means 15 s, negative never.
	Silence time.Duration
}

// returnTimeout bounds the first attempt to continue a stream. Later ones get up to eight times as long.
const returnTimeout = 3 * time.Second

// RoundTrip implements [http.RoundTripper].
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	base := cmp.Or(t.Base, http.DefaultTransport)
	asking := req.Clone(req.Context())
	asking.Header.Set(sessionHeader, "stream")
	asking.Header.Del("Accept-Encoding") // offsets count decoded bytes, so only Base may ask for compression
	res, err := base.RoundTrip(asking)
	if err != nil {
		return nil, err
	}
	res.Request = req
	var id, secret string
	var graceMillis int64
	if n, _ := fmt.Sscan(res.Header.Get(sessionHeader), &id, &secret, &graceMillis); n != 3 {
		return res, nil
	}
	res.Header.Del(sessionHeader)
	s := &stream{
		base: base, request: returnRequest(asking, id), secret: secret, body: res.Body,
		grace: time.Duration(graceMillis) * time.Millisecond, silence: cmp.Or(t.Silence, 15*time.Second),
	}
	s.ctx, s.stop = context.WithCancel(req.Context())
	s.keep = context.AfterFunc(s.ctx, s.cancel)
	res.Body = s
	return res, nil
}

// returnRequest returns the request that continues the response to req, without its offset.
func returnRequest(req *http.Request, id string) *http.Request {
	r := req.Clone(context.Background())
	r.Method, r.Body, r.GetBody, r.ContentLength, r.TransferEncoding, r.Trailer = http.MethodGet, nil, nil, 0, nil, nil
	for name := range r.Header {
		if strings.HasPrefix(name, "Content-") || strings.HasPrefix(name, "If-") || name == "Expect" || name == "Range" {
			delete(r.Header, name)
		}
	}
	r.URL.RawQuery = strings.TrimPrefix(r.URL.RawQuery+"&.kresume="+id, "&")
	return r
}

// A stream is a response body that continues on a new connection whenever one is lost.
type stream struct {
	base           http.RoundTripper
	request        *http.Request
	secret         string
	grace, silence time.Duration

	ctx  context.Context // ends when the application has no use for the rest
	stop context.CancelFunc
	keep func() bool // prevents cancel

	offset int64 // owned by Read, as is err
	err    error

	mu   sync.Mutex
	body io.ReadCloser // only Read replaces it
}

func (s *stream) Read(p []byte) (n int, err error) {
	for n == 0 && len(p) > 0 && s.err == nil {
		n, err = s.readBody(p)
		s.offset += int64(n)
		switch {
		case errors.Is(err, io.EOF):
			s.keep()
			s.err = io.EOF
		case err != nil && n == 0:
			s.err = s.comeBack()
		}
	}
	return n, s.err
}

func (s *stream) readBody(p []byte) (int, error) {
	if s.silence > 0 {
		body := s.body
		defer time.AfterFunc(s.silence, func() { body.Close() }).Stop()
	}
	return s.body.Read(p)
}

func (s *stream) Close() error {
	s.stop()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.body.Close()
}

// comeBack replaces the body, and tries so for the whole grace period.
func (s *stream) comeBack() error {
	s.body.Close()
	deadline := time.Now().Add(s.grace)
	for failures := 0; s.ctx.Err() == nil; failures++ {
		isFinal, err := s.tryReturn(returnTimeout << min(failures, 3))
		switch {
		case err == nil:
			return nil
		case s.ctx.Err() == nil && (isFinal || time.Now().After(deadline)):
			return fmt.Errorf("%w: %w", ErrSessionLost, err)
		}
		sleep(s.ctx, returnDelay(failures))
	}
	return context.Cause(s.ctx)
}

func (s *stream) tryReturn(timeout time.Duration) (isFinal bool, err error) {
	ctx, cancel := context.WithCancel(s.ctx)
	defer time.AfterFunc(timeout, cancel).Stop()
	offset := strconv.FormatInt(s.offset, 10)
	req := s.requestFor(ctx, offset)
	req.Close = true                  // or HTTP/2 would send every attempt on the connection that has gone silent
	res, err := s.base.RoundTrip(req) //nolint:bodyclose // it becomes s.body
	if err != nil {
		cancel()
		return false, err
	}
	body := cancelingBody{res.Body, cancel}
	if res.StatusCode != http.StatusOK || res.Header.Get(sessionHeader) != offset {
		body.Close()
		isTransient := res.StatusCode == http.StatusTooManyRequests || res.StatusCode >= http.StatusBadGateway && res.StatusCode <= http.StatusGatewayTimeout
		return !isTransient, fmt.Errorf("the return got status %s", res.Status)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.body = body
	return false, nil
}

// A cancelingBody releases the context of its request when it is closed.
type cancelingBody struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (b cancelingBody) Close() error {
	defer b.cancel()
	return b.ReadCloser.Close()
}

// cancel tells the gateway, which would otherwise let the backend go on for the grace period.
func (s *stream) cancel() {
	ctx, cancel := context.WithTimeout(context.Background(), returnTimeout)
	defer cancel()
	if res, err := s.base.RoundTrip(s.requestFor(ctx, "cancel")); err == nil {
		res.Body.Close()
	}
}

// requestFor makes a return. what is an offset, or "cancel".
func (s *stream) requestFor(ctx context.Context, what string) *http.Request {
	req := s.request.Clone(ctx)
	req.Header.Set(sessionHeader, s.secret+" "+what)
	return req
}
