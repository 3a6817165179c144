package headers

import (
	"net/netip"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

func TestOnlyPrivatePeersKeepTheirSourceFields(t *testing.T) {
	e := &Edit{ClientIP: "X-Real-IP", Prefix: "X-Forwarded-Prefix", KeepPrivate: true}
	for _, tt := range []struct{ peer, relayedFor, want string }{
		{"10.1.2.3", "", "claimed"},
		{"::ffff:192.168.0.1", "", "claimed"},
		{"fd00::1", "", "claimed"},
		{"::1", "", "claimed"},
		{"100.100.0.1", "", "claimed"},
		{"100.128.0.1", "", "100.128.0.1"},
		{"::ffff:192.0.2.1", "", "192.0.2.1"},
		{"10.1.2.3", "10.9.9.9", "claimed"},
		{"10.1.2.3", "192.0.2.1", "10.1.2.3"}, // a member without a cluster key
	} {
		s := Source{Addr: netip.MustParseAddr(tt.peer), Prefix: "/app", Received: []http1.Field{{Name: []byte("x-real-ip"), Value: []byte("claimed")}}}
		if tt.relayedFor != "" {
			s.Received = append(s.Received, http1.Field{Name: []byte(RelayedClient)}, http1.Field{Name: []byte(ForwardedFor), Value: []byte(tt.relayedFor)})
		}
		if got, want := string(e.AppendSourceLines(nil, s)), "X-Real-IP: "+tt.want+"\r\nX-Forwarded-Prefix: /app\r\n"; got != want {
			t.Errorf("%v: got %q, want %q", tt, got, want)
		}
	}
}

func TestOmittedSourceFieldKeepsTheGrownBuffer(t *testing.T) {
	e := &Edit{Prefix: "X-Forwarded-Prefix"}
	buf := make([]byte, 64)
	if n := testing.AllocsPerRun(100, func() { buf = e.AppendSourceLines(buf, Source{}) }); n > 0 || len(buf) != 64 {
		t.Errorf("%v allocations for each request, and %d bytes", n, len(buf))
	}
}
