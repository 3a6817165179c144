package origin

import (
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

func TestHostsThatMayBeRebound(t *testing.T) {
	p := Policy{AnyHost: true}
	for sent, want := range map[string]bool{
		"localhost:8000": false, "localhost.:8000": false, "intranet": false, "intranet.": false,
		"10.0.0.1": false, "10.0.0.1.:80": false, "[::1]:8000": false,
		"evil.example": true, "evil.example.:80": true, "evil.example..": true, "evil.example...:80": true, "intranet..": true,
	} {
		if got := p.MayBeRebound(http1.AppendAuthority(nil, []byte(sent)), false); got != want {
			t.Errorf("Host %q: got %v, want %v", sent, got, want)
		}
	}
}
