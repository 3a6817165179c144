//go:build linux

package webapp

import (
	"testing"
	"time"
)

func TestLinkClock(t *testing.T) {
	t.Parallel()
	at := func(millis int) time.Time { return time.UnixMilli(int64(millis)) }
	for _, c := range []struct {
		name      string
		flights   [][2]int // sent and arrived, in ms from the start
		end, want int
	}{
		{"a round trip", [][2]int{{0, 150}, {150, 300}}, 300, 300},
		{"a round trip on a busy machine", [][2]int{{400, 550}, {1400, 1550}}, 2400, 300},
		{"a timer between two flights", [][2]int{{0, 150}, {2150, 2300}}, 2300, 2300},
		{"timers at the start and the end", [][2]int{{1000, 1150}}, 2150, 2150},
		{"overlapping flights", [][2]int{{0, 500}, {100, 250}, {400, 700}}, 700, 700},
		{"flights outside of the run", [][2]int{{-300, -150}, {0, 150}, {160, 5000}}, 200, 150},
	} {
		l := &slowLink{up: new(direction), down: new(direction)}
		for _, f := range c.flights {
			l.up.flights = append(l.up.flights, flight{at(f[0]), at(f[1])})
		}
		if got := l.elapsed(at(0), at(c.end)).Milliseconds(); got != int64(c.want) {
			t.Errorf("%s: got %d ms, want %d", c.name, got, c.want)
		}
	}
}
