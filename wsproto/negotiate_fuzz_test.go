package wsproto

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// FuzzAcceptDeflate requires that no offer makes us agree to what we do not do.
func FuzzAcceptDeflate(f *testing.F) {
	f.Add("permessage-deflate; client_max_window_bits")
	f.Add("permessage-deflate; server_max_window_bits=10, permessage-deflate; server_max_window_bits=15")
	f.Fuzz(func(t *testing.T, offer string) {
		var r http1.Request
		if n, err := r.Parse([]byte("GET / HTTP/1.1\r\nHost: h\r\nSec-WebSocket-Extensions: "+offer+"\r\n\r\n"), http1.Limits{}); n == 0 || err != nil {
			return
		}
		accepted, ok := AcceptDeflate(&r)
		extension, forwarded := accepted.Answer().String(), DeflateOffers(&r)
		switch {
		case ok && forwarded == "", !http1.IsValue(forwarded):
			t.Errorf("%q: forwarded as %q", offer, forwarded)
		case ok && extension != IndependentDeflate && (extension != IndependentDeflate+"; "+serverBits+"=15" || !strings.Contains(offer, serverBits)):
			t.Errorf("%q: agreed to %q", offer, extension)
		case ok && !strings.Contains(offer, deflateName):
			t.Errorf("%q: agreed without an offer", offer)
		}
	})
}
