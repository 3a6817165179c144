package broadcast

import "testing"

// What a client says of its place is read as it was written, or not at all.
func FuzzClaim(f *testing.F) {
	f.Add([]byte("AAAAAAAAAAAAAAAAAAAAAAAAAA.3.deadbeef"))
	f.Add([]byte("-"))
	f.Fuzz(func(t *testing.T, text []byte) {
		const now = 1798000000000
		c, ok := parseCursor(text, now)
		if !ok {
			return
		}
		if again, ok := parseCursor([]byte(c.String()), now); !ok || again != c {
			t.Errorf("%q: %+v, and again %+v, %v", text, c, again, ok)
		}
	})
}
