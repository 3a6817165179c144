package cost

import (
	"bytes"
	"iter"
	"math"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/cost/steps"
)

// A Recipe reads the bytes of a fuzz input as a series of choices. A few bytes can stand for a hundred thousand
// repetitions, which mutating the parser's own input would never reach. Once the bytes are used up, every choice is zero.
type Recipe struct {
	data  []byte
	texts [][]byte // the results of Text so far
}

// NewRecipe returns the recipe that data describes.
func NewRecipe(data []byte) *Recipe { return &Recipe{data: data} }

// Seed adds n random recipes to the seed corpus, the same on every run. A build that counts no steps gets a tenth of them,
// since CI runs them all with the overlay.
func Seed(f *testing.F, n int) {
	if !steps.Enabled {
		n = (n + 9) / 10
	}
	for data := range Seeds(n) {
		f.Add(data)
	}
}

// Seeds yields the recipes that [Seed] adds.
func Seeds(n int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		random := rand.New(rand.NewPCG(1, 2))
		for range n {
			data := make([]byte, 32<<random.IntN(4))
			for i := range data {
				data[i] = byte(random.Uint32())
			}
			if !yield(data) {
				return
			}
		}
	}
}

// More reports whether there are choices left.
func (r *Recipe) More() bool { return len(r.data) > 0 }

// Intn chooses a number from 0 to n-1.
func (r *Recipe) Intn(n int) int {
	value := 0
	for reach := 1; reach < n && r.More(); reach <<= 8 {
		value, r.data = value<<8|int(r.data[0]), r.data[1:]
	}
	return value % n
}

// Bool chooses between false and true.
func (r *Recipe) Bool() bool { return r.Intn(2) == 1 }

// Count chooses a number from 1 to most. A quarter of the choices are 1, a quarter lie in the upper half of the range,
// where inputs are expensive, and the rest are spread over all magnitudes.
func (r *Recipe) Count(most int) int {
	switch choice := r.Intn(256); {
	case choice < 64 || most <= 1:
		return 1
	case choice >= 192:
		return most - (255-choice)*most/128
	default:
		return int(math.Pow(float64(most), float64(choice-64)/128))
	}
}

// Pick chooses one of words.
func (r *Recipe) Pick(words ...string) string { return words[r.Intn(len(words))] }

// Text returns up to most bytes. They consist of words, numbers, a few arbitrary bytes, and long, nested repetitions of
// these. Some results repeat an earlier one, as it was or in upper case, since parsers compare the parts of their input.
// The caller must not change the result.
func (r *Recipe) Text(most int, words ...string) []byte {
	var text []byte
	if choice := r.Intn(8); choice >= 6 && len(r.texts) > 0 {
		if text = r.texts[len(r.texts)-1-r.Intn(min(len(r.texts), 4))]; choice == 7 {
			text = bytes.ToUpper(text)
		}
		return text[:min(len(text), most)]
	}
	text = r.sequence(2, words).appendTo(nil, most, 0)
	text = text[:min(len(text), most)]
	r.texts = append(r.texts, text)
	return text
}

// Split yields p in pieces: whole, or in pieces of one chosen size.
func (r *Recipe) Split(p []byte) iter.Seq[[]byte] {
	size := len(p)
	if r.Bool() {
		size = r.Count(len(p))
	}
	return func(yield func([]byte) bool) {
		for rest := p; len(rest) > 0; rest = rest[min(size, len(rest)):] {
			if n := min(size, len(rest)); !yield(rest[:n:n]) {
				return
			}
		}
	}
}

// A pattern describes a text. Exactly one of its fields is set, apart from share.
type pattern struct {
	literal  string
	isNumber bool      // the number of the current repetition, which makes repeated names distinct
	repeated []pattern // is repeated until it fills share/shares of the space that is left
	share    int
}

const shares = 1 << 12

type sequence []pattern

func (r *Recipe) sequence(depth int, words []string) sequence {
	s := make(sequence, 1+r.Intn(4))
	for i := range s {
		switch choice := r.Intn(16); {
		case choice >= 10 && depth > 0:
			s[i] = pattern{share: r.Count(shares), repeated: r.sequence(depth-1, words)}
		case choice == 9:
			s[i].isNumber = true
		case choice == 8 && depth == 2 || len(words) == 0:
			s[i].literal = string([]byte{byte(r.Intn(256))})
		default:
			s[i].literal = r.Pick(words...)
		}
	}
	return s
}

// appendTo appends the text of s to dst. Repetitions end before dst exceeds most bytes, and leave room for a short tail.
func (s sequence) appendTo(dst []byte, most, number int) []byte {
	for _, p := range s {
		switch {
		case p.isNumber:
			dst = strconv.AppendInt(dst, int64(number), 10)
		case p.repeated == nil:
			dst = append(dst, p.literal...)
		default:
			end := len(dst) + (most-most/64-len(dst))*p.share/shares
			for i := 0; ; i++ {
				longer := sequence(p.repeated).appendTo(dst, end, i)
				if len(longer) > end && i > 0 || len(longer) == len(dst) {
					break
				}
				dst = longer
			}
		}
	}
	return dst
}
