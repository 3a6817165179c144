package h2client

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	x "golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
)

const (
	callHead     = "POST /a.B/C HTTP/1.1\r\nTE: trailers\r\nHost: backend\r\nTransfer-Encoding: chunked\r\n\r\n"
	lastChunk    = "0\r\n\r\n"
	responseHead = "HTTP/1.1 200 \r\nTransfer-Encoding: chunked\r\n\r\n"
)

func chunk(text string) string { return fmt.Sprintf("%x\r\n%s\r\n", len(text), text) }

// A recorder is a handler that notes what it is told.
type recorder struct {
	session.Ignore
	text   bytes.Buffer
	events []string
	onData func() // nil, or called after each piece of the response
}

func (h *recorder) note(a ...any)               { h.events = append(h.events, fmt.Sprint(a...)) }
func (h *recorder) Connected()                  { h.note("connected") }
func (h *recorder) Drained()                    { h.note("drained") }
func (h *recorder) Closed(err error)            { h.note("closed: ", err) }
func (h *recorder) StreamReset(code http2.Code) { h.note("reset: ", code) }
func (h *recorder) Refused(request []byte)      { h.note("refused: ", string(request)) }
func (h *recorder) CanRetry() bool              { return false }

func (h *recorder) Data(p []byte) {
	h.text.Write(p)
	if h.onData != nil {
		h.onData()
	}
}

// A rig is a connection whose server the test plays, with the frames and the HPACK of x/net.
type rig struct {
	*Conn
	t       testing.TB
	handler *recorder
	loop    *looptest.Loop[session.Transport]
	socket  *looptest.Conn

	server  *x.Framer // writes to wire, and reads from socket.Out
	wire    bytes.Buffer
	encoder *hpack.Encoder
	block   bytes.Buffer
}

// newSilentRig returns a connection whose server has said nothing yet.
func newSilentRig(t testing.TB) *rig {
	r := &rig{t: t, handler: new(recorder), loop: &looptest.Loop[session.Transport]{Time: time.Unix(1e9, 0)}, socket: new(looptest.Conn)}
	r.Conn, r.socket.Handler = Open(r.socket, r.handler, Options{Loop: r.loop, Scratch: new(Scratch)})
	r.dialed = r.dialed.Add(time.Hour) // no window grows, however fast the test is
	r.socket.Out.Next(len(http2.Preface))
	r.server, r.encoder = x.NewFramer(&r.wire, &r.socket.Out), hpack.NewEncoder(&r.block)
	r.server.AllowIllegalWrites, r.server.ReadMetaHeaders = true, hpack.NewDecoder(4096, nil)
	return r
}

func newRig(t testing.TB, settings ...x.Setting) *rig {
	t.Helper()
	r := newSilentRig(t)
	r.server.WriteSettings(settings...)
	r.wantEvents("connected")
	r.wantFrames("SETTINGS", "WINDOW_UPDATE 0 2147418112", "SETTINGS")
	return r
}

// newCall returns a connection that has sent the headers of a call.
func newCall(t testing.TB, settings ...x.Setting) *rig {
	t.Helper()
	r := newRig(t, settings...)
	r.write(callHead)
	r.wantFrames("HEADERS 1 :method=POST :scheme=http :path=/a.B/C :authority=backend te=trailers")
	return r
}

func (r *rig) write(text string) { r.Write([]byte(text)) }

// headers has the server write a header block of names and values in turn.
func (r *rig) headers(stream uint32, end bool, fields ...string) {
	r.block.Reset()
	for i := 0; i < len(fields); i += 2 {
		r.encoder.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1]})
	}
	first := r.block.Next(http2.MinFrame)
	r.server.WriteHeaders(x.HeadersFrameParam{StreamID: stream, BlockFragment: first, EndHeaders: r.block.Len() == 0, EndStream: end})
	for r.block.Len() > 0 {
		next := r.block.Next(http2.MinFrame)
		r.server.WriteContinuation(stream, r.block.Len() == 0, next)
	}
}

// flush gives the connection what the server has written, in one read.
func (r *rig) flush() {
	if r.wire.Len() > 0 {
		r.socket.Handler.Data(r.wire.Next(r.wire.Len()))
	}
	r.loop.Settle()
}

func (r *rig) want(what, got, want string) {
	r.t.Helper()
	if got != want {
		r.t.Fatalf("%s: got %.300q, want %.300q", what, got, want)
	}
}

func (r *rig) wantEvents(want ...string) {
	r.t.Helper()
	r.flush()
	r.want("events", strings.Join(r.handler.events, "; "), strings.Join(want, "; "))
	r.handler.events = nil
}

func (r *rig) wantText(want string) {
	r.t.Helper()
	r.flush()
	r.want("response", r.handler.text.String(), want)
	r.handler.text.Reset()
}

func (r *rig) wantFrames(want ...string) {
	r.t.Helper()
	r.flush()
	var got []string
	for {
		f, err := r.server.ReadFrame()
		if err == io.EOF {
			break
		} else if err != nil {
			r.t.Fatal(err)
		}
		got = append(got, describe(f))
	}
	r.want("frames", strings.Join(got, "; "), strings.Join(want, "; "))
}

func describe(f x.Frame) string {
	h := f.Header()
	text := h.Type.String()
	switch f := f.(type) {
	case *x.MetaHeadersFrame:
		text += fmt.Sprint(" ", h.StreamID)
		for _, field := range f.Fields {
			text += " " + field.Name + "=" + field.Value
		}
	case *x.DataFrame:
		text += fmt.Sprint(" ", h.StreamID, " ", len(f.Data()))
	case *x.WindowUpdateFrame:
		return fmt.Sprint(text, " ", h.StreamID, " ", f.Increment)
	case *x.RSTStreamFrame:
		return fmt.Sprint(text, " ", h.StreamID, " ", f.ErrCode)
	case *x.GoAwayFrame:
		return fmt.Sprint(text, " ", f.ErrCode)
	case *x.PingFrame:
		return fmt.Sprint(text, " ", f.Data[0], " ", f.IsAck())
	default:
		return text
	}
	if h.Flags.Has(x.FlagDataEndStream) {
		text += " end"
	}
	return text
}
