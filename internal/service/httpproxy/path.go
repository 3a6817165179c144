package httpproxy

import (
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
)

// The proxy replaces the path of the accept URI with the path of the connect URI. Either may lack its trailing slash:
//
//	accept     connect   request       at the backend
//	/api/      /v1/      /api/users    /v1/users
//	/graphql   /gql      /graphql      /gql
//	/graphql   /gql      /graphql/ws   /gql/ws
//	/graphql   /         /graphql      /
//
// The path of a gRPC call names its method, and is not changed.

// appendPath appends the path to request from the backend. subpath is the rest of the client's path after the accept
// URI a.
func (rw *rewriter) appendPath(dst []byte, a *accept, subpath []byte) []byte {
	if rw.isGRPC {
		return append(append(dst, a.root...), subpath...)
	}
	if len(a.root) < len(a.path) {
		if len(subpath) == 0 {
			return append(dst, rw.root...)
		}
		subpath = subpath[len("/"):]
	}
	return append(append(dst, rw.base...), subpath...)
}

// replacePath replaces the connect URI's path at the front of target by base, or by root if target names that path
// itself without a trailing slash. It reports false if target lies elsewhere.
func (rw *rewriter) replacePath(target, root, base string) (string, bool) {
	if rest, ok := strings.CutPrefix(target, rw.base); ok {
		return base + rest, true
	}
	if rw.root != rw.base && isAtOrBelow(target, rw.root) {
		return root + target[len(rw.root):], true
	}
	return target, false
}

func (rw *rewriter) strippedPrefix(a *accept) string {
	if rw.isGRPC {
		return ""
	}
	return headers.StrippedPrefix(a.path, rw.base)
}

// isAtOrBelow reports whether path, which may have a query, begins with the segments of prefix.
func isAtOrBelow(path, prefix string) bool {
	rest, ok := strings.CutPrefix(path, strings.TrimSuffix(prefix, "/"))
	return ok && (rest == "" || strings.IndexByte("/?#", rest[0]) >= 0)
}
