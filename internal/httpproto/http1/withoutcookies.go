package http1

import (
	"bytes"
	"iter"
)

// JoinedCookies yields the name=value pairs of a Cookie header, taking a comma for a separator too. Some clients and
// proxies join Cookie lines as they do those of any other header. It suits only cookies whose values have no comma.
func JoinedCookies(list []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for item := range Items(list, ';') {
			for pair := range Items(item, ',') {
				if !yield(pair) {
					return
				}
			}
		}
	}
}

// WithoutCookies returns the value of a Cookie header minus the cookies for whose names hidden reports true. It copies
// only if it removes a cookie.
//
// A hidden cookie that a comma joins to a later one loses only its value. Without the name, a server would find a
// cookie that those who split the header at semicolons have not seen, such as a second login token.
func WithoutCookies(list []byte, hidden func(name []byte) bool) []byte {
	isHidden := func(pair []byte) bool { return hidden(bytes.TrimSpace(pair[:indexFrom(pair, 0, '=')])) }
	for pair := range JoinedCookies(list) {
		if isHidden(pair) {
			return removeCookies(list, isHidden)
		}
	}
	return list
}

func removeCookies(list []byte, isHidden func(pair []byte) bool) []byte {
	kept := make([]byte, 0, len(list))
	for item := range bytes.SplitSeq(list, []byte(";")) {
		first, joined, _ := bytes.Cut(item, []byte(","))
		joined = without(joined, ',', isHidden)
		switch {
		case !isHidden(first):
			kept = append(kept, first...)
		case bytes.IndexByte(joined, '=') < 0:
			continue
		default:
			kept = append(append(kept, first[:indexFrom(first, 0, '=')]...), '=')
		}
		if len(joined) > 0 {
			kept = append(append(kept, ','), joined...)
		}
		kept = append(kept, ';')
	}
	return bytes.TrimSpace(bytes.TrimSuffix(kept, []byte(";")))
}
