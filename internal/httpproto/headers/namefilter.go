package headers

import "strings"

// A NameFilter rules out most field names that are not [Alike] one of a set, by their length and first character. The
// zero value is the empty set.
type NameFilter [32]uint64 // indexed by name length, capped at 31; one bit per first character

// Add adds names to the set. It ignores empty ones.
func (f *NameFilter) Add(names ...string) {
	for _, name := range names {
		if name != "" {
			f[min(len(name), len(f)-1)] |= 1 << (cgiByte[name[0]] % 64)
		}
	}
}

// AddForwarding adds the names for which [ResemblesForwarding] holds.
func (f *NameFilter) AddForwarding() {
	f.Add(Forwarded)
	longest := forwardedPrefix + strings.Repeat("-", len(f))
	for n := len(forwardedPrefix); n < len(f); n++ {
		f.Add(longest[:n])
	}
}

// MayHave reports false only if name is not in the set.
func (f *NameFilter) MayHave(name []byte) bool {
	return len(name) == 0 || f[min(len(name), len(f)-1)]&(1<<(cgiByte[name[0]]%64)) != 0
}
