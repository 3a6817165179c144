package formats

import (
	"bytes"
	"encoding/binary"
	"math"
	"testing"
)

// FuzzFields requires that fields which are read and written again are the same fields.
func FuzzFields(f *testing.F) {
	f.Add(AppendNumber(AppendText(AppendNumber(nil, 1, 300), 200, "text"), 3, 7))
	f.Add([]byte{1, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		var again []byte
		var seen [][]byte
		if Each(b, func(tag uint64, v []byte) error {
			if len(v) > 0 { // zero values are left out
				again, seen = AppendText(again, tag, v), append(seen, v)
			}
			if n, err := Number(v, math.MaxUint64); err == nil && n > 0 {
				short := AppendNumber(nil, tag, n)
				if back, _ := binary.Uvarint(short[len(short)-len(binary.AppendUvarint(nil, n)):]); back != n {
					t.Errorf("%d becomes %d", n, back)
				}
			}
			return nil
		}) != nil {
			return
		}
		i := 0
		if err := Each(again, func(_ uint64, v []byte) error {
			if !bytes.Equal(v, seen[i]) {
				t.Errorf("field %d was %x and is %x", i, seen[i], v)
			}
			i++
			return nil
		}); err != nil || i != len(seen) {
			t.Errorf("%x: %d fields of %d, %v", b, i, len(seen), err)
		}
	})
}
