package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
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
	// Silence is how long a Read waits before a new connection is tried. The old one stays in use until the gateway has
	// accepted the new one, so a quiet stream is not disrupted. 0 means 15 s, and a negative value never tries.
	Silence time.Duration
}

const (
	decodesHeader = "Kz-Decodes" // request header: the content coding that the client decodes
	ackHeader     = "Kz-Ack"     // response header: the bytes between two acknowledgements
	keyHeader     = "Kz-Key"     // response header: the key for signing later requests
	proofHeader   = "Kz-Proof"   // request header: the signature made with that key
)

const defaultSilence = 15 * time.Second

// resumeTimeout is the timeout of the first attempt to resume a stream. Later attempts get up to eight times as long.
const resumeTimeout = 3 * time.Second

// maxRead bounds a read of a stream, in bytes. The reader of net/http returns only when the buffer is full or a chunk
// ends, so a larger read would hide the progress of a slow link.
const maxRead = 16 << 10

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
		base: base, request: resumeRequest(req, id), secret: secret, key: res.Header.Get(keyHeader),
		body: res.Body, acks: newAcknowledger(res.Header),
		grace: time.Duration(graceMillis) * time.Millisecond, silence: cmp.Or(t.Silence, defaultSilence),
	}
	s.ctx, s.stop = context.WithCancel(req.Context())
	context.AfterFunc(s.ctx, s.release)
	if s.acks.step > 0 {
		go s.acknowledge()
	}
	res.Header.Del(sessionHeader)
	res.Header.Del(ackHeader)
	res.Header.Del(keyHeader)
	res.Body = s
}

// A stream is a response body that continues on a new connection whenever one is lost.
type stream struct {
	base           http.RoundTripper
	request        *http.Request
	secret, key    string // the session's secret, and the key for signing requests, which may be empty
	grace, silence time.Duration
	acks           acknowledger
	resumeAttempts atomic.Uint64 // resume attempts so far

	ctx  context.Context // ends when the body is complete, closed or canceled
	stop context.CancelFunc

	// Only Read writes the following fields.
	offset                atomic.Int64
	isReading, isComplete atomic.Bool
	overlap               int64 // bytes at the front of body that the previous connection has already delivered
	err                   error

	mu           sync.Mutex
	body         io.ReadCloser // only Read replaces it
	reconnection *reconnection // nil unless body is suspect or has failed
	suspectedAt  int64         // the offset at which body last seemed silent
}

func (s *stream) Read(p []byte) (n int, err error) {
	for n == 0 && len(p) > 0 && s.err == nil {
		n, err = s.readBody(p)
		s.offset.Add(int64(n))
		signal(s.acks.progress)
		switch {
		case errors.Is(err, io.EOF):
			s.isComplete.Store(true)
			s.stop()
			s.err = io.EOF
		case err != nil && n == 0:
			s.err = s.replaceBody()
		}
	}
	return n, s.err
}

func (s *stream) readBody(p []byte) (int, error) {
	s.isReading.Store(true)
	defer s.isReading.Store(false)
	if s.silence > 0 {
		offset := s.offset.Load()
		defer time.AfterFunc(s.silence, func() { s.suspect(offset) }).Stop()
	}
	n, err := s.body.Read(p[:min(len(p), maxRead)])
	if skip := min(int64(n), s.overlap); skip > 0 {
		s.overlap -= skip
		n = copy(p, p[skip:n])
	}
	return n, err
}

func (s *stream) Close() error {
	s.stop()
	return s.closeBody()
}

func (s *stream) closeBody() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.body.Close()
}
