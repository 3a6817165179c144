package gateway

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// A backend that can be connected gets no clients while it does not answer its probe by 2xx.
func TestProbeKeepsClientsFromABackEnd(t *testing.T) {
	ip := freeport.Loopback("127.0.0.162")
	for _, tt := range []struct {
		kind, scheme string
		answer       int
		ask          func(t *testing.T, at string)
	}{
		{"proxy", "ws", http.StatusSwitchingProtocols, func(t *testing.T, at string) { mustEcho(t, ip, "ws://"+at+"/") }},
		{"http.proxy", "http", http.StatusOK, func(t *testing.T, at string) { get(t, at, "/", at) }},
	} {
		t.Run(tt.kind, func(t *testing.T) {
			var came [2]atomic.Int32
			at, connects := freeport.At(t, ip), ""
			for i, health := range []int{http.StatusServiceUnavailable, http.StatusNoContent} {
				back := freeport.At(t, ip)
				connects += fmt.Sprintf("<connect>%s://%s/app/</connect>", tt.scheme, back)
				serve(t, back, &judge{answer: func(r *http.Request, _ http.Header) (int, string) {
					if r.RequestURI == "/health?full=1" {
						return health, ""
					}
					came[i].Add(1)
					return tt.answer, ""
				}})
			}
			start(t, fmt.Sprintf("<service><name>app</name><accept>%s://%s/</accept>%s<type>%s</type><properties><kz:connect.probe>/health?full=1</kz:connect.probe></properties></service>",
				tt.scheme, at, connects, tt.kind))
			eventually(t, "clients to come to the second one", func() bool {
				tt.ask(t, at)
				return came[1].Load() > 0
			})
			before := came[0].Load()
			for range 3 {
				tt.ask(t, at)
			}
			if n := came[0].Load() - before; n > 0 || came[1].Load() != 4 {
				t.Errorf("%d more came to the first one, %d to the second one in all; want 0 and 4", n, came[1].Load())
			}
		})
	}
}
