package wse

import (
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// FuzzCreated requires that whatever a back end answers, its requests go to paths.
func FuzzCreated(f *testing.F) {
	f.Add("http://h:1/;e/ub/x\nhttps://h:1/;e/db/x?y\n")
	f.Add("http://h\r\n/\n")
	f.Fuzz(func(t *testing.T, body string) {
		up, down, err := ParseCreated(body)
		if err != nil {
			return
		}
		for _, to := range []string{up, down, WithToken(up, ".ki=p")} {
			if to[0] != '/' || !http1.IsTarget(to) {
				t.Errorf("%q leads to %q", body, to)
			}
		}
		if u, d, err := ParseCreated("http://h" + up + "\nhttp://h" + down); u != up || d != down || err != nil {
			t.Errorf("%q and %q become %q and %q, %v", up, down, u, d, err)
		}
	})
}
