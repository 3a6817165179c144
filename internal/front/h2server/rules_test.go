package h2server

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"time"

	xhttp2 "golang.org/x/net/http2"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
)

// What a request says in HTTP/2 reaches its handler as HTTP/1.1 says it.
func TestRequestHead(t *testing.T) {
	for name, c := range map[string]struct {
		fields []string
		want   string
	}{
		"page":          {get("/a?b=c"), "GET /a?b=c HTTP/1.1\r\nHost: host\r\nConnection: close\r\n\r\n"},
		"cookies":       {get("/", "cookie", "a=b", "x-a", "1", "cookie", "c=d"), "GET / HTTP/1.1\r\nHost: host\r\nX-A: 1\r\nCookie: a=b; c=d\r\nConnection: close\r\n\r\n"},
		"host twice":    {get("/", "host", "HOST"), "GET / HTTP/1.1\r\nHost: host\r\nConnection: close\r\n\r\n"},
		"host alone":    {[]string{":method", "GET", ":scheme", "https", ":path", "/", "host", "h"}, "GET / HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"},
		"all resources": {[]string{":method", "OPTIONS", ":scheme", "https", ":path", "*", ":authority", "h"}, "OPTIONS * HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"},
		"empty form":    {[]string{":method", "POST", ":scheme", "https", ":path", "/", ":authority", "h"}, "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, text("ok"))
			r.ask(1, true, c.fields...)
			r.say()
			r.want(1, "200", "ok")
			if got := string(r.opened[0].raw); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// What RFC 9113 §8 forbids ends the request, and the others go on.
func TestMalformedRequests(t *testing.T) {
	for name, fields := range map[string][]string{
		"no method":              {":scheme", "https", ":path", "/", ":authority", "h"},
		"no path":                {":method", "GET", ":scheme", "https", ":authority", "h"},
		"no scheme":              {":method", "GET", ":path", "/", ":authority", "h"},
		"empty path":             get(""),
		"path without slash":     get("a"),
		"two paths":              get("/", ":path", "/b"),
		"unknown pseudo header":  get("/", ":protocol", "websocket"),
		"pseudo header behind":   {":method", "GET", ":scheme", "https", "a", "b", ":path", "/", ":authority", "h"},
		"status":                 get("/", ":status", "200"),
		"capitals":               get("/", "X-A", "b"),
		"name with a blank":      get("/", "x a", "b"),
		"name with a colon":      get("/", "x:a", "b"),
		"no name":                get("/", "", "b"),
		"connection":             get("/", "connection", "close"),
		"upgrade":                get("/", "upgrade", "websocket"),
		"transfer-encoding":      get("/", "transfer-encoding", "chunked"),
		"te":                     get("/", "te", "gzip"),
		"another host":           get("/", "host", "other"),
		"two lengths":            get("/", "content-length", "0", "content-length", "0"),
		"no content after all":   get("/", "content-length", "1"),
		"length that is none":    get("/", "content-length", "+1"),
		"line break in a value":  get("/", "a", "b\r\nc: d"),
		"null byte in a value":   get("/", "a", "b\x00"),
		"blank behind a length":  get("/", "content-length", "0 "),
		"blank behind a host":    get("/", "host", "host "),
		"blank behind the path":  get("/ "),
		"line break in the path": get("/ HTTP/1.1\r\nA: b"),
		"blank in the path":      get("/a b"),
		"request in the method":  {":method", "GET / HTTP/1.1", ":scheme", "https", ":path", "/", ":authority", "h"},
		"blank in the authority": {":method", "GET", ":scheme", "https", ":path", "/", ":authority", "h h"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, text("ok"))
			r.ask(1, true, fields...)
			r.ask(3, true, get("/")...)
			r.say()
			if a := r.answer(1); !a.reset || a.code != xhttp2.ErrCodeProtocol || len(r.opened) != 1 || r.broken == nil {
				t.Errorf("reset %v (%v), %d handlers, told of %v", a.reset, a.code, len(r.opened), r.broken)
			}
			r.want(3, "200", "ok")
		})
	}
}

// A head over its limit gets the answer of HTTP/1.1, and the connection goes on.
func TestLargeHead(t *testing.T) {
	r := newRig(t, text("ok"))
	r.ask(1, true, get("/", "a", repeat(20<<10))...)
	r.ask(3, true, get("/", "cookie", repeat(9<<10), "cookie", repeat(9<<10))...)
	r.ask(5, true, get("/")...)
	r.say()
	r.want(1, "431", "")
	r.want(3, "431", "")
	r.want(5, "200", "ok")
}

// Content that does not fit its length ends the request.
func TestContentOfAnotherLength(t *testing.T) {
	for _, content := range []string{"ab", "abcd"} {
		r := newRig(t, text("ok"))
		r.ask(1, false, get("/", "content-length", "3")...)
		_ = r.framer.WriteData(1, true, []byte(content))
		r.say()
		if a := r.answer(1); !a.reset || a.code != xhttp2.ErrCodeProtocol || r.opened[0].closed != 1 {
			t.Errorf("%q: reset %v (%v)", content, a.reset, a.code)
		}
	}
}

// A client that breaks the rules of the connection is told which, and all ends.
func TestBrokenConnections(t *testing.T) {
	window := func(stream, more uint32) []byte { return http2.AppendWord(nil, http2.WindowUpdate, stream, more) }
	frame := func(h http2.Header) []byte { return append(h.Append(nil), make([]byte, h.Length)...) }
	for name, c := range map[string]struct {
		frames []byte
		want   xhttp2.ErrCode
	}{
		"too long a frame":            {http2.Header{Length: http2.MinFrame + 1, Type: http2.Data, Stream: 1}.Append(nil), xhttp2.ErrCodeFrameSize},
		"even stream":                 {frame(http2.Header{Type: http2.Headers, Flags: http2.EndHeaders, Stream: 2}), xhttp2.ErrCodeProtocol},
		"content for nobody":          {frame(http2.Header{Type: http2.Data, Stream: 7}), xhttp2.ErrCodeProtocol},
		"continuation of nothing":     {frame(http2.Header{Type: http2.Continuation, Stream: 1}), xhttp2.ErrCodeProtocol},
		"interrupted headers":         {append(frame(http2.Header{Type: http2.Headers, Stream: 3}), frame(http2.Header{Length: 8, Type: http2.Ping})...), xhttp2.ErrCodeProtocol},
		"headers that make no sense":  {append(http2.Header{Length: 1, Type: http2.Headers, Flags: http2.EndHeaders, Stream: 3}.Append(nil), 0x80), xhttp2.ErrCodeCompression},
		"push":                        {frame(http2.Header{Type: http2.PushPromise, Stream: 1}), xhttp2.ErrCodeProtocol},
		"short ping":                  {frame(http2.Header{Length: 7, Type: http2.Ping}), xhttp2.ErrCodeFrameSize},
		"ping of a stream":            {frame(http2.Header{Length: 8, Type: http2.Ping, Stream: 1}), xhttp2.ErrCodeProtocol},
		"farewell to a stream":        {frame(http2.Header{Length: 8, Type: http2.GoAway, Stream: 1}), xhttp2.ErrCodeProtocol},
		"reset of nothing":            {frame(http2.Header{Length: 4, Type: http2.ResetStream, Stream: 9}), xhttp2.ErrCodeProtocol},
		"part of a setting":           {frame(http2.Header{Length: 5, Type: http2.Settings}), xhttp2.ErrCodeFrameSize},
		"settings of a stream":        {frame(http2.Header{Type: http2.Settings, Stream: 1}), xhttp2.ErrCodeProtocol},
		"push that is neither":        {http2.AppendSettings(nil, http2.Setting{ID: http2.EnablePush, Value: 2}), xhttp2.ErrCodeProtocol},
		"first window of 2³¹":         {http2.AppendSettings(nil, http2.Setting{ID: http2.InitialWindowSize, Value: 1 << 31}), xhttp2.ErrCodeFlowControl},
		"window above 2³¹-1":          {window(0, http2.MaxWindow), xhttp2.ErrCodeFlowControl},
		"window of nothing":           {window(0, 0), xhttp2.ErrCodeProtocol},
		"window of a stream to come":  {window(9, 1), xhttp2.ErrCodeProtocol},
		"padding beyond the payload":  {append(http2.Header{Length: 1, Type: http2.Data, Flags: http2.Padded, Stream: 1}.Append(nil), 9), xhttp2.ErrCodeProtocol},
		"headers without an end":      {slices.Concat(frame(http2.Header{Length: http2.MinFrame, Type: http2.Headers, Stream: 3}), frame(http2.Header{Length: http2.MinFrame, Type: http2.Continuation, Stream: 3}), frame(http2.Header{Length: 1, Type: http2.Continuation, Stream: 3})), xhttp2.ErrCodeEnhanceYourCalm},
		"pings without end":           {repeated(frame(http2.Header{Length: 8, Type: http2.Ping})), xhttp2.ErrCodeEnhanceYourCalm},
		"settings without end":        {repeated(frame(http2.Header{Type: http2.Settings})), xhttp2.ErrCodeEnhanceYourCalm},
		"priorities without end":      {repeated(frame(http2.Header{Length: 5, Type: http2.Priority, Stream: 1})), xhttp2.ErrCodeEnhanceYourCalm},
		"unknown frames without end":  {repeated(frame(http2.Header{Type: 99})), xhttp2.ErrCodeEnhanceYourCalm},
		"windows of a byte":           {repeated(window(0, 1)), xhttp2.ErrCodeEnhanceYourCalm},
		"empty content without end":   {repeated(frame(http2.Header{Type: http2.Data, Stream: 1})), xhttp2.ErrCodeEnhanceYourCalm},
		"empty headers without end":   {append(frame(http2.Header{Type: http2.Headers, Stream: 3}), repeated(frame(http2.Header{Type: http2.Continuation, Stream: 3}))...), xhttp2.ErrCodeEnhanceYourCalm},
		"content above the window":    {repeated(frame(http2.Header{Length: http2.MinFrame, Type: http2.Data, Stream: 1})), xhttp2.ErrCodeFlowControl},
		"a request of the other kind": {[]byte("GET / HTTP/1.1\r\n\r\n"), xhttp2.ErrCodeFrameSize},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, text("ok"))
			r.ask(1, false, get("/")...)
			if name == "content above the window" {
				r.say()
				r.opened[0].Pause()
			}
			r.out.Write(c.frames)
			r.say()
			if a := r.answer(1); name == "content above the window" && a.reset { // of the stream, at first
				if a.code != c.want {
					t.Errorf("reset by %v", a.code)
				}
				return
			}
			if len(r.away) != 1 || r.away[0].ErrCode != c.want || r.away[0].LastStreamID > 3 || !r.conn.Closed {
				t.Errorf("got %v, closed %v; want %v", r.away, r.conn.Closed, c.want)
			}
			if len(r.opened) != 1 || r.opened[0].closed != 1 || r.worker.Count() != 0 {
				t.Errorf("%d handlers, the first told %d times; %d connections", len(r.opened), r.opened[0].closed, r.worker.Count())
			}
		})
	}
}

func TestStreamIDsMustIncrease(t *testing.T) {
	for name, id := range map[string]uint32{"lower": 3, "used before": 5} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, text("ok"))
			r.ask(5, true, get("/")...)
			r.say()
			r.want(5, "200", "ok")
			r.ask(id, true, get("/")...)
			r.say()
			if len(r.away) != 1 || r.away[0].ErrCode != xhttp2.ErrCodeProtocol || !r.conn.Closed || len(r.opened) != 1 {
				t.Errorf("got %v, closed %v, %d handlers; want GOAWAY with PROTOCOL_ERROR", r.away, r.conn.Closed, len(r.opened))
			}
		})
	}
}

// A client may have sent trailers before it learned that their stream was reset.
func TestTrailersOfAResetStream(t *testing.T) {
	r := newRig(t, text("ok"))
	r.ask(1, false, get("/", "connection", "close")...)
	r.ask(1, true, "x-checksum", "1")
	r.ask(3, true, get("/")...)
	r.say()
	if !r.answer(1).reset || len(r.away) > 0 {
		t.Errorf("reset %v, GOAWAY %v; want only the reset", r.answer(1).reset, r.away)
	}
	r.want(3, "200", "ok")
}

func repeated(frame []byte) []byte { return slices.Repeat(frame, maxStrain+1) }

// Ordinary clients may take back a few, and read as much as they like.
func TestPatience(t *testing.T) {
	r := newRig(t, text(repeat(1000)))
	for i := range uint32(3 * maxStrain) {
		r.ask(2*i+1, true, get("/")...)
		_ = r.framer.WriteWindowUpdate(0, 1000)
		r.say()
	}
	if len(r.away) > 0 {
		t.Errorf("got %v", r.away)
	}
	r.want(6*maxStrain-1, "200", repeat(1000))
}

// Requests beyond the number that may be under way are refused, and can be repeated.
func TestTooManyStreams(t *testing.T) {
	r := newRig(t, func(*served) {})
	for i := range uint32(maxStreams + 2) {
		r.ask(2*i+1, true, get("/")...)
	}
	r.say()
	last := uint32(2*maxStreams + 1)
	if a, b := r.answer(last-2), r.answer(last); a.reset || b.code != xhttp2.ErrCodeRefusedStream || len(r.opened) != maxStreams {
		t.Errorf("%d requests, %v and %v", len(r.opened), a.code, b.code)
	}
	text("late")(r.opened[0])
	r.ask(last+4, true, get("/")...)
	r.say()
	if r.want(1, "200", "late"); len(r.opened) != maxStreams+1 {
		t.Error("an answer makes no room for a request")
	}
}

// The preface may be anything but another protocol.
func TestPreface(t *testing.T) {
	r := newRig(t, nil)
	r.out.Reset()
	r.out.WriteString(strings.Replace(http2.Preface, "SM", "MS", 1))
	r.say()
	if len(r.away) != 1 || r.away[0].ErrCode != xhttp2.ErrCodeProtocol || !r.conn.Closed {
		t.Errorf("got %v", r.away)
	}
}

// A client has little time to begin, more between two requests, and all that a handler leaves it.
func TestIdleConnections(t *testing.T) {
	r := newRig(t, func(*served) {})
	r.out.Reset()
	r.loop.Time = r.loop.Time.Add(prefaceTimeout + time.Second)
	r.conn.Handler.Timeout()
	if !r.conn.Closed || r.worker.Count()+r.worker.Silent() != 0 {
		t.Error("a client that says nothing stays")
	}
	r = newRig(t, func(*served) {})
	r.say()
	if r.worker.Silent() != 1 {
		t.Error("a client without a request is not silent")
	}
	wait := func(d time.Duration) {
		r.loop.Time = r.loop.Time.Add(d)
		r.conn.Handler.Timeout()
		r.loop.Settle()
		r.hear()
	}
	wait(20 * time.Second)
	r.ask(1, true, get("/")...)
	r.say()
	wait(time.Hour)
	if r.conn.Closed || r.worker.Silent() != 0 {
		t.Fatal("a client that waits for its answer does not stay")
	}
	r.opened[0].SetTimeout(time.Second) // whose handler aborts
	wait(time.Minute)
	if !r.answer(1).reset || r.opened[0].closed != 1 || r.conn.Closed {
		t.Error("the time of a request does not end")
	}
	if wait(time.Minute); !r.conn.Closed || len(r.away) != 1 || r.away[0].ErrCode != xhttp2.ErrCodeNo || r.away[0].LastStreamID != 1 {
		t.Errorf("a client without requests stays: %v", r.away)
	}
}

// A client that has shrunk our table hears that we use none.
func TestNoTable(t *testing.T) {
	r := newRig(t, text("ok"))
	_ = r.framer.WriteSettings(xhttp2.Setting{ID: xhttp2.SettingHeaderTableSize, Val: 0})
	r.ask(1, true, get("/")...)
	r.conn.Handler.Data(slices.Clone(r.out.Bytes()))
	out := r.conn.Out.Bytes()
	for len(out) > 0 {
		h := http2.ParseHeader(out)
		if h.Type == http2.Headers {
			if out[http2.HeaderLen] != http2.NoTable {
				t.Errorf("the header block begins with %#x", out[http2.HeaderLen])
			}
			return
		}
		out = out[http2.HeaderLen+h.Length:]
	}
	t.Error("no answer")
}

// Each step of a farewell says up to which request answers come.
func TestLeave(t *testing.T) {
	r := newRig(t, func(*served) {})
	r.ask(1, true, get("/")...)
	r.say()
	r.worker.Leave()
	r.worker.Leave()
	r.hear()
	r.ask(3, true, get("/")...) // before the client has heard
	r.say()
	if len(r.away) != 1 || r.away[0].LastStreamID != http2.MaxWindow || len(r.pings) != 1 || len(r.opened) != 2 {
		t.Fatalf("got %v, %d pings, %d requests", r.away, len(r.pings), len(r.opened))
	}
	_ = r.framer.WritePing(true, r.pings[0])
	r.ask(5, true, get("/")...)
	r.say()
	if len(r.away) != 2 || r.away[1].LastStreamID != 3 || r.answer(5).code != xhttp2.ErrCodeRefusedStream || r.conn.Closed {
		t.Fatalf("got %v, %v, closed %v", r.away, r.answer(5).code, r.conn.Closed)
	}
	for _, h := range r.opened {
		text("bye")(h)
	}
	r.loop.Settle()
	r.hear()
	r.want(1, "200", "bye")
	r.want(3, "200", "bye")
	if !r.conn.Closed || r.worker.Count() != 0 {
		t.Error("the connection stays behind its last answer")
	}
}

func TestLeaveAsksClientsInSlices(t *testing.T) {
	r := newRig(t, func(*served) {})
	var conns []*looptest.Conn
	for range 2 * session.PerTurn {
		c := new(looptest.Conn)
		c.Handler = r.worker.Open(c, &Options{})
		c.Out.Reset()
		conns = append(conns, c)
	}
	if left := r.worker.Leave(); left != session.PerTurn+1 {
		t.Errorf("%d connections are left for later turns, want %d", left, session.PerTurn+1)
	}
	r.loop.Settle()
	for _, c := range conns {
		if c.Out.Len() == 0 || http2.ParseHeader(c.Out.Bytes()).Type != http2.GoAway {
			t.Fatalf("got %x, want GOAWAY", c.Out.Bytes())
		}
	}
}

// A stream whose handler has paused does not keep others from sending.
func TestSlowUploadHoldsUpNobody(t *testing.T) {
	r := newRig(t, func(h *served) { text(string(binary.BigEndian.AppendUint32(nil, uint32(len(h.content)))))(h) })
	r.ask(1, false, get("/")...)
	r.ask(3, false, get("/")...)
	r.say()
	r.opened[0].Pause()
	for range http2.FirstWindow / 1000 {
		_ = r.framer.WriteData(1, false, make([]byte, 1000))
	}
	r.say()
	total := 0
	for ; total < 2*connWindow; total += 16_000 {
		if r.answer(3).window < 16_000 || r.window < 16_000 {
			t.Fatalf("after %d bytes the windows are %d and %d", total, r.answer(3).window, r.window)
		}
		_ = r.framer.WriteData(3, false, make([]byte, 16_000))
		r.answer(3).window -= 16_000
		r.window -= 16_000
		r.say()
	}
	_ = r.framer.WriteData(3, true, nil)
	r.say()
	r.want(3, "200", string(binary.BigEndian.AppendUint32(nil, uint32(total))))
	if r.answer(1).window != http2.FirstWindow {
		t.Error("the window of a handler that has paused opens")
	}
}

// A backlogged connection has a client that reads nothing.
type backlogged struct{ looptest.Conn }

func (c *backlogged) Pending() int { return c.Out.Len() }

// A client that asks and never reads is not read from either.
func TestAsksWithoutReading(t *testing.T) {
	answer := []byte("HTTP/1.1 204 No Content\r\nX-A: " + repeat(1000) + "\r\n\r\n")
	loop, conn, r := new(looptest.Loop[session.Transport]), new(backlogged), newRig(t, nil)
	r.ask(1, true, get("/")...)
	conn.Handler = NewWorker(loop).Open(conn, &Options{MaxHeadBytes: 1 << 10, IdleTimeout: time.Second, Open: func(s *Stream) session.Handler { return &page{s, answer} }})
	asked := 0
	for ; !conn.Paused && asked < 1000; asked++ {
		conn.Handler.Data(bytes.Clone(r.out.Next(r.out.Len())))
		r.ask(uint32(2*asked+3), true, get("/")...)
	}
	if asked < maxBacklog/1100 || asked > maxBacklog/1000+2 {
		t.Errorf("paused after %d requests", asked)
	}
	if conn.Drain(); conn.Paused {
		t.Error("a client that has read is not read from")
	}
}

// Answers take turns, and a handler hears when it may go on.
func TestTurns(t *testing.T) {
	r := newRig(t, func(*served) {})
	r.ask(1, true, get("/")...)
	r.ask(3, true, get("/")...)
	r.say()
	r.conn.Full = true
	size := 4 * http2.MinFrame
	for _, h := range r.opened {
		h.Write([]byte("HTTP/1.1 200 OK\r\n\r\n" + repeat(size)))
		h.Write([]byte(repeat(size)))
		if !h.Congested() || h.Pending() != 2*size {
			t.Errorf("over %v, %d bytes pending", h.Congested(), h.Pending())
		}
	}
	for i := range 4 {
		r.conn.HighWater = 1
		r.conn.Drain()
		r.hear()
		if a, b := len(r.answer(1).body), len(r.answer(3).body); a == 0 || max(a, b)-min(a, b) > http2.MinFrame {
			t.Errorf("turn %d: %d and %d bytes", i, a, b)
		}
	}
	r.conn.HighWater = 0
	r.conn.Drain()
	for _, stream := range []uint32{0, 1, 3} {
		_ = r.framer.WriteWindowUpdate(stream, 1<<20)
	}
	r.say()
	for i, h := range r.opened {
		if h.Congested() || h.Pending() > 0 || h.drained != 1 || len(r.answer(uint32(2*i+1)).body) != 2*size {
			t.Errorf("over %v, %d bytes pending, told %d times", h.Congested(), h.Pending(), h.drained)
		}
	}
}

// A client that can only log in a connection of its own is sent to HTTP/1.1, where it has one.
func TestLoginOfAConnection(t *testing.T) {
	for scheme, away := range map[string]bool{"NTLM": true, "Negotiate": true, "Basic realm=\"x\"": false} {
		r := newRig(t, func(s *served) {
			s.Write([]byte("HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: " + scheme + "\r\nContent-Length: 0\r\n\r\n"))
			s.Close()
		})
		r.ask(1, true, get("/")...)
		r.say()
		if a := r.answers[1]; a.reset != away || away && a.code != xhttp2.ErrCodeHTTP11Required {
			t.Errorf("%s: reset %v, code %v", scheme, a.reset, a.code)
		}
	}
}

// Other people's servers do not all answer to the letter, and their clients over HTTP/1.1 do not mind.
func TestOddHeads(t *testing.T) {
	for _, head := range []string{
		"999 Denied\r\nContent-Length: 1\r\n",
		"200 OK\r\nContent-Length: 1\r\nContent-Length: 1\r\n",
		"200 OK\r\nContent-Length: 1\r\nTransfer-Encoding: identity\r\n",
	} {
		r := newRig(t, func(h *served) { h.Write([]byte("HTTP/1.1 " + head + "\r\nx")); h.Close() })
		r.ask(1, true, get("/")...)
		r.say()
		r.want(1, head[:3], "x")
		if got := r.answer(1).header("content-length"); got != "1" {
			t.Errorf("%q gives the length %q", head, got)
		}
	}
}
