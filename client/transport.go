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
	"sync/atomic"
	"time"
)

// A Transport is an [http.RoundTripper] whose streamed responses survive a lost connection, if the service has
// kz:client.grace. A response body then continues at its byte offset, at any member. The request is never repeated: a
// body that cannot be continued fails with [ErrSessionLost]. Closing the body early, or canceling the request's
// context, ends the request at the backend at once. While a body is read, small GET requests acknowledge it to the
// gateway. Other responses, such as those with a Content-Length, pass unchanged. The zero value works.
type Transport struct {
	// Base sends the requests; nil means [http.DefaultTransport].
	Base http.RoundTripper
	// Silence is how long a Read waits before it continues on a new connection, which does no harm to a stream that is
	// merely quiet; 0 means 15 s, negative never.
	Silence time.Duration
}

const (
	decodesHeader = "Kz-Decodes" // of a request: the content coding that we decode
	ackHeader     = "Kz-Ack"     // of a response: the bytes between two acknowledgements
)

// returnTimeout bounds the first attempt to continue a stream. Later ones get up to eight times as long.
const returnTimeout = 3 * time.Second

// RoundTrip implements [http.RoundTripper].
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	base := cmp.Or(t.Base, http.DefaultTransport)
	asking := req.Clone(req.Context())
	asking.Header.Set(sessionHeader, "stream")
	asking.Header.Set(decodesHeader, "gzip")
	asking.Header.Del("Accept-Encoding") // offsets count decoded bytes, so only Base may ask for compression
	res, err := base.RoundTrip(asking)
	if err != nil {
		return nil, err
	}
	res.Request = req
	t.makeResumable(res, asking, base)
	decodeGzip(res)
	return res, nil
}

// makeResumable replaces the body of the response to req, if the gateway has begun a session.
func (t *Transport) makeResumable(res *http.Response, req *http.Request, base http.RoundTripper) {
	var id, secret string
	var graceMillis int64
	if n, _ := fmt.Sscan(res.Header.Get(sessionHeader), &id, &secret, &graceMillis); n != 3 {
		return
	}
	s := &stream{
		base: base, request: returnRequest(req, id), secret: secret, body: res.Body, acks: newAcknowledger(res.Header),
		grace: time.Duration(graceMillis) * time.Millisecond, silence: cmp.Or(t.Silence, 15*time.Second),
	}
	s.ctx, s.stop = context.WithCancel(req.Context())
	context.AfterFunc(s.ctx, s.release)
	if s.acks.step > 0 {
		go s.acknowledge()
	}
	res.Header.Del(sessionHeader)
	res.Header.Del(ackHeader)
	res.Body = s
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
	acks           acknowledger

	ctx  context.Context // ends with the body, or when the application has no use for the rest
	stop context.CancelFunc

	// Only Read writes these.
	offset     atomic.Int64
	isComplete atomic.Bool
	err        error

	mu   sync.Mutex
	body io.ReadCloser // only Read replaces it
}

func (s *stream) Read(p []byte) (n int, err error) {
	for n == 0 && len(p) > 0 && s.err == nil {
		n, err = s.readBody(p)
		s.offset.Add(int64(n))
		trySignal(s.acks.progress)
		switch {
		case errors.Is(err, io.EOF):
			s.isComplete.Store(true)
			s.stop()
			s.err = io.EOF
		case err != nil && n == 0:
			s.err = s.comeBack()
		}
	}
	return n, s.err
}

func (s *stream) readBody(p []byte) (int, error) {
	if s.silence > 0 {
		body, offset := s.body, s.offset.Load()
		defer time.AfterFunc(s.silence, func() { s.onSilence(body, offset) }).Stop()
	}
	return s.body.Read(p)
}

func (s *stream) Close() error {
	s.stop()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.body.Close()
}

// interrupt makes Read continue on a new connection.
func (s *stream) interrupt() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.body.Close()
}

// comeBack replaces the body, and tries so for the whole grace period.
func (s *stream) comeBack() error {
	s.body.Close()
	deadline := time.Now().Add(s.grace)
	for failures := 0; s.ctx.Err() == nil; failures++ {
		isFinal, retryAfter, err := s.tryReturn(returnTimeout << min(failures, 3))
		switch {
		case err == nil:
			s.acks.acked.Store(s.offset.Load())
			trySignal(s.acks.returned)
			return nil
		case s.ctx.Err() == nil && (isFinal || time.Now().After(deadline)):
			return fmt.Errorf("%w: %w", ErrSessionLost, err)
		}
		sleep(s.ctx, returnDelay(failures, retryAfter, time.Until(deadline)))
	}
	return context.Cause(s.ctx)
}

func (s *stream) tryReturn(timeout time.Duration) (isFinal bool, retryAfter time.Duration, err error) {
	ctx, cancel := context.WithCancel(s.ctx)
	defer time.AfterFunc(timeout, cancel).Stop()
	offset := strconv.FormatInt(s.offset.Load(), 10)
	req := s.requestFor(ctx, offset)
	req.Close = true                  // or HTTP/2 would send every attempt on the connection that has gone silent
	res, err := s.base.RoundTrip(req) //nolint:bodyclose // it becomes s.body
	if err != nil {
		cancel()
		return false, 0, err
	}
	body := cancelingBody{res.Body, cancel}
	if res.StatusCode != http.StatusOK || res.Header.Get(sessionHeader) != offset {
		body.Close()
		isTransient := res.StatusCode == http.StatusTooManyRequests || res.StatusCode >= http.StatusBadGateway && res.StatusCode <= http.StatusGatewayTimeout
		return !isTransient, retryAfterOf(res.StatusCode, res.Header, time.Now()), fmt.Errorf("the return got status %s", res.Status)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.body = body
	return false, 0, nil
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

// requestFor makes a return. what is an offset, an acknowledgement or "cancel".
func (s *stream) requestFor(ctx context.Context, what string) *http.Request {
	req := s.request.Clone(ctx)
	req.Header.Set(sessionHeader, s.secret+" "+what)
	return req
}
