package client

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

// A scriptedGateway begins a stream that a test writes, and leaves every later request to the test.
type scriptedGateway struct {
	header http.Header
	body   io.ReadCloser
	answer func(req *http.Request, command string) (*http.Response, error)
}

func (g *scriptedGateway) RoundTrip(req *http.Request) (*http.Response, error) {
	if command, ok := strings.CutPrefix(req.Header.Get(sessionHeader), "SECRET "); ok {
		return g.answer(req, command)
	}
	g.header.Set(sessionHeader, "ID SECRET 30000")
	return &http.Response{StatusCode: http.StatusOK, Header: g.header, Body: g.body}, nil
}

// read returns the stream to which write sends its bytes.
func (g *scriptedGateway) read(t *testing.T, write func(*io.PipeWriter)) (string, error) {
	body, w := io.Pipe()
	g.body = body
	go write(w)
	res, err := (&Transport{Base: g}).RoundTrip(httptest.NewRequest(http.MethodGet, "http://127.0.0.1/", nil))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(res.Body)
	res.Body.Close()
	time.Sleep(time.Hour) // the writer ends
	return string(text), err
}

func respond(status int, session, body string) (*http.Response, error) {
	return &http.Response{StatusCode: status, Header: http.Header{sessionHeader: {session}}, Body: io.NopCloser(iotest.OneByteReader(strings.NewReader(body)))}, nil
}

func TestPausedStreamKeepsItsConnectionUntilAReturnIsAccepted(t *testing.T) {
	const pause = 5 * time.Minute
	type answer = func(*http.Request, string) (*http.Response, error)
	always := func(status int, session string) answer {
		return func(*http.Request, string) (*http.Response, error) { return respond(status, session, "") }
	}
	for name, c := range map[string]struct {
		answer answer
		want   string
	}{
		"denied":              {always(410, ""), "abc"},
		"unauthorized":        {always(401, ""), "abc"},
		"answered by a cache": {always(204, ""), "abc"},
		"overloaded":          {always(503, ""), "abc"},
		"unanswered": {func(req *http.Request, _ string) (*http.Response, error) {
			<-req.Context().Done()
			return nil, req.Context().Err()
		}, "abc"},
		"lost at its owner": {always(410, "lost"), "a"},
		"accepted":          {func(_ *http.Request, offset string) (*http.Response, error) { return respond(200, offset, "BC") }, "aBC"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var requests atomic.Int64
				g := &scriptedGateway{header: http.Header{}, answer: func(req *http.Request, command string) (*http.Response, error) {
					requests.Add(1)
					return c.answer(req, command)
				}}
				got, err := g.read(t, func(w *io.PipeWriter) {
					io.WriteString(w, "a")
					time.Sleep(pause)
					io.WriteString(w, "bc")
					w.Close()
				})
				if got != c.want || errors.Is(err, ErrSessionLost) != (c.want == "a") || requests.Load() > 100 {
					t.Errorf("got %q and %v after %d requests, want %q", got, err, requests.Load(), c.want)
				}
			})
		})
	}
}

func TestBytesThatArriveDuringAReturnAreReadOnce(t *testing.T) {
	for name, first := range map[string]int{"accepted": 200, "refused before a cut": 410} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := &scriptedGateway{header: http.Header{}, answer: func(_ *http.Request, offset string) (*http.Response, error) {
					if offset != "0" {
						return respond(200, offset, "de")
					}
					time.Sleep(2 * time.Second)
					return respond(first, offset, "abcde")
				}}
				got, err := g.read(t, func(w *io.PipeWriter) {
					time.Sleep(defaultSilence + time.Second)
					io.WriteString(w, "abc")
					w.CloseWithError(io.ErrUnexpectedEOF)
				})
				if got != "abcde" || err != nil {
					t.Errorf("got %q and %v", got, err)
				}
			})
		})
	}
}

// On a slow link with deep buffers, the response to an acknowledgement waits behind the stream.
func TestAcknowledgementWaitsWhileBytesArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var acks atomic.Int64
		g := &scriptedGateway{header: http.Header{ackHeader: {"1000"}}, answer: func(req *http.Request, _ string) (*http.Response, error) {
			acks.Add(1)
			sleep(req.Context(), 5*resumeTimeout)
			if err := req.Context().Err(); err != nil {
				return nil, err
			}
			return respond(204, "", "")
		}}
		got, err := g.read(t, func(w *io.PipeWriter) {
			for range 60 {
				time.Sleep(time.Second)
				io.WriteString(w, "a")
			}
			w.Close()
		})
		if len(got) != 60 || err != nil || acks.Load() != 1 {
			t.Errorf("got %d bytes and %v after %d acknowledgements, want 1", len(got), err, acks.Load())
		}
	})
}

// The reader of net/http waits until it has filled the buffer or reached the end of a chunk, which would look like silence.
func TestStreamSeesProgressInsideALargeChunk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pieces, pieceBytes = 60, 8 << 10
		wire, w := io.Pipe()
		go func() {
			fmt.Fprintf(w, "%x\r\n", pieces*pieceBytes)
			for range pieces {
				time.Sleep(time.Second)
				w.Write(make([]byte, pieceBytes))
			}
			io.WriteString(w, "\r\n0\r\n")
		}()
		g := &scriptedGateway{header: http.Header{}, body: io.NopCloser(httputil.NewChunkedReader(wire))}
		g.answer = func(_ *http.Request, command string) (*http.Response, error) {
			t.Errorf("the client sent %q while bytes were arriving", command)
			return respond(http.StatusGone, "", "")
		}
		res, err := (&Transport{Base: g}).RoundTrip(httptest.NewRequest(http.MethodGet, "http://127.0.0.1/", nil))
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		if n, err := io.ReadFull(res.Body, make([]byte, 1<<20)); n != pieces*pieceBytes {
			t.Errorf("read %d bytes, want %d: %v", n, pieces*pieceBytes, err)
		}
	})
}
