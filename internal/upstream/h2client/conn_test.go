package h2client

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	x "golang.org/x/net/http2"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestUnaryCall(t *testing.T) {
	r := newRig(t, x.Setting{ID: x.SettingHeaderTableSize})
	r.write("PUT /a?b HTTP/1.1\r\nX-A: 1\r\nHost: h\r\nConnection: close\r\nContent-Length: 3\r\nX-A: 2\r\n\r\nabc")
	r.wantFrames("HEADERS 1 :method=PUT :scheme=http :path=/a?b :authority=h x-a=1 content-length=3 x-a=2", "DATA 1 3 end")
	r.headers(1, false, ":status", "103", "link", "</a>")
	r.headers(1, false, ":status", "200", "content-length", "17")
	r.server.WriteData(1, false, []byte("one"))
	r.server.WriteDataPadded(1, false, []byte(", and one more"), make([]byte, 5))
	r.headers(1, true, "grpc-status", "5", "grpc-message", "ends in a blank ")
	r.wantText("HTTP/1.1 103 \r\nLink: </a>\r\n\r\n" + responseHead + "000011\r\none, and one more\r\n0\r\nGrpc-Status: 5\r\nGrpc-Message: ends in a blank \r\n\r\n")
	if !r.EndCall() {
		t.Error("the connection is not reusable")
	}
	r.wantFrames()
}

func TestResponseInPiecesOfAnySize(t *testing.T) {
	long := strings.Repeat("~", 20000)
	for _, size := range []int{1, 2, 8, 9, 10, 11, 1000, http2.MinFrame, 1 << 20} {
		r := newCall(t)
		r.Pause() // so that all DATA joins one chunk
		r.headers(1, false, ":status", "200")
		r.server.WriteRawFrame(0xee, 0, 0, nil)
		r.server.WriteData(1, false, []byte("abc"))
		r.headers(1, true, "x-long", long)
		for piece := range slices.Chunk(r.wire.Next(r.wire.Len()), size) {
			r.socket.Handler.Data(piece)
		}
		r.wantText(responseHead + "000003\r\nabc\r\n0\r\nX-Long: " + long + "\r\n\r\n")
	}
}

func TestRequestWaitsForBothWindows(t *testing.T) {
	r := newCall(t, x.Setting{ID: x.SettingInitialWindowSize, Val: 10})
	r.write(chunk(strings.Repeat("x", 70000)) + lastChunk)
	r.wantFrames("DATA 1 10")
	r.server.WriteSettings(x.Setting{ID: x.SettingInitialWindowSize})
	r.server.WriteWindowUpdate(1, 15)
	r.wantFrames("SETTINGS", "DATA 1 5")
	r.server.WriteWindowUpdate(1, 1<<20)
	r.wantFrames("DATA 1 16375", "DATA 1 16375", "DATA 1 16375", "DATA 1 16375", "DATA 1 20")
	if r.wantEvents(); !r.Congested() || r.Pending() != 70000-65535 {
		t.Errorf("over: %v, with %d bytes", r.Congested(), r.Pending())
	}
	r.server.WriteWindowUpdate(0, 1<<20)
	r.wantFrames("DATA 1 4465 end")
	r.wantEvents("drained")
}

func TestPausedResponseKeepsItsWindowShut(t *testing.T) {
	r := newCall(t)
	fill := func() {
		r.Pause()
		for range streamWindow / http2.MinFrame {
			r.server.WriteData(1, false, make([]byte, http2.MinFrame))
		}
	}
	r.headers(1, false, ":status", "200")
	fill()
	r.server.WritePing(false, [8]byte{7})
	r.wantText("")
	r.loop.Advance(session.Tick)
	r.wantFrames("PING 7 true")
	r.Resume()
	r.wantText(responseHead + "040000\r\n" + string(make([]byte, streamWindow)) + "\r\n")
	r.wantFrames("WINDOW_UPDATE 1 262144")
	fill()
	r.server.WriteData(1, false, []byte{1})
	r.wantFrames("GOAWAY FLOW_CONTROL_ERROR")
}

func TestConnectionWindowIsReturned(t *testing.T) {
	r := newCall(t)
	r.EndCall()
	r.recvUsed = http2.MaxWindow / 2
	r.server.WriteData(1, false, []byte{1})
	r.wantFrames("RST_STREAM 1 CANCEL", "WINDOW_UPDATE 0 1073741824")
}

func TestPingsAreAcknowledged(t *testing.T) {
	r := newCall(t)
	r.server.WritePing(false, [8]byte{1})
	r.wantFrames()
	r.write(chunk("abc"))
	r.wantFrames("PING 1 true", "DATA 1 3")
	r.server.WritePing(false, [8]byte{2})
	r.server.WritePing(false, [8]byte{3})
	r.wantFrames("PING 2 true")
	r.loop.Advance(session.Tick)
	r.wantFrames("PING 3 true")
	r.EndCall()
	r.server.WritePing(false, [8]byte{4})
	r.wantFrames("RST_STREAM 1 CANCEL", "PING 4 true")
}

func TestFramesOfACancelledCallAreDiscarded(t *testing.T) {
	r := newCall(t)
	if !r.EndCall() {
		t.Fatal("the connection is not reusable")
	}
	r.write(callHead)
	r.headers(1, false, ":status", "200", "x-shared", "by the table")
	r.server.WriteData(1, false, []byte("late"))
	r.server.WriteRSTStream(1, x.ErrCodeStreamClosed)
	r.headers(3, true, ":status", "200", "x-shared", "by the table")
	r.wantText("HTTP/1.1 200 \r\nX-Shared: by the table\r\nContent-Length: 0\r\n\r\n")
	r.wantEvents()
}

func TestHowAServerEndsACall(t *testing.T) {
	respond := func(r *rig) { r.headers(1, false, ":status", "200") }
	refuse := func(r *rig) { r.server.WriteRSTStream(1, x.ErrCodeRefusedStream) }
	for name, tt := range map[string]struct {
		server func(*rig)
		want   string
	}{
		"reset":               {func(r *rig) { r.server.WriteRSTStream(1, x.ErrCodeCancel) }, "reset: 8"},
		"refused":             {refuse, "refused: " + callHead + chunk("abc")},
		"refused, too long":   {func(r *rig) { r.write(chunk(strings.Repeat("x", maxReplay))); refuse(r) }, "refused: "},
		"refused, too late":   {func(r *rig) { respond(r); refuse(r) }, "reset: 2"},
		"GOAWAY before it":    {func(r *rig) { r.server.WriteGoAway(0, 0, nil) }, "refused: " + callHead + chunk("abc")},
		"GOAWAY after it":     {func(r *rig) { r.server.WriteGoAway(1, 0, nil) }, ""},
		"reset after the end": {func(r *rig) { r.headers(1, true, ":status", "200"); r.server.WriteRSTStream(1, 0) }, ""},
		"EOF":                 {func(r *rig) { r.socket.Lose() }, "closed: EOF"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newCall(t)
			r.write(chunk("abc"))
			tt.server(r)
			r.wantEvents(tt.want)
			if got, want := r.EndCall(), strings.HasPrefix(name, "reset") || name == "refused, too late"; got != want {
				t.Errorf("reusable: %v, want %v", got, want)
			}
		})
	}
}

func TestGoAwayClosesAnIdleConnection(t *testing.T) {
	r := newRig(t)
	r.server.WriteGoAway(maxStreamID, 0, nil)
	r.wantEvents("closed: " + ErrGoAway.Error())
	r.wantFrames("GOAWAY NO_ERROR")
}

func TestLastStreamIDEndsTheConnection(t *testing.T) {
	r := newRig(t)
	r.nextID = maxStreamID - 2
	for _, want := range []bool{true, false} {
		id := r.nextID
		r.write("GET / HTTP/1.1\r\n\r\n")
		r.wantFrames(fmt.Sprint("HEADERS ", id, " :method=GET :scheme=http :path=/ end"))
		r.headers(id, true, ":status", "204")
		if r.wantText("HTTP/1.1 204 \r\n\r\n"); r.EndCall() != want {
			t.Errorf("reusable after stream %d: want %v", id, want)
		}
	}
}

func TestServerWithoutSettingsIsNotConnected(t *testing.T) {
	r := newSilentRig(t)
	r.wire.WriteString("HTTP/1.1 400 Bad Request\r\n")
	r.wantEvents("closed: " + ErrNotHTTP2.Error())
	r = newSilentRig(t)
	r.socket.Handler.Timeout()
	r.wantEvents("closed: i/o timeout")
}

func TestProtocolErrorsEndTheConnection(t *testing.T) {
	head := func(fields ...string) func(*rig) { return func(r *rig) { r.headers(1, false, fields...) } }
	raw := func(t x.FrameType, stream uint32, payload string) func(*rig) {
		return func(r *rig) { r.server.WriteRawFrame(t, 0, stream, []byte(payload)) }
	}
	ok, early := head(":status", "200"), head(":status", "103")
	for want, steps := range map[string][]func(*rig){
		"without a valid :status":       {head("a", "b")},
		`pseudo header ":status"`:       {head("a", "b", ":status", "200")},
		`pseudo header ":path"`:         {head(":status", "200", ":path", "200")},
		`invalid response header "A"`:   {head(":status", "200", "a", "b\r\nC: d")},
		`invalid response header "a b"`: {head(":status", "200", "a b", "c")},
		"more than 256 KiB":             {head(":status", "200", "a", strings.Repeat("b", maxHead))},
		"a second response head":        {ok, ok},
		"without a final one":           slices.Repeat([]func(*rig){early}, maxInterim+1),
		"DATA before":                   {raw(x.FrameData, 1, "a")},
		"never open":                    {raw(x.FrameData, 3, "a")},
		"wrong stream":                  {raw(x.FramePing, 1, "12345678")},
		"wrong length":                  {raw(x.FrameData, 1, strings.Repeat("a", http2.MinFrame+1))},
		"interrupted":                   {raw(x.FrameHeaders, 1, ""), raw(x.FramePing, 0, "12345678")},
		"a push":                        {raw(x.FramePushPromise, 1, "1234")},
		"a window out of":               {raw(x.FrameWindowUpdate, 1, "\x00\x00\x00\x01"), raw(x.FrameSettings, 0, "\x00\x04\x7f\xff\xff\xff\x00\x04\x00\x00\x00\x00")},
		"out of its range":              {raw(x.FrameWindowUpdate, 1, "\x7f\xff\xff\xff")},
	} {
		r := newCall(t)
		for _, step := range steps {
			step(r)
		}
		if r.flush(); len(r.handler.events) != 1 || !strings.Contains(r.handler.events[0], want) || !r.socket.Closed {
			t.Errorf("got %q, want a closed connection and %q", r.handler.events, want)
		}
	}
}

func TestStreamedMessagesAllocateNothing(t *testing.T) {
	r := newCall(t)
	r.headers(1, false, ":status", "200")
	r.flush()
	r.server.WriteData(1, false, make([]byte, 100))
	r.server.WriteWindowUpdate(0, 100)
	r.server.WriteWindowUpdate(1, 100)
	r.server.WritePing(false, [8]byte{})
	request, response := []byte(chunk(strings.Repeat("x", 100))), bytes.Clone(r.wire.Bytes())
	if n := testkit.AllocsPerRun(100, func() {
		r.Write(request)
		r.socket.Handler.Data(response)
		r.socket.Out.Reset()
		r.handler.text.Reset()
	}); n > 0 {
		t.Errorf("%v allocations for a message in each direction", n)
	}
}
