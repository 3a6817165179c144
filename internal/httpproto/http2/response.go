package http2

import (
	"bytes"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// The encoder uses only HPACK's static table (RFC 7541 appendix A) and writes everything else as literals. Header
// blocks therefore do not depend on earlier ones, and a connection needs no encoder state.

// indexedStatuses are the statuses in the static table, in its order, starting at the index status.
var indexedStatuses = [...]int{200, 204, 206, 304, 400, 404, 500}

// indexedNames holds the static table indexes of the header names that the encoder uses, grouped by name length.
var indexedNames = func() (byLength [32][]uint8) {
	for _, i := range []uint8{18, 20, 21, 22, 24, 25, 26, 27, 28, 29, 30, 31, 33, 34, 36, 44, 45, 46, 48, 52, 53, 54, setCookie, 56, 59, 60, 61} {
		length := staticTable[i-1].nameLen
		byLength[length] = append(byLength[length], i)
	}
	return byLength
}()

const (
	indexed      = 0x80
	neverIndexed = 0x10
	status       = 8  // index of ":status" in the static table
	setCookie    = 55 // index of "set-cookie"

	// NoTable is a dynamic table size update to 0. The next header block must begin with it after the peer has sent
	// SETTINGS_HEADER_TABLE_SIZE.
	NoTable = 0x20
)

// AppendResponse appends the header block of r. It omits the fields that would make the response malformed (RFC 9113
// §8.1.1): connection-specific fields, and Content-Length in a response that cannot have a body. It also omits
// Content-Length from a trailers-only gRPC response, where clients would take it for metadata.
func AppendResponse(dst []byte, r *http1.Response) []byte {
	if i := slices.Index(indexedStatuses[:], r.Status); i >= 0 {
		dst = append(dst, indexed|byte(status+i))
	} else {
		dst = append(dst, status, 3, byte('0'+r.Status/100), byte('0'+r.Status/10%10), byte('0'+r.Status%10))
	}
	listed := r.ConnectionOptions()
	omitsLength := r.ForbidsFraming() || r.ContentLength == 0 && r.Count("Grpc-Status") > 0
	for _, f := range r.Headers() {
		if !omitsLength || !http1.EqualFold(f.Name, "Content-Length") {
			dst = appendField(dst, f, listed)
		}
	}
	return dst
}

// AppendTrailers appends the header block for lines, the trailer lines of a chunked body.
func AppendTrailers(dst, lines []byte) []byte {
	for line := range bytes.Lines(lines) {
		name, value, ok := bytes.Cut(line, []byte{':'})
		if ok && http1.IsToken(name) && !http1.EqualFold(name, "Content-Length") {
			dst = appendField(dst, http1.Field{Name: name, Value: bytes.TrimSpace(value)}, nil)
		}
	}
	return dst
}

// appendField appends f, unless it is connection-specific or in listed, the options of the Connection header.
func appendField(dst []byte, f http1.Field, listed []byte) []byte {
	if len(listed) >= len(f.Name) && http1.ListHas(listed, string(f.Name)) {
		return dst
	}
	switch i := indexOf(f.Name); i {
	case 0:
		literal := http1.AppendLower(appendInteger(append(dst, 0), 0, 7, len(f.Name)), f.Name)
		if name := literal[len(literal)-len(f.Name):]; isConnectionSpecific(name) || string(name) == "te" {
			return literal[:len(dst)]
		}
		dst = literal
	case setCookie:
		dst = appendInteger(dst, neverIndexed, 4, i)
	default:
		dst = appendInteger(dst, 0, 4, i)
	}
	return append(appendInteger(dst, 0, 7, len(f.Value)), f.Value...)
}

// indexOf returns the index of a name among indexedNames, or 0.
func indexOf(name []byte) int {
	for _, i := range indexedNames[min(len(name), len(indexedNames)-1)] {
		if known := staticTable[i-1].name(); known[0]|0x20 == name[0]|0x20 && (bytes.Equal(known, name) || http1.EqualFold(known, name)) {
			return int(i)
		}
	}
	return 0
}

// appendInteger appends n as an HPACK integer with a prefix of that many bits (RFC 7541 §5.1). first holds the other
// bits of the first byte.
func appendInteger(dst []byte, first byte, bits, n int) []byte {
	most := 1<<bits - 1
	if n < most {
		return append(dst, first|byte(n))
	}
	dst = append(dst, first|byte(most))
	for n -= most; n >= 0x80; n >>= 7 {
		dst = append(dst, byte(n)|0x80)
	}
	return append(dst, byte(n))
}
