package compression

import (
	"bytes"
	"slices"
)

// tagEnds are the suffixes that markTag adds to entity tags, by coding.
var tagEnds = [...][]byte{Gzip: []byte(`-kz-gzip"`), Zstd: []byte(`-kz-zstd"`)}

var weakStart = []byte(`W/"`)

// markTag returns the entity tag of a compressed response: "x" becomes W/"x-kz-gzip".
//
// The result is weak, and so never matches in If-Range, because the compressed bytes depend on how the body arrives.
// The suffix lets [restoreTags] undo the change, so that If-Match still works at a backend, which compares strongly. A
// tag that is already weak is valid for any coding (RFC 9110 §8.8.1), and is returned unchanged.
func markTag(tag []byte, c Coding) []byte {
	switch {
	case bytes.HasPrefix(tag, weakStart[:2]):
		return tag
	case len(tag) < 2 || tag[0] != '"' || tag[len(tag)-1] != '"': // malformed but common
		return tag
	}
	return slices.Concat(weakStart, tag[1:len(tag)-1], tagEnds[c])
}

// restoreTags undoes markTag for the coding c in a list of entity tags. It does not modify list.
func restoreTags(list []byte, c Coding) []byte {
	if c == Identity || !bytes.Contains(list, tagEnds[c]) {
		return list
	}
	restored := make([]byte, 0, len(list))
	for {
		before, after, found := bytes.Cut(list, tagEnds[c])
		if !found {
			return append(restored, list...)
		}
		if quote := bytes.LastIndexByte(before, '"'); bytes.HasSuffix(before[:quote+1], weakStart) {
			restored = append(append(append(restored, before[:quote-2]...), before[quote:]...), '"')
		} else {
			restored = append(restored, list[:len(list)-len(after)]...)
		}
		list = after
	}
}
