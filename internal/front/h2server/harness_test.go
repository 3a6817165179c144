package h2server

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	xhttp2 "golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
)

// A rig is a Conn, and the client at its other end, who speaks the HTTP/2 of x/net.
type rig struct {
	t      *testing.T
	rand   *rand.Rand // cuts what the client sends into pieces; nil: it comes whole
	loop   *looptest.Loop[session.Transport]
	worker *Worker
	conn   *looptest.Conn
	broken error

	framer *xhttp2.Framer // writes to out
	out    bytes.Buffer
	fields *hpack.Encoder
	block  bytes.Buffer

	window  int // that the connection has left for the client
	answers map[uint32]*answer
	away    []xhttp2.GoAwayFrame
	pings   [][8]byte
	opened  []*served
}

// An answer is what the client has of one.
type answer struct {
	heads  [][]hpack.HeaderField // interim ones, the head, trailers
	body   []byte
	window int // that the stream has left for the client
	ended  bool
	reset  bool
	code   xhttp2.ErrCode
}

// header is the last of that name.
func (a *answer) header(name string) (value string) {
	for _, f := range slices.Concat(a.heads...) {
		if f.Name == name {
			value = f.Value
		}
	}
	return value
}

// newRig opens a connection whose requests serve answers.
func newRig(t *testing.T, serve func(*served)) *rig {
	r := &rig{t: t, loop: &looptest.Loop[session.Transport]{Time: time.Unix(1e9, 0)}, conn: new(looptest.Conn), window: http2.FirstWindow, answers: make(map[uint32]*answer)}
	r.worker = NewWorker(r.loop)
	r.framer = xhttp2.NewFramer(&r.out, nil)
	r.framer.AllowIllegalWrites = true
	r.fields = hpack.NewEncoder(&r.block)
	r.conn.Handler = r.worker.Open(r.conn, &Options{
		MaxHeadBytes: 16 << 10, IdleTimeout: 30 * time.Second, SendTimeout: time.Minute, OnError: func(_ session.Transport, err error) { r.broken = err },
		Open: func(s *Stream) session.Handler {
			h := &served{Stream: s, rig: r, serve: serve}
			r.opened = append(r.opened, h)
			return h
		},
	})
	r.out.WriteString(http2.Preface)
	r.framer.WriteSettings()
	return r
}

// say sends what the client has written.
func (r *rig) say() {
	for r.out.Len() > 0 && !r.conn.Closed {
		n := r.out.Len()
		if r.rand != nil {
			n = 1 + r.rand.IntN(min(n, 1<<r.rand.IntN(16)))
		}
		r.conn.Handler.Data(r.out.Next(n))
		if r.rand == nil || r.rand.IntN(4) == 0 {
			r.loop.Settle()
		}
	}
	r.out.Reset()
	r.loop.Settle()
	r.hear()
}

// hear reads what has come.
func (r *rig) hear() {
	in := xhttp2.NewFramer(io.Discard, bytes.NewReader(bytes.Clone(r.conn.Out.Bytes())))
	in.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	r.conn.Out.Reset()
	for {
		f, err := in.ReadFrame()
		if err == io.EOF {
			return
		}
		if err != nil {
			r.t.Fatalf("the client does not understand: %v", err)
		}
		a := r.answer(f.Header().StreamID)
		switch f := f.(type) {
		case *xhttp2.MetaHeadersFrame:
			a.heads = append(a.heads, f.Fields)
			a.end(r, f.StreamEnded())
		case *xhttp2.DataFrame:
			a.body = append(a.body, f.Data()...)
			a.end(r, f.StreamEnded())
		case *xhttp2.RSTStreamFrame:
			if !a.reset {
				a.reset, a.code = true, f.ErrCode
			}
		case *xhttp2.WindowUpdateFrame:
			if f.StreamID == 0 {
				r.window += int(f.Increment)
			} else {
				a.window += int(f.Increment)
			}
		case *xhttp2.GoAwayFrame:
			r.away = append(r.away, *f)
		case *xhttp2.PingFrame:
			if !f.IsAck() {
				r.pings = append(r.pings, f.Data)
			}
		}
	}
}

func (r *rig) answer(stream uint32) *answer {
	a := r.answers[stream]
	if a == nil {
		a = &answer{window: http2.FirstWindow}
		r.answers[stream] = a
	}
	return a
}

func (a *answer) end(r *rig, ended bool) {
	if a.ended {
		r.t.Error("something comes behind the end of an answer")
	}
	a.ended = ended
}

// ask writes the head of a request, or trailers. fields are names and values in turn.
func (r *rig) ask(stream uint32, end bool, fields ...string) {
	r.block.Reset()
	for i := 0; i < len(fields); i += 2 {
		_ = r.fields.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1]})
	}
	block, first := r.block.Bytes(), true
	for first || len(block) > 0 {
		n := min(len(block), http2.MinFrame)
		if r.rand != nil && n > 0 {
			n = 1 + r.rand.IntN(n)
		}
		if first {
			_ = r.framer.WriteHeaders(xhttp2.HeadersFrameParam{StreamID: stream, BlockFragment: block[:n], EndStream: end, EndHeaders: n == len(block)})
		} else {
			_ = r.framer.WriteContinuation(stream, n == len(block), block[:n])
		}
		block, first = block[n:], false
	}
}

func get(path string, more ...string) []string {
	return append([]string{":method", "GET", ":scheme", "https", ":path", path, ":authority", "host"}, more...)
}

// A served is a handler that reads a whole request before serve answers it.
type served struct {
	*Stream
	rig     *rig
	serve   func(*served)
	raw     []byte
	req     http1.Request
	content []byte
	ending  []byte // of chunked content
	drained int
	closed  int
	err     error
	done    bool
}

func (h *served) Data(p []byte) {
	if h.state == streamPaused || h.closed > 0 {
		panic("content for a handler that wants none")
	}
	h.raw = append(h.raw, p...)
	if random := h.rig.rand; random != nil && random.IntN(4) == 0 {
		h.Pause()
		h.rig.loop.Post(h.Resume)
	}
	n, err := h.req.Parse(h.raw, http1.Limits{MaxBytes: 16 << 10})
	if err != nil && !h.done {
		h.done = true
		fmt.Fprintf(writer{h.Stream}, "HTTP/1.1 431 Too Large\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
		h.Close()
	}
	if n == 0 || err != nil {
		return
	}
	body, at := http1.BodyOf(&h.req), n
	var pieces [][]byte // joined once at the end, since each call parses all of raw again
	h.ending = nil
	for !body.Done() && at < len(h.raw) {
		data, m, err := body.Next(h.raw[at:])
		if err != nil {
			panic(fmt.Errorf("%w: %q", err, h.raw[at:]))
		}
		pieces, at = append(pieces, data), at+m
		if h.ending = nil; len(data) == 0 {
			h.ending = h.raw[at-m : at]
		}
	}
	if body.Done() && !h.done {
		h.done = true
		if at != len(h.raw) {
			panic(fmt.Sprintf("behind the request stands %q", h.raw[at:]))
		}
		h.content = bytes.Join(pieces, nil)
		h.serve(h)
	}
}
func (h *served) EOF()             {}
func (h *served) Drained()         { h.drained++ }
func (h *served) Timeout()         { h.Abort() }
func (h *served) Closed(err error) { h.closed, h.err = h.closed+1, err }

type writer struct{ *Stream }

func (w writer) Write(p []byte) (int, error) { w.Stream.Write(p); return len(p), nil }

// text answers with a text.
func text(s string) func(*served) {
	return func(h *served) {
		fmt.Fprintf(writer{h.Stream}, "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s", len(s), s)
		h.Close()
	}
}

func (r *rig) want(stream uint32, status, body string) {
	r.t.Helper()
	if a := r.answer(stream); !a.ended || a.reset || a.header(":status") != status || string(a.body) != body {
		r.t.Errorf("stream %d: status %s, %d bytes %.60q, ended %v, reset %v (%v); want %s, %.60q", stream, a.header(":status"), len(a.body), a.body, a.ended, a.reset, a.code, status, body)
	}
}

func repeat(n int) string { return strings.Repeat("0123456789abcdef", n/16+1)[:n] }
