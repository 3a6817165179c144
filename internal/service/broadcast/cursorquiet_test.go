package broadcast

import (
	"math/rand/v2"
	"testing"
	"time"
)

// Every message of a feed of bursts and long silences has an id from the first one on, even if all messages are equal.
// Another member resolves it to the same message if it has listened long enough, and to no other if it has not.
func TestQuietFeedsHaveIDs(t *testing.T) {
	const skew = 1000
	o := CursorOptions{Skew: skew * time.Millisecond}
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 5))
		lag, kinds, joins := r.Int64N(2*skew-1)-skew+1, 1+r.IntN(3), r.Int64N(20*skew)*int64(seed%2)
		issuer, resolver := NewTrack(o, 0, 0), NewTrack(o, 0, joins)
		now, missed := int64(0), uint64(0)
		var ids []Cursor
		for i := range uint64(30) {
			if i == 0 || r.IntN(3) == 0 {
				now += 2*skew + 1
			}
			now += r.Int64N(skew)
			message := []byte{byte(r.IntN(kinds))}
			issuer.Add(message, now)
			if now+lag < joins {
				missed++
			} else {
				resolver.Add(message, now+lag)
			}
			id, ok := issuer.ID(i)
			if !ok {
				t.Fatalf("seed %d: message %d has no id", seed, i)
			}
			ids = append(ids, id)
		}
		for i, id := range ids {
			n, v := resolver.Find(id, now+2*skew)
			if v == Found && n+missed != uint64(i) {
				t.Fatalf("seed %d: message %d is taken for %d", seed, i, n+missed)
			}
			if v != Found && id.Before == afterSilence && id.At-skew >= joins {
				t.Fatalf("seed %d: message %d is not found", seed, i)
			}
		}
	}
}
