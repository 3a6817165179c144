package http2

import (
	"slices"
	"testing"

	"golang.org/x/net/http2/hpack"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

func namesIn(t *testing.T, block []byte) (names []string) {
	t.Helper()
	fields, err := hpack.NewDecoder(0, nil).DecodeFull(block)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range fields {
		names = append(names, f.Name)
	}
	return names
}

func TestResponseHasNoFieldThatMakesItMalformed(t *testing.T) {
	for status, want := range map[string][]string{
		"103": {":status"}, "204": {":status"}, "200": {":status", "content-length"}, "304": {":status", "content-length"},
	} {
		var r http1.Response
		if _, err := r.ParseLoose([]byte("HTTP/1.1 " + status + " x\r\nContent-Length: 4\r\nTE: gzip\r\nKeep-Alive: timeout=5\r\n\r\n")); err != nil {
			t.Fatal(err)
		}
		if got := namesIn(t, AppendResponse(nil, &r)); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", status, got, want)
		}
	}
	if got := namesIn(t, AppendTrailers(nil, []byte("Content-Length: 4\r\nno token: 1\r\nSum: 1\r\n"))); !slices.Equal(got, []string{"sum"}) {
		t.Errorf("trailers: got %q, want sum alone", got)
	}
}
