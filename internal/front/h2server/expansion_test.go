package h2server

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	xhttp2 "golang.org/x/net/http2"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// A field that is left out of the head counts against its limit too.
func TestRepeatedHostGets431(t *testing.T) {
	authority := strings.Repeat("a", 4000)
	fields := []string{":method", "GET", ":scheme", "https", ":path", "/", ":authority", authority}
	r := newRig(t, text("ok"))
	r.ask(1, true, append(fields, slices.Repeat([]string{"host", strings.ToUpper(authority)}, 20_000)...)...)
	r.ask(3, true, get("/")...)
	r.say()
	r.want(1, "431", "")
	r.want(3, "200", "ok")
}

func TestRepeatedLongNameEndsTheConnection(t *testing.T) {
	r := newRig(t, text("ok"))
	fields := get("/")
	for i := range 1000 {
		fields = append(fields, strings.Repeat("a", 4000), strconv.Itoa(i))
	}
	r.ask(1, true, fields...)
	if r.say(); len(r.away) != 1 || r.away[0].ErrCode != xhttp2.ErrCodeEnhanceYourCalm || r.broken == nil {
		t.Errorf("GOAWAY: %v, reported: %v", r.away, r.broken)
	}
}

// A thousand requests of 20 bytes stand for 12 MB of heads.
func TestExpandingRequestsTakeTurnsWithOtherConnections(t *testing.T) {
	const requests, headBytes = 1000, 12_000
	r := newRig(t, text("ok"))
	for i := range uint32(requests) {
		r.ask(2*i+1, true, get("/", slices.Repeat([]string{"x-a", repeat(headBytes / 4)}, 4)...)...)
	}
	r.conn.Handler.Data(r.out.Next(r.out.Len()))
	for served := 0; served < requests; r.loop.Turn() {
		if inTurn := len(r.opened) - served; inTurn == 0 || inTurn > workPerTurn/headBytes+1 {
			t.Fatalf("%d requests in one turn", inTurn)
		}
		if served = len(r.opened); r.conn.Paused != (served < requests) {
			t.Fatalf("after %d requests, reading is paused: %v", served, r.conn.Paused)
		}
	}
	r.hear()
	r.want(2*requests-1, "200", "ok")
}

// Each call of a handler may cost a write to its backend.
func TestTinyDataFramesAreDeliveredTogether(t *testing.T) {
	const length = 5000
	for _, fields := range [][]string{get("/"), get("/", "content-length", strconv.Itoa(length))} {
		r := newRig(t, func(h *served) { text(string(h.content))(h) })
		calls := 0
		r.ask(1, false, fields...)
		r.say()
		r.opened[0].SetHandler(callCounter{r.opened[0], &calls})
		for i, b := range []byte(repeat(length)) {
			_ = r.framer.WriteData(1, i == length-1, []byte{b})
		}
		r.say()
		if r.want(1, "200", repeat(length)); calls != 2 {
			t.Errorf("%d calls of the handler, want 2", calls)
		}
	}
}

type callCounter struct {
	*served
	calls *int
}

func (c callCounter) Data(p []byte) {
	*c.calls++
	c.served.Data(p)
}

func TestOnlyTheLastInitialWindowOfAFrameApplies(t *testing.T) {
	r := newRig(t, text(repeat(100)))
	window := func(n uint32) xhttp2.Setting { return xhttp2.Setting{ID: xhttp2.SettingInitialWindowSize, Val: n} }
	_ = r.framer.WriteSettings(window(0))
	r.ask(1, true, get("/")...)
	_ = r.framer.WriteSettings(window(100), window(40))
	if r.say(); len(r.answer(1).body) != 40 {
		t.Errorf("%d bytes of the response, want 40", len(r.answer(1).body))
	}
	r.ask(3, false, get("/")...)
	_ = r.framer.WriteWindowUpdate(3, 1)
	_ = r.framer.WriteSettings(window(http2.MaxWindow), window(40))
	if r.say(); len(r.away) != 1 || r.away[0].ErrCode != xhttp2.ErrCodeFlowControl {
		t.Errorf("GOAWAY: %v, want a flow control error for the first of the two windows", r.away)
	}
}
