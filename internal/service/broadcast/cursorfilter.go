package broadcast

// A filter is a Bloom filter of window hashes, so it has false positives but no false negatives. Each entry sets four
// bits of one 64-bit word, and there is one word for every three expected entries.
type filter struct {
	words []uint64
	n     int
}

func (f *filter) reset(expected int) {
	size := 1024
	for size*3 < expected {
		size *= 2
	}
	if len(f.words) == size {
		clear(f.words)
	} else {
		f.words = make([]uint64, size)
	}
	f.n = 0
}

func (f *filter) word(w uint64) (p *uint64, bits uint64) {
	return &f.words[w>>24&uint64(len(f.words)-1)], 1<<(w&63) | 1<<(w>>6&63) | 1<<(w>>12&63) | 1<<(w>>18&63)
}

func (f *filter) has(w uint64) bool {
	p, bits := f.word(w)
	return *p&bits == bits
}

// add inserts w and reports whether it was already present.
func (f *filter) add(w uint64) bool {
	p, bits := f.word(w)
	was := *p&bits == bits
	*p |= bits
	f.n++
	return was
}
