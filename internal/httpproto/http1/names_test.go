package http1

import (
	"net/http"
	"testing"
)

func TestSpelling(t *testing.T) {
	for canonical, name := range standard {
		if http.CanonicalHeaderKey(name) != canonical || name == canonical {
			t.Errorf("%q stands for %q, which net/http writes %q", canonical, name, http.CanonicalHeaderKey(name))
		}
	}
	for canonical, want := range map[string]string{"Www-Authenticate": "WWW-Authenticate", "Etag": "ETag", "X-Own": "X-Own"} {
		if got := Spelling(canonical); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
