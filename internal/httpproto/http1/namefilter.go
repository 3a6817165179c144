package http1

// A nameFilter is a small Bloom filter of header names. It answers most lookups of an absent header without a search.
type nameFilter [8]uint32

// nameBit returns the filter position of a non-empty name, from its length and its first and last byte, ignoring case.
func nameBit(length int, first, last byte) (word uint, bit uint32) {
	return uint(length) % 8, 1 << ((first + last) % 32)
}

func (f *nameFilter) add(name []byte) {
	if n := len(name); n > 0 {
		word, bit := nameBit(n, name[0], name[n-1])
		f[word] |= bit
	}
}

// lacks reports whether name has certainly not been added.
func (f *nameFilter) lacks(name string) bool {
	if name == "" {
		return false
	}
	word, bit := nameBit(len(name), name[0], name[len(name)-1])
	return f[word]&bit == 0
}
