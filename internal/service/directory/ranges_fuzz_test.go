package directory

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// FuzzRange requires that what is sent of a file lies in it, and is what net/http sends where both send a part.
func FuzzRange(f *testing.F) {
	for _, s := range []string{"bytes=0-0", "bytes=-5", "bytes=3-", "bytes = 9-2", "bytes=0-1,3-4", "bytes=99999999999999999999-", "bytes=--1"} {
		f.Add(s, uint8(10))
	}
	f.Fuzz(func(t *testing.T, value string, n uint8) {
		size := int64(n)
		part, status := rangeOf(conditions{{Name: []byte("Range"), Value: []byte(value)}}, size, nil, time.Time{})
		if part.start < 0 || part.length < 0 || part.start+part.length > size || status == http.StatusPartialContent && part.length == 0 {
			t.Fatalf("%q of %d bytes: %+v, %d", value, size, part, status)
		}
		if !http1.IsValue(value) || status != http.StatusPartialContent {
			return
		}
		std := httptest.NewRecorder()
		http.ServeContent(std, &http.Request{Method: http.MethodGet, Header: http.Header{"Range": {value}}}, "", time.Time{}, bytes.NewReader(make([]byte, size)))
		if got := std.Header().Get("Content-Range"); std.Code == status && got != part.contentRange(size) {
			t.Errorf("%q of %d bytes: %s, net/http %s", value, size, part.contentRange(size), got)
		}
	})
}
