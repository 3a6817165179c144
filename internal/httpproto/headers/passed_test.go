package headers

import (
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

func TestHostsInForwarded(t *testing.T) {
	passed := new(Rules).PassedHosts(Hosts{Any: true})
	for value, want := range map[string][]string{
		"":                                     nil,
		"host=":                                nil,
		"for=a.test;by=localhost;proto=https":  nil,
		"host=app.localhost;proto=https":       {"app.localhost"},
		`for=_myhost, HOST="localhost";for=_b`: {"localhost"},
		`host="a.test:8443", for=x;host = b.test`: {"a.test:8443", "b.test"},
		// Backends that search for the name find these.
		"x-host=a.test":         {"a.test"},
		`for="x;host=a.test"`:   {"a.test"},
		"host=host=a.test":      {"host", "a.test"},
		`host=",a.test"`:        {"a.test"},
		`for="host=\"a.test\""`: {"a.test", "a.test"},
		`host="a\.test"`:        {"a", "a.test"},
	} {
		var got []string
		for host := range passed.In([]http1.Field{{Name: []byte("forwarded"), Value: []byte(value)}}, false) {
			got = append(got, string(host))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", value, got, want)
		}
	}
}
