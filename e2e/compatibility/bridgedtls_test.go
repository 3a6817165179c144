//go:build linux

package compatibility

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// tlsEdges are two members with a plain http.proxy over TLS, behind a TCP balancer. Their backend echoes each frame.
type tlsEdges struct {
	*harness.Rig
	addr, caFile string
	next         atomic.Pointer[harness.Member] // gets the next connection
}

func newTLSEdges(t *testing.T, settings string) *tlsEdges {
	e := &tlsEdges{Rig: harness.NewRig(t, 2)}
	ip := e.Members[0].IP
	e.next.Store(e.Members[0])
	e.Members[0].Install(harness.Kzfast(t))
	backend := harness.WSBackend(t, ip, func(_ *http.Request, ws *harness.WSConn) {
		for first, payload, err := ws.RawFrame(); err == nil; first, payload, err = ws.RawFrame() {
			if bytes.HasPrefix(payload, []byte("\uf0ff")) {
				t.Errorf("%s the backend got %q", integrity.Marker, payload)
			}
			time.Sleep(10 * time.Millisecond) // so that a move finds a message in flight
			if ws.Reply(first, payload); first == 0x88 {
				return
			}
		}
	})
	store, caFile := harness.MakeCertificate(t, ip)
	e.addr, e.caFile = harness.NewServer(t, ip, e.balance).Addr, caFile
	e.RunCluster(settings + harness.Elements("security", harness.Elements("keystore", harness.Elements("file", store)),
		"service", harness.Elements("name", "edge", "accept", "https://"+e.addr+"/", "connect", "http://"+backend.Addr+"/", "type", "http.proxy")+
			harness.Options("https.bind", "{ip}:{port}")))
	e.SeeOneAnother()
	return e
}

func (e *tlsEdges) balance(client net.Conn) {
	defer client.Close()
	member, err := harness.Plain(e.next.Load().Addr())
	if err != nil {
		return
	}
	go func() {
		defer member.Close()
		_, _ = io.Copy(member, client)
	}()
	_, _ = io.Copy(client, member)
}

// Each client waits for an echo before its next message. A drain without a deadline closes nobody, so it ends only if all move.
func TestReleasesGoClientsMoveThroughHTTPProxy(t *testing.T) {
	t.Parallel()
	e := newTLSEdges(t, "")
	var clients []*harness.Process
	for name, program := range map[string]string{"release": harness.Latest.Program(t), "tree": harness.Kzfast(t)} {
		clients = append(clients, harness.Start(t, e.Dir, "client-"+name, []string{"SSL_CERT_FILE=" + e.caFile},
			program, "client", "wss://"+e.addr+"/", "--count", "1000000", "--json", "--timeout", harness.Patience.String()))
	}
	wantEchoes := func() {
		t.Helper()
		for _, c := range clients {
			c.WaitFor(`"event":"message"`, c.Mark(), harness.Patience)
			if said := c.Text(0); strings.Contains(said, `"event":"waiting"`) || strings.Contains(said, "\uf0ff") || strings.Contains(said, `"data"`) {
				t.Fatalf("%s %s was disconnected, or has delivered a control message:\n%s", integrity.Marker, c.Name, said)
			}
		}
	}
	wantEchoes()
	e.next.Store(e.Members[1])
	e.Members[0].Command("drain", "--wait")
	wantEchoes()
}

// An upgrade comes in the middle of a heartbeat, and another while a move waits for the end of a fragmented message.
func TestSignalsOverTLSOutlastUpgrades(t *testing.T) {
	t.Parallel()
	const greeting, heartbeat, move = "\uf0ffN", "\uf0ffHk3v9", "\uf0ffMk3v9"
	e := newTLSEdges(t, withHeartbeats)
	m := e.Members[0]
	ws, _, err := harness.Knock(harness.DialerOverTLS(t, e.caFile), e.addr, "wss://"+e.addr+"/?.kl=Y&.kh=k3v9&.kmove=k3v9")
	if err != nil || ws == nil {
		t.Fatal("no WebSocket: ", err)
	}
	defer ws.Close()
	expect := func(wantFirst byte, want string) {
		t.Helper()
		_ = ws.SetDeadline(harness.Deadline())
		if first, got, err := ws.RawFrame(); err != nil || first != wantFirst || string(got) != want {
			t.Fatalf("%s got frame %x %.20q, %v; want %x %.20q", integrity.Marker, first, got, err, wantFirst, want)
		}
	}
	upgrade := func() {
		m.ReplaceProgram()
		m.Reload()
		_ = ws.SetDeadline(harness.Deadline())
	}
	expect(0x82, greeting)
	expect(0x81, heartbeat)

	frame := harness.Frame(1, []byte(heartbeat))
	_, _ = ws.Write(append(harness.Frame(1, []byte("before")), frame[:9]...)) // a failure shows in the next read
	expect(0x81, "before")
	upgrade()
	_, _ = ws.Write(frame[9:])
	expect(0x81, heartbeat)

	long := strings.Repeat("0123456789", 6000)
	ws.Fragment(0x01, []byte("first"))
	expect(0x01, "first")
	ws.Fragment(0x00, []byte(long))
	e.SeeOneAnother()
	m.Command("drain")
	m.WaitFor("client ports closed", 0, harness.Patience)
	time.Sleep(time.Second) // nothing shows that the move is owed; if it is not yet, the order is the same
	upgrade()
	ws.Fragment(0x80, []byte("last"))
	expect(0x00, long)
	expect(0x80, "last")
	expect(0x81, move)
}
