package http1

// A nameFilter answers most lookups of an absent header without a search. It has a bit for each header name that was
// added, which other names may share.
type nameFilter [8]uint32

// nameBit depends on the length of a name that is not empty, and on its first and last byte without their case.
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
