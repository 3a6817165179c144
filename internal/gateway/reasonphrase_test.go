package gateway

import (
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

func TestReasonPhraseOfAHandshake(t *testing.T) {
	t.Parallel()
	const standard, kaazing = "101 Switching Protocols", "101 Web Socket Protocol Handshake"
	for kind, usual := range map[conf.Kind]string{conf.KzfastFile: standard, conf.KaazingFile: kaazing} {
		at, backend := freeport.At(t, "127.0.0.1"), freeport.At(t, "127.0.0.1")
		start(t, echoAt("backend", "ws://"+backend+"/", ""))
		service := func(name, kind, rest string) string {
			return "<service><name>" + name + "</name><accept>ws://" + at + "/" + name + "</accept><type>" + kind + "</type>" + rest + "</service>"
		}
		connect := "<connect>ws://" + backend + "/</connect><connect-options><kz:connect.host>back-end</kz:connect.host></connect-options>"
		cfg, faults := check.Load(writeConfig(t, service("echo", "echo", "")+service("proxy", "proxy", connect)+
			service("public", "balancer", "")+service("member", "echo", "<balance>ws://"+at+"/public</balance>")), conf.Options{Kind: kind})
		if cfg == nil {
			t.Fatal(faults)
		}
		run(t, cfg, testLogger(t))
		for _, path := range []string{"/echo", "/proxy", "/public"} {
			for _, tt := range []struct{ query, protocol, want string }{
				{"", "", usual},
				{"?.kl=Y", "", kaazing},
				{"", "x-kaazing-handshake", kaazing},
			} {
				lines := upgradeHeaders
				if tt.protocol != "" {
					lines = append([]string{"Sec-WebSocket-Protocol: " + tt.protocol}, lines...)
				}
				res := get(t, at, path+tt.query, at, lines...)
				if res.Status != tt.want {
					t.Errorf("%s, %s%s with the subprotocol %q: got %s, want %s", kind, path, tt.query, tt.protocol, res.Status, tt.want)
				}
			}
		}
	}
}
