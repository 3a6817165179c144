package broadcast

import (
	"flag"
	"math/rand/v2"
	"regexp"
	"testing"
	"time"
)

var streams = flag.Uint64("streams", 1000, "how many random streams TestNeverAGuess tries")

// A feed is what is said, and when.
type feed struct {
	say []byte
	at  []int64
}

// random makes one that repeats itself more or less: few messages, rows of equal ones, and the same again after a while.
func random(r *rand.Rand) (f feed) {
	kinds, calm, period := 1+r.IntN(6), r.Float64(), r.IntN(400)
	now := int64(0)
	for i := range 1500 {
		c := byte('a' + r.IntN(kinds))
		switch {
		case period > 50 && i >= period:
			c = f.say[i-period]
		case i > 0 && r.Float64() < calm:
			c = f.say[i-1]
		}
		now += r.Int64N(20)
		f.say, f.at = append(f.say, c), append(f.at, now)
	}
	return f
}

// A name leads to the place itself or to nothing, however the feed repeats itself and however far the other receiver is
// behind or ahead, within the skew.
func TestNeverAGuess(t *testing.T) {
	found, gaps := 0, 0
	for seed := range *streams {
		r := rand.New(rand.NewPCG(seed, 9))
		f, o := random(r), CursorOptions{Skew: 500 * time.Millisecond}
		giver, other := NewTrack(o, 0, 0), NewTrack(o, 0, 0)
		lag := r.Int64N(998) - 499
		keep := uint64(50 + r.IntN(1500)) // often the other one has forgotten
		next := 0                         // of what the other one gets
		hears := func(now int64) {
			for ; next < len(f.say) && f.at[next]+lag <= now; next++ {
				other.Add(f.say[next:next+1], f.at[next]+lag)
				if n := uint64(next); n > keep {
					other.Forget(n - keep)
				}
			}
		}
		for i := range f.say {
			giver.Add(f.say[i:i+1], f.at[i])
			if r.IntN(100) > 0 {
				continue
			}
			id, ok := giver.ID(uint64(i))
			if !ok {
				gaps++
				continue
			}
			now := f.at[i] + r.Int64N(1000)
			hears(now)
			n, v := other.Find(id, now)
			for ; v == Waiting && next < len(f.say); n, v = other.Find(id, now) {
				now += 20
				hears(now)
			}
			if v != Found {
				gaps++
				continue
			}
			if found++; n != uint64(i) {
				t.Fatalf("seed %d: message %d is taken for %d", seed, i, n)
			}
		}
	}
	if t.Logf("%d found, %d gaps", found, gaps); found < gaps {
		t.Errorf("%d found, %d gaps", found, gaps)
	}
}

// Who has heard something else is told of a gap.
func TestOtherFeeds(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 3))
		f, o := random(r), CursorOptions{Skew: 500 * time.Millisecond}
		giver, other := NewTrack(o, 0, 0), NewTrack(o, 0, 0)
		missing := 1300 + r.IntN(100) // which the other one has not heard
		for i := range f.say {
			giver.Add(f.say[i:i+1], f.at[i])
			if i != missing {
				other.Add(f.say[i:i+1], f.at[i])
			}
		}
		alike := missing > 0 && f.say[missing] == f.say[missing-1] || f.say[missing] == f.say[missing+1]
		id, ok := giver.ID(uint64(missing + 1))
		if !ok || alike {
			continue
		}
		if n, v := other.Find(id, f.at[missing+1]+2000); v == Found {
			t.Errorf("seed %d: found at %d, although %d is missing", seed, n, missing)
		}
	}
}

// Parts that differ by connection do not count, nor do messages that have nothing else.
func TestIgnored(t *testing.T) {
	o := CursorOptions{Skew: time.Second, Ignore: regexp.MustCompile(`"ts":\d+|^HEARTBEAT$`)}
	a, b := NewTrack(o, 0, 0), NewTrack(o, 0, 0)
	now, inB := int64(0), uint64(0)
	for i := range 1000 {
		now += 10
		payload := []byte{'{', byte(i), byte(i >> 8)}
		a.Add(append(payload[:3:3], `"ts":1`...), now)
		b.Add(append(payload[:3:3], `"ts":22`...), now)
		if inB++; i%7 == 0 {
			b.Add([]byte("HEARTBEAT"), now)
			inB++
		}
	}
	id, ok := a.ID(999)
	if n, v := b.Find(id, now); !ok || v != Found || n != inB-1 {
		t.Errorf("%v: %d, %v; want %d", ok, n, v, inB-1)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte("AAAAAAAAAAAAAAAAAAAAAAAAAA"))
	f.Add((&Cursor{0xabcdef1234 << 24, 1798000000000, 1 << 20, 12345, 1<<64 - 1}).Append(nil))
	f.Add([]byte("-"))
	f.Fuzz(func(t *testing.T, text []byte) {
		const now = 1798000000000
		id, ok := ParseCursor(text, now)
		if !ok {
			return
		}
		if again, ok := ParseCursor(id.Append(nil), now); !ok || again != id {
			t.Errorf("%q: %+v, and again %+v, %v", text, id, again, ok)
		}
	})
}

func BenchmarkAdd(b *testing.B) {
	t, now := NewTrack(CursorOptions{Skew: time.Second}, 0, 0), int64(0)
	message := make([]byte, 125)
	b.ReportAllocs()
	for b.Loop() {
		now++
		message[now%100]++
		t.Add(message, now/50)
		if now%1000 == 0 {
			t.Forget(uint64(now))
		}
	}
}
