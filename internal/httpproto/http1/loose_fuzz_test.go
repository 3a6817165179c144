package http1

import (
	"bytes"
	"testing"
)

// FuzzLoose requires that ParseLoose reads each answer that Parse accepts in the same way, and gives
// no value that could end a line when it is passed on.
func FuzzLoose(f *testing.F) {
	f.Add([]byte(head("HTTP/1.1 200 OK", "Content-Length: 5", "Content-Length: 5")))
	f.Add([]byte("HTTP/1.0 999\nA: b\r\x01\n c\n\n"))
	f.Add([]byte(head("HTTP/1.1 200 OK", "Transfer-Encoding: chunked", "Content-Length: 5")))
	f.Fuzz(func(t *testing.T, in []byte) {
		var loose, strict Response
		n, err := loose.ParseLoose(bytes.Clone(in))
		for _, h := range loose.Headers() {
			if err == nil && (!IsToken(h.Name) || !IsValue(h.Value)) {
				t.Errorf("%q: %q", h.Name, h.Value)
			}
		}
		m, bad := strict.Parse(bytes.Clone(in), Limits{})
		if bad != nil || m == 0 {
			return
		}
		if err != nil || n != m || loose.Status != strict.Status || loose.Chunked != strict.Chunked || loose.ContentLength != strict.ContentLength {
			t.Fatalf("%q: %d bytes, %+v, %v; Parse has %d, %+v", in, n, loose, err, m, strict)
		}
		for i, h := range strict.Headers() {
			if l := loose.Headers()[i]; !bytes.Equal(l.Name, h.Name) || !bytes.Equal(l.Value, h.Value) {
				t.Errorf("%q: %q, Parse has %q", h.Name, l.Value, h.Value)
			}
		}
	})
}

// FuzzExtensions requires that a list of extensions, written again from its parts, has the same parts.
func FuzzExtensions(f *testing.F) {
	f.Add([]byte(`a; b="c"; d , , e;f=g`))
	f.Add([]byte(`permessage-deflate; client_max_window_bits, x;y="`))
	parts := func(list []byte) (again []byte, n int, err error) {
		var h fields
		h.add([]byte("E"), list)
		err = h.EachExtension("E", func(name, params []byte) bool {
			n++
			again = append(append(again, name...), ';')
			for len(params) > 0 {
				var p, v []byte
				if p, v, params = NextParam(params); v != nil {
					p = append(append(bytes.Clone(p), '='), v...)
				}
				again = append(append(again, p...), ';')
			}
			again[len(again)-1] = ','
			return true
		})
		return again, n, err
	}
	f.Fuzz(func(t *testing.T, list []byte) {
		again, n, err := parts(list)
		if err != nil {
			return
		}
		if back, m, err := parts(again); err != nil || m != n || !bytes.Equal(back, again) {
			t.Errorf("%q is %q, and that %q, %v", list, again, back, err)
		}
	})
}
