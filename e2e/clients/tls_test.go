//go:build linux

package clients

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/chrome"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// A secureRig is a cluster whose services stand at ws and wss URIs side by side. All
// members have the balancer's address.
type secureRig struct {
	*harness.Rig
	store     string // a certificate for all addresses and its key
	authority string // who signed it
	tls       int    // port of the wss accepts
}

func newSecureRig(t *testing.T) *secureRig {
	t.Helper()
	f := harness.NewFleet(t, harness.FleetSpec{Shared: true})
	r := &secureRig{Rig: &harness.Rig{Fleet: f, Ctx: t.Context()}, tls: harness.FreePort()}
	r.store, r.authority = harness.MakeCertificate(t, f.Hosts()...)
	r.RunCluster(strings.NewReplacer("{tls}", harness.Itoa(r.tls), "{secure}", r.door(), "{store}", r.store, "{authority}", r.authority, "{pages}", harness.LibraryFile(t, "page")).Replace(`<security>
  <keystore><type>PEM</type><file>{store}</file></keystore>
  <truststore><type>PEM</type><file>{authority}</file></truststore>
</security>
<service><name>echo balancer</name><accept>ws://{balancer}/echo</accept><accept>wss://{secure}/echo</accept><type>balancer</type>
	<accept-options><kz:tcp.reuse.port>enabled</kz:tcp.reuse.port></accept-options></service>
<service><name>echo</name><accept>ws://{ip}:{port}/echo</accept><accept>wss://{ip}:{tls}/echo</accept>
	<balance>ws://{balancer}/echo</balance><balance>wss://{secure}/echo</balance><type>echo</type></service>
<service><name>pages</name><accept>https://{secure}/</accept><type>directory</type>
	<properties><directory>file://{pages}</directory><welcome-file>index.html</welcome-file></properties>
	<accept-options><kz:tcp.reuse.port>enabled</kz:tcp.reuse.port></accept-options></service>
`))
	for _, m := range f.Members {
		harness.Eventually(t, harness.Patience, func() bool {
			_, last, _ := strings.Cut(m.Text(strings.LastIndex(m.Text(0), "Current shared balancer map:")), "balance URI: "+r.uri())
			line, _, _ := strings.Cut(last, "\n")
			return strings.Count(line, "wss://") == len(f.Members)
		}, "%s does not know all members", m.Name)
	}
	return r
}

// door is the balancer's authority for TLS.
func (r *secureRig) door() string { return fmt.Sprintf("%s.100:%d", r.Network, r.tls) }
func (r *secureRig) uri() string  { return "wss://" + r.door() + "/echo" }

// memberDoor is the authority of a member, and direct the URI of its own service.
func (r *secureRig) memberDoor() string { return fmt.Sprintf("%s:%d", r.Members[0].IP, r.tls) }
func (r *secureRig) direct() string     { return "wss://" + r.memberDoor() + "/echo" }

// trust makes programs of others trust the certificate.
func (r *secureRig) trust() []string {
	return []string{"SSL_CERT_FILE=" + r.authority, "NODE_EXTRA_CA_CERTS=" + r.authority}
}

// curl is redirected to a member, where it gets a WebSocket.
func (r *secureRig) curl(t *testing.T) {
	harness.Installed(t, "curl", "curl")
	args := []string{"curl", "--silent", "--verbose", "--location", "--http1.1", "--max-time", "20", "--cacert", r.authority, "--header", harness.Follows}
	for _, l := range strings.Split(strings.TrimSpace(harness.UpgradeLines), "\r\n") {
		args = append(args, "--header", l)
	}
	p := harness.Start(t, r.Dir, "curl", nil, append(args, "https://"+r.door()+"/echo")...)
	p.WaitFor(harness.AcceptLine, 0, harness.Patience)
	p.Kill()
	harness.InOrder(t, p.Text(0), "< HTTP/1.1 302 Found", "< location: https://"+r.Network, "< HTTP/1.1 101 Web Socket Protocol Handshake")
}

// vendorOptions are those of both vendor clients, native and emulated.
func (r *secureRig) vendorOptions(t *testing.T) (list []vendorclient.Options) {
	t.Helper()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(harness.ReadFile(t, r.authority))
	for _, kind := range harness.VendorKinds {
		for _, emulated := range []bool{false, true} {
			list = append(list, vendorclient.Options{Kind: kind, NoNative: emulated, TLS: &tls.Config{RootCAs: roots}})
		}
	}
	return list
}

func vendorName(o vendorclient.Options) string {
	return fmt.Sprintf("vendor's %v, emulated %v", o.Kind, o.NoNative)
}

// TestWithClientsOfOthersOverTLS lets clients that people use in at ws and wss URIs of one cluster.
func TestWithClientsOfOthersOverTLS(t *testing.T) {
	r := newSecureRig(t)
	t.Run("curl", r.curl)
	t.Run("curl, HTTP/2", func(t *testing.T) {
		harness.Installed(t, "curl", "curl")
		// A page, and what a loop answers.
		for path, want := range map[string]string{"/": "200 over 2", "/echo/;e/cookies": "302 over 2"} {
			got := harness.Output(t, exec.Command("curl", "--silent", "--http2", "--max-time", "20", "--cacert", r.authority,
				"--output", "/dev/null", "--write-out", "%{http_code} over %{http_version}", "https://"+r.door()+path))
			if got != want {
				t.Errorf("%s: %s, want %s", path, got, want)
			}
		}
	})
	t.Run("Chromium", func(t *testing.T) {
		var got struct{ Protocol, Echo string }
		chrome.Script(t, chrome.Browser(t, "", chromedp.Flag("ignore-certificate-errors", true)), "https://"+r.door()+"/none.html", `
			const socket = new WebSocket('`+r.uri()+`');
			await new Promise((ok, bad) => { socket.onopen = ok; socket.onerror = () => bad('no socket'); });
			const echo = new Promise((ok) => { socket.onmessage = (e) => ok(e.data); });
			socket.send('from a page');
			return {Protocol: performance.getEntriesByType('navigation')[0].nextHopProtocol, Echo: await echo};`, &got)
		if got.Protocol != "h2" || got.Echo != "from a page" {
			t.Errorf("got %+v, want a page over h2 and an echo", got)
		}
	})
	t.Run("openssl", func(t *testing.T) {
		r.openssl(t, r.door())
		r.openssl(t, r.memberDoor())
	})
	t.Run("Node ws", func(t *testing.T) {
		harness.Need(t, harness.NodeModules)
		for _, uri := range []string{r.uri(), r.direct(), r.Fleet.URI()} {
			cmd := exec.Command("node", "node/ws.js", uri, "over TLS and not")
			cmd.Env = append(os.Environ(), r.trust()...)
			harness.Output(t, cmd)
		}
	})
	t.Run("Python websockets", func(t *testing.T) {
		for _, v := range r.trust() {
			name, value, _ := strings.Cut(v, "=")
			t.Setenv(name, value)
		}
		for _, uri := range []string{r.uri(), r.direct(), r.Fleet.URI()} {
			python("sockets.py")(t, uri, "over TLS and not")
		}
	})
	for _, o := range r.vendorOptions(t) {
		t.Run(vendorName(o), func(t *testing.T) {
			for range 6 {
				o.Trace = harness.NewSteps(t).Add
				c := r.Vendor(t, r.uri(), o)
				harness.Echoes(t, r.Ctx, c, vendorclient.Text("over TLS"), vendorclient.Binary(make([]byte, 70_000)))
				if c.Emulated() != o.NoNative || !strings.HasPrefix(c.URL(), "wss://"+r.Network) {
					t.Errorf("emulated %v at %s", c.Emulated(), c.URL())
				}
				c.Close(1000, "")
			}
		})
	}
}

// javaTrust makes Java trust the certificate.
func (r *secureRig) javaTrust(t *testing.T) string {
	t.Helper()
	file := filepath.Join(r.Dir, "trust.p12")
	if _, err := harness.Find("keytool", "default-jdk"); err == nil {
		harness.Output(t, exec.Command("keytool", "-importcert", "-noprompt", "-file", r.authority, "-keystore", file, "-storepass", "changeit"))
	}
	return "JAVA_TOOL_OPTIONS=-Djavax.net.ssl.trustStore=" + file + " -Djavax.net.ssl.trustStorePassword=changeit"
}

// TestWithClientsOfOthersReturningOverTLS kills each member in turn: clients come back to the wss URI.
func TestWithClientsOfOthersReturningOverTLS(t *testing.T) {
	t.Parallel()
	harness.Kit()
	r := newSecureRig(t)
	env := append(r.trust(), r.javaTrust(t))
	var guests []*guest
	for _, l := range libraries {
		if slices.Contains([]string{"Node ws", "websockets, async for", "websocket-client", "java.net.http", "Chromium"}, l.client) {
			guests = append(guests, l.visit(r.Fleet, r.uri(), env...))
		}
	}
	gather(guests, time.Now(), libraryEntry, func(g *guest) { g.failed = "not in" })
	vendors := make(map[*vendorclient.Conn]vendorclient.Options) // all at the member that is killed first
	for _, o := range r.vendorOptions(t) {
		var c *vendorclient.Conn
		for c == nil || !strings.HasPrefix(c.URL(), r.direct()) {
			c = r.Vendor(t, r.uri(), o)
		}
		vendors[c] = o
	}
	for _, m := range r.Members[:2] {
		killed := time.Now()
		m.Kill()
		gather(guests, killed, libraryReturn, func(g *guest) { g.failed = "not back after the end of " + m.Name })
	}
	for _, g := range guests {
		t.Run(g.client, g.verdict)
	}
	for c, o := range vendors {
		t.Run(vendorName(o), func(t *testing.T) {
			if _, err := c.Receive(r.Ctx); closedWith(err) != 1006 {
				t.Errorf("after kill -9: %v, want 1006", err)
			}
			ctx, cancel := context.WithTimeout(r.Ctx, harness.Patience)
			defer cancel()
			c, err := vendorclient.Reopen(ctx, r.uri(), o, 50*time.Millisecond)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Abort()
			harness.Echoes(t, ctx, c, vendorclient.Text("after"))
		})
	}
	t.Run("curl", r.curl)
	t.Run("openssl", func(t *testing.T) { r.openssl(t, r.door()) })
}
