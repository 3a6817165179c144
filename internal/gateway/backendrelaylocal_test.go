package gateway

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// Each member has a store of its own on loopback, and the first member's is down. A write that reached the other
// member's store would be confirmed, and be missing when the first store returns.
func TestLoopbackTCPBackendIsRelayedOnlyIfWritten(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("MDEyMzQ1Njc4OWFiY2RlZg==\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const written = "<kz:connect.relay>on</kz:connect.relay>"
	for name, tt := range map[string]struct{ own, peer, want string }{
		"by default":           {},
		"written at the peer":  {peer: written},
		"written at the entry": {own: written},
		"written at both":      {written, written, "+OK"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store := testkit.Must(net.Listen("tcp", localAddr(t)))
			handle(t, store, func(c net.Conn) {
				_, _ = io.WriteString(c, "+OK")
				_ = c.Close()
			})
			member := func(front, backend, properties, own, other string) *Gateway {
				return start(t, fmt.Sprintf(`
<service><name>store</name><accept>tcp://%[1]s</accept><connect>tcp://localhost:6379</connect><type>proxy</type>
  <properties>%[3]s</properties><connect-options><tcp.transport>tcp://%[2]s</tcp.transport></connect-options></service>
<service><name>site</name><accept>http://%[7]s/</accept><connect>http://localhost:3000/</connect><type>http.proxy</type>
  <connect-options><http.transport>tcp://%[2]s</http.transport></connect-options></service>
<cluster><name>c</name><accept>tcp://%[4]s</accept><connect>tcp://%[5]s</connect><kz:key-file>%[6]s</kz:key-file></cluster>`,
					front, backend, properties, own, other, key, localAddr(t)))
			}
			front, first, second := localAddr(t), localAddr(t), localAddr(t)
			member(localAddr(t), store.Addr().String(), tt.peer, second, first)
			entry := member(front, localAddr(t), tt.own, first, second)
			eventually(t, "the offer of the HTTP backend", entry.services.byName["site"].pool().HasRelay)

			c := testkit.Must(net.Dial("tcp", front))
			t.Cleanup(func() { _ = c.Close() })
			_ = c.SetDeadline(time.Now().Add(time.Minute))
			if got, err := io.ReadAll(c); string(got) != tt.want || os.IsTimeout(err) {
				t.Errorf("got %q and the error %v, want %q", got, err, tt.want)
			}
		})
	}
}
