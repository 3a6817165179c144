package headers

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A proxy keeps the header fields for a backend as lines, each of the form "Name: value\r\n".

// AppendLine appends the line of a field that is known to be valid. For any other, use [http1.AppendField].
func AppendLine[N, V string | []byte](dst []byte, name N, value V) []byte {
	dst = append(append(dst, name...), ':', ' ')
	return append(append(dst, value...), '\r', '\n')
}

// AppendExcept appends lines to dst, except those for whose names drops reports true. dst may be lines[:0].
func AppendExcept(dst, lines []byte, drops func(name []byte) bool) []byte {
	kept := 0 // where the run of lines begins that has yet to be copied
	for at := 0; at < len(lines); {
		rest := lines[at:]
		next := at + bytes.IndexByte(rest, '\n') + 1
		if drops(rest[:bytes.IndexByte(rest, ':')]) {
			dst, kept = append(dst, lines[kept:at]...), next
		}
		at = next
	}
	return append(dst, lines[kept:]...)
}

// SplitLines returns the fields of lines, which they alias.
func SplitLines(lines []byte) (fields []http1.Field) {
	for line := range bytes.Lines(lines) {
		name, value, _ := bytes.Cut(bytes.TrimSuffix(line, []byte("\r\n")), []byte(": "))
		fields = append(fields, http1.Field{Name: name, Value: value})
	}
	return fields
}
