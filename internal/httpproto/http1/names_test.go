package http1

import (
	"net/http"
	"reflect"
	"testing"
)

func TestSpell(t *testing.T) {
	for canonical, name := range standard {
		if http.CanonicalHeaderKey(name) != canonical || name == canonical {
			t.Errorf("%q stands for %q, which net/http writes %q", canonical, name, http.CanonicalHeaderKey(name))
		}
	}
	h := http.Header{"Www-Authenticate": {"a", "b"}, "Etag": {`"x"`}, "Date": nil, "X-Own": {"1"}}
	Spell(h)
	if want := (http.Header{"WWW-Authenticate": {"a", "b"}, "ETag": {`"x"`}, "Date": nil, "X-Own": {"1"}}); !reflect.DeepEqual(h, want) {
		t.Errorf("got %v, want %v", h, want)
	}
}
