package formats

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Fields are concatenated, each encoded as
//
//	tag (uvarint)  length (uvarint)  length bytes
//
// with numbers as uvarints. Fields with a zero value are omitted.

var errTruncated = errors.New("truncated field")

// AppendText appends a field that holds a string or bytes.
func AppendText[T string | []byte](dst []byte, tag uint64, v T) []byte {
	if len(v) == 0 {
		return dst
	}
	dst = binary.AppendUvarint(dst, tag)
	dst = binary.AppendUvarint(dst, uint64(len(v)))
	return append(dst, v...)
}

// AppendNumber appends a field that holds a number.
func AppendNumber(dst []byte, tag, n uint64) []byte {
	if n == 0 {
		return dst
	}
	var b [binary.MaxVarintLen64]byte
	return AppendText(dst, tag, b[:binary.PutUvarint(b[:], n)])
}

// Each calls fn for each field in b, and stops at the first error. v aliases b.
func Each(b []byte, fn func(tag uint64, v []byte) error) error {
	for len(b) > 0 {
		tag, n := binary.Uvarint(b)
		if n <= 0 {
			return errTruncated
		}
		b = b[n:]
		size, n := binary.Uvarint(b)
		if n <= 0 || size > uint64(len(b)-n) {
			return errTruncated
		}
		v := b[n : n+int(size)]
		b = b[n+int(size):]
		if err := fn(tag, v); err != nil {
			return err
		}
	}
	return nil
}

// Number parses a field's value as a number of at most limit.
func Number(v []byte, limit uint64) (uint64, error) {
	n, size := binary.Uvarint(v)
	if size <= 0 || size != len(v) {
		return 0, fmt.Errorf("malformed number of %d bytes", len(v))
	}
	if n > limit {
		return 0, fmt.Errorf("number %d, limit %d", n, limit)
	}
	return n, nil
}
