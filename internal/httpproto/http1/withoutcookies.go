package http1

import "bytes"

// WithoutCookies is the list of a Cookie header less the cookies that hidden names. Most have none.
func WithoutCookies(list []byte, hidden func(name []byte) bool) []byte {
	name := func(pair []byte) []byte {
		k, _, _ := bytes.Cut(pair, []byte{'='})
		return bytes.TrimSpace(k)
	}
	found := false
	for pair := range bytes.SplitSeq(list, []byte{';'}) {
		found = found || hidden(name(pair))
	}
	if !found {
		return list
	}
	var rest [][]byte
	for pair := range bytes.SplitSeq(list, []byte{';'}) {
		if !hidden(name(pair)) {
			rest = append(rest, pair)
		}
	}
	return bytes.TrimSpace(bytes.Join(rest, []byte{';'}))
}
