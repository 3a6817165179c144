package http1

import (
	"bytes"
	"errors"
	"strings"
)

// ErrDotSegment is the cause of a [StatusError] for a path with a dot segment.
var ErrDotSegment = errors.New(`"." or ".." segment in the path`)

// FixedPrefix returns the prefix of a decoded path that is unchanged however a server resolves dot segments: the part
// before the first dot segment, minus one segment for each "..". It reports false if the path may lead above the root.
//
//	/bucket/a/./b        /bucket/a
//	/bucket/a/../b       /bucket
//	/bucket/a%2Fb/../c   /bucket     a%2Fb may be one segment
//	/bucket/a/;v=1/../c  /bucket     ;v=1 may be none
func FixedPrefix(path []byte) (prefix []byte, ok bool) {
	end, parents := len(path), 0
	for i := 0; i < len(path); {
		c, n := ReadAgain(path[i:])
		if c == '/' || c == '\\' {
			if dots := countDots(path[i+n:]); dots > 0 {
				end, parents = min(end, i), parents+dots-1
			}
		}
		i += n
	}
	for prefix = path[:end]; parents > 0; prefix = prefix[:end] {
		if end = bytes.LastIndexByte(prefix, '/'); end < 0 {
			return nil, false
		}
		if isNeverEmpty(prefix[end+1:]) {
			parents--
		}
	}
	return prefix, true
}

// isNeverEmpty reports whether a segment begins, after any dots, with a character that no server drops.
func isNeverEmpty(segment []byte) bool {
	if segment = bytes.TrimLeft(segment, "."); len(segment) == 0 {
		return false
	}
	c, _ := ReadAgain(segment)
	return c > ' ' && strings.IndexByte(`./\;?#`, c) < 0
}
