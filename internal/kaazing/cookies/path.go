package cookies

import "bytes"

// An Op is what a cookie helper path asks for.
type Op uint8

const (
	Unknown Op = iota // 404
	Get
	Set
	Delete
)

var marker = []byte("/;api/")

// OpOf reads the decoded path of a request: what follows "/;api/".
func OpOf(path []byte) Op {
	_, name, _ := bytes.Cut(path, marker)
	if i := bytes.IndexAny(name, "&?"); i >= 0 {
		name = name[:i]
	}
	switch string(name) {
	case "get-cookies":
		return Get
	case "set-cookies":
		return Set
	case "delete-cookies":
		return Delete
	}
	return Unknown
}
