package access

import "bytes"

const passPrefix = "kzfast-"

// IsPass reports whether a cookie has the name of an operator's pass, of this gateway or another one on
// the same host: browsers send it to all ports, and no back end may have it.
func IsPass(name []byte) bool {
	rest, ok := bytes.CutPrefix(name, []byte(passPrefix))
	return ok && len(rest) == 8 && len(bytes.TrimLeft(rest, "0123456789abcdef")) == 0
}
