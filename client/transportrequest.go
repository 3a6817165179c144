package client

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

var errStalled = errors.New("no response, and the stream has stalled")

// resumeRequest returns the request that resumes the response to req. requestFor adds the offset.
func resumeRequest(req *http.Request, id string) *http.Request {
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

// requestFor builds a request for the stream's session, and signs it if the gateway has sent a key. command is an
// offset, an acknowledgement or "cancel". counter numbers the resume requests from 1, and is 0 for other requests.
func (s *stream) requestFor(ctx context.Context, command string, counter uint64) *http.Request {
	req := s.request.Clone(ctx)
	req.Header.Set(sessionHeader, s.secret+" "+command)
	if s.key != "" {
		mac := hmac.New(sha256.New, []byte(s.key))
		mac.Write(fmt.Append(nil, counter, " ", command))
		req.Header.Set(proofHeader, fmt.Sprintf("%d %.16x", counter, mac.Sum(nil)))
	}
	return req
}

// send sends the control or resume request req. It fails with errStalled if neither the response nor any stream data
// arrives within timeout. Stream data extends the wait, because on a slow network the response is queued behind it.
func (s *stream) send(req *http.Request, timeout time.Duration) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(req.Context())
	responded := make(chan struct{})
	go s.cancelIfStalled(responded, timeout, cancel)
	res, err := s.base.RoundTrip(req.WithContext(ctx))
	if close(responded); err != nil {
		cancel(err)
		return nil, context.Cause(ctx)
	}
	res.Body = cancelingBody{res.Body, cancel}
	return res, nil
}

func (s *stream) cancelIfStalled(responded <-chan struct{}, timeout time.Duration, cancel context.CancelCauseFunc) {
	for last := int64(-1); last != s.offset.Load(); {
		last = s.offset.Load()
		select {
		case <-responded:
			return
		case <-time.After(timeout):
		}
	}
	cancel(errStalled)
}

// A cancelingBody releases the context of its request when it is closed.
type cancelingBody struct {
	io.ReadCloser
	cancel context.CancelCauseFunc
}

func (b cancelingBody) Close() error {
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}
