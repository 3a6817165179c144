//go:build linux

package webapp

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// backendHost is the name of the replicas under [File.UsesDNS].
const backendHost = "backend.example.test"

// SessionCookie is the cookie by which [DNSChange] expects the gateway to keep a client on its replica.
const SessionCookie = "JSESSIONID"

// DNSChange starts a session, moves the backend's name to another replica, and continues the session. It needs [File.UsesDNS].
func DNSChange(*testing.T) Application {
	return Application{
		run: func(t *testing.T, d *deployment) {
			c := newClient(t, d)
			jar, _ := cookiejar.New(nil)
			session, newcomer := &http.Client{Transport: c.transport, Jar: jar}, &http.Client{Transport: c.transport}
			d.seen.add("client", "new session", "replica", c.askReplica(session))
			d.seen.add("client", "session before the change", "replica", c.askReplica(session))

			d.dns.zone.Set(backendHost, d.dns.replicaIP(1))
			d.gateway.Signal(syscall.SIGHUP) // a reload looks the name up at once, instead of after 30 s
			harness.Eventually(t, harness.Patience, func() bool { return c.askReplica(newcomer) == "replica 1" }, "new sessions do not follow DNS")
			d.seen.add("client", "session after the change", "replica", c.askReplica(session))
		},
		want: map[string]string{"client | session before the change | replica": "replica 0"},
	}
}

// askReplica returns the replica that responds, or the error.
func (c *client) askReplica(via *http.Client) string {
	response, err := via.Do(c.request("GET", appHost, "/api/replica?poll", ""))
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return string(body)
}

// reportReplica responds with the number of the replica, and starts a session for a client that has none.
func reportReplica(replica int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if _, err := r.Cookie(SessionCookie); err != nil {
			http.SetCookie(w, &http.Cookie{Name: SessionCookie, Value: "abc", Path: "/"})
		}
		fmt.Fprint(w, "replica ", replica)
	}
}

// A nameServer resolves backendHost for one gateway, in a loopback network of its own.
type nameServer struct {
	zone    *harness.Zone
	network string
}

// newNameServer skips the test where a process cannot be given a name server.
func newNameServer(t *testing.T) *nameServer {
	if !harness.CanHaveDNS() {
		t.Skip(`a name server of the test's own needs root, unshare and mount: sudo env "PATH=$PATH" make slow`)
	}
	s := &nameServer{zone: harness.NewZone(), network: harness.FreeNetwork(t)}
	conn, err := net.ListenPacket("udp4", s.network+".253:53")
	if err != nil {
		t.Skipf("a name server of the test's own needs port 53: %v", err)
	}
	s.zone.Set(backendHost, s.replicaIP(0))
	s.zone.Serve(t, 0, conn)
	return s
}

func (s *nameServer) replicaIP(replica int) string { return s.network + "." + harness.Itoa(replica+1) }

// command returns argv with a resolv.conf that names only this server.
func (s *nameServer) command(t *testing.T, argv []string) []string {
	dir := folderWith(t, map[string]string{"resolv.conf": "search .\noptions timeout:30\nnameserver " + s.network + ".253\n"})
	return append([]string{"unshare", "-m", "sh", "-c", `mount --bind "$0" /etc/resolv.conf && exec "$@"`, filepath.Join(dir, "resolv.conf")}, argv...)
}
