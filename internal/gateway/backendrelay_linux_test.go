package gateway

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// startRelayPair starts a member at silenceFront that dials backends from 127.0.0.9, and its peer.
func startRelayPair(t *testing.T, services string) (member *Gateway) {
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("MDEyMzQ1Njc4OWFiY2RlZg==\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	cluster := func(own, other string) string {
		return silenceTimeout + fmt.Sprintf("<cluster><name>c</name><accept>tcp://%s:2100</accept><connect>tcp://%s:2100</connect>"+
			"<kz:key-file>%s</kz:key-file><kz:profile>wan</kz:profile></cluster>", own, other, key)
	}
	services = strings.ReplaceAll(services, "<properties>", "<properties><kz:connect.relay>on</kz:connect.relay>")
	start(t, cluster("127.0.0.8", "127.0.0.7")+strings.ReplaceAll(services, silenceFront, "127.0.0.8:2000"))
	member = start(t, cluster("127.0.0.7", "127.0.0.8")+services+
		"<service-defaults><connect-options><kz:connect.source>127.0.0.9</kz:connect.source></connect-options></service-defaults>")
	eventually(t, "the peer's offer", member.services.list[0].pool().HasRelay)
	return member
}

func TestRelayBypassesASilentPath(t *testing.T) {
	testkit.Slow(t)
	withFirewall(t, func(iptables func(string)) {
		var backends []string
		for _, addr := range []string{"127.0.0.2:3000", "127.0.0.3:3000", "127.0.0.4:3000"} {
			serve(t, addr, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "served") }))
			backends = append(backends, "http://"+addr+"/")
		}
		start(t, echoAt("echo", "ws://127.0.0.2:3001/", ""))
		g := startRelayPair(t, proxyNamed("cold", "http.proxy", "", backends...)+proxyNamed("warm", "http.proxy", "", backends...)+
			proxyNamed("handover", "proxy", "<kz:handover>any-end</kz:handover>", "ws://127.0.0.2:3001/"))
		beginRequest(t, "GET", "/warm/")()
		socket := mustEcho(t, "127.0.0.1", "ws://"+silenceFront+"/handover/")

		iptables("-A INPUT -s 127.0.0.9 -j DROP")
		defer iptables("-F")
		began := time.Now()
		dialing, pooled := beginRequest(t, "POST", "/cold/"), beginRequest(t, "GET", "/warm/")
		if a, b := dialing(), pooled(); a != "served" || b != "served" {
			t.Errorf("got %q on a new connection, and %q on a pooled one", a, b)
		}
		wantWithin(t, "requests through the peer", began, 10*time.Second)
		// A silent backend reports no count, so a message that is sent before the handover is not replayed.
		eventually(t, "the handover", func() bool { return g.services.byName["handover"].pool().RelayStatus().Connections > 0 })
		echoes(t, socket, "still here")
		wantWithin(t, "the WebSocket through the peer", began, 15*time.Second)
	})
}
