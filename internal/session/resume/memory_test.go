package resume

import (
	"bytes"
	"runtime"
	"strings"
	"testing"
	"time"
)

func liveHeap() int {
	runtime.GC()
	runtime.GC() // empties the pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// A forgetfulVisit keeps no body.
type forgetfulVisit struct{ *visit }

func (forgetfulVisit) Write([]byte) {}

// The test measures the whole heap, so it must not run in parallel.
func TestStreamHoldsItsWindowPlus16kB(t *testing.T) {
	for name, c := range map[string]struct {
		window, event, streams int
		countsBytes            bool
	}{
		"tokens":       {256 << 10, 290, 16, false},
		"bytes":        {256 << 10, 290, 16, true},
		"large events": {256 << 10, 60_000, 16, true},
		"odd window":   {150_000, 20, 16, false},
		"largest":      {4 << 20, 2000, 8, true},
	} {
		t.Run(name, func(t *testing.T) {
			o, event := newOwner(t), []byte("data: "+strings.Repeat("x", c.event)+"\n\n")
			o.options.Window = c.window
			before := liveHeap()
			check := func(state string, most int) {
				each, charged := (liveHeap()-before)/c.streams, int(o.budget.used)/c.streams
				if t.Logf("%s: the window and %d bytes", state, each-c.window); max(each, charged) > most || charged < c.window-2*len(event)-200 {
					t.Errorf("%s: a stream holds %d bytes, and is charged %d, for a window of %d", state, each, charged, c.window)
				}
			}
			for range c.streams {
				o.beginStream(c.countsBytes, time.Time{})
			}
			for _, s := range o.streams {
				s.link = forgetfulVisit{s.link.(*visit)}
				for range 2 * c.window / len(event) {
					s.write(event)
				}
			}
			check("connected", c.window+16_000)
			for _, s := range o.streams {
				(*streamLink)(s).Disconnected()
				for isPaused := false; !isPaused; isPaused = s.isOver() {
					s.write(bytes.Repeat([]byte("data\n\n"), 11_000)[:streamBody{stream: s}.ReadSize(64<<10)])
				}
			}
			check("absent", c.window+16_000)
			o.wantNothingLeft()
		})
	}
}
