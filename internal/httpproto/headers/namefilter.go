package headers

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

// AddPrefixes adds all names that begin with one of prefixes.
func (f *NameFilter) AddPrefixes(prefixes ...string) {
	for _, prefix := range prefixes {
		for n := min(len(prefix), len(f)-1); n < len(f); n++ {
			f[n] |= 1 << (cgiByte[prefix[0]] % 64)
		}
	}
}

// AddForwarding adds the names for which [ResemblesForwarding] holds.
func (f *NameFilter) AddForwarding() {
	f.Add(Forwarded)
	f.AddPrefixes(forwardedPrefix)
}

// MayHave reports false only if name is not in the set.
func (f *NameFilter) MayHave(name []byte) bool {
	return len(name) == 0 || f[min(len(name), len(f)-1)]&(1<<(cgiByte[name[0]]%64)) != 0
}
