//go:build linux

package reverse

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// The configurations of this file have the forms that users of KAAZING Gateway have written.

// A twoWaySite has one meeting place over TLS, on the port of an ordinary service. Clients outside reach a back end inside
// through the first, and clients inside one outside through the second.
type twoWaySite struct {
	*perimeter.DMZ
	forward string // where the ordinary service is
}

// newTwoWaySite starts the outer gateway. verify is what its ordinary service asks of clients.
func newTwoWaySite(d *perimeter.DMZ, security, verify string) *twoWaySite {
	d.T.Helper()
	outer := d.Members[0]
	s := &twoWaySite{d, "wss://" + outer.Addr() + "/orders"}
	ordinary := []string{"ws.inactivity.timeout", "55 seconds"}
	if verify != "" {
		ordinary = append(ordinary, "ssl.verify-client", verify)
	}
	d.Up(outer, s.crossing().With("socks.ssl.verify-client", "required", "socks.timeout", "2 seconds").Outward("tcp://{ip}:{raw}", "pipe://stockRoom", "")+
		harness.Svc("orders", "proxy", "wss", "/orders", harness.Elements("connect", "tcp://"+harness.NewServer(d.T, outer.IP, harness.TCPEcho).Addr), harness.Options(ordinary...))+security)
	return s
}

func (s *twoWaySite) crossing() perimeter.Crossing {
	outer := s.Members[0]
	return perimeter.BySocks("socks://"+outer.IP, "wss://"+outer.Addr()+"/meet").With("ws.inactivity.timeout", "55 seconds")
}

// inside starts an inner gateway.
func (s *twoWaySite) inside(m *harness.Member, security string) {
	s.T.Helper()
	s.Up(m, s.crossing().Inward("pipe://stockRoom", "tcp://"+s.Offices[m].Ledger.Addr)+
		harness.Elements("service", harness.Elements("name", "orders", "accept", "tcp://{ip}:{raw}", "connect", s.forward, "type", "proxy"))+security)
}

func (s *twoWaySite) echoesBothWays(inner *harness.Member) {
	s.T.Helper()
	s.Members[0].WaitFor("name bound", 0, harness.Patience)
	for i := range 10 {
		for way, at := range map[string]*harness.Member{"inwards": s.Members[0], "outwards": inner} {
			if err := perimeter.StreamEcho(harness.Plain, s.RawAddr(at), strings.Repeat(way, 1+i*1000)); err != nil {
				s.T.Fatalf("%s, client %d: %v", way, i, err)
			}
		}
	}
}

// turnedAway waits until an inner gateway has been given no tunnel.
func turnedAway(inner *harness.Member) {
	inner.T.Helper()
	harness.Eventually(inner.T, harness.Patience, func() bool {
		text := inner.Text(inner.Began)
		return strings.Contains(text, "name refused") || strings.Contains(text, "meeting place not reached")
	}, "%s does not say that it is refused", inner.Name)
}

// A meeting place requires a certificate, whatever the ordinary service on its socket does.
func TestReverseSharesItsPort(t *testing.T) {
	t.Parallel()
	for name, verify := range map[string]string{"both ask for certificates": "required", "only the meeting place asks": ""} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := perimeter.NewDMZ(t, 1, 3)
			outer, known, nameless, stranger := d.Members[0], d.Inner[0], d.Inner[1], d.Inner[2]
			store, authority := harness.MakeCertificate(t, outer.IP)
			knownStore, knownAuthority := harness.MakeCertificate(t, "warehouse.invalid")
			strangeStore, _ := harness.MakeCertificate(t, "warehouse.invalid")
			s := newTwoWaySite(d, d.PemStores(store, knownAuthority), verify)

			s.inside(nameless, d.PemStores("", authority))
			s.inside(stranger, d.PemStores(strangeStore, authority))
			turnedAway(nameless)
			turnedAway(stranger)
			if perimeter.StreamEcho(harness.Plain, d.RawAddr(outer), "anybody?") == nil || strings.Contains(outer.Text(0), "name bound") {
				t.Fatal("there is a tunnel without a trusted certificate")
			}
			if err := perimeter.StreamEcho(harness.Plain, d.RawAddr(nameless), "an order"); (err == nil) != (verify == "") {
				t.Errorf("the ordinary service, without a certificate: %v", err)
			}

			s.inside(known, d.PemStores(knownStore, authority))
			s.echoesBothWays(known)
			if n := d.Offices[nameless].Visits.Load() + d.Offices[stranger].Visits.Load(); n > 0 {
				t.Errorf("%d clients have reached a gateway without a trusted certificate", n)
			}
		})
	}
}

// The same with stores of type JCEKS, made by keytool.
func TestWithJavaKeyStoreInReverse(t *testing.T) {
	t.Parallel()
	program := harness.Installed(t, "keytool", "default-jdk")
	d := perimeter.NewDMZ(t, 1, 1)
	outer, inner := d.Members[0], d.Inner[0]
	const password = "open sesame"
	keytool := func(store string, args ...string) string {
		t.Helper()
		harness.Output(t, exec.Command(program, append(args, "-keystore", filepath.Join(d.Dir, store), "-storetype", "JCEKS", "-storepass", password)...))
		return harness.Elements("type", "JCEKS", "file", filepath.Join(d.Dir, store), "password-file", d.File(store+".pw", password))
	}
	keys, trusts := make(map[*harness.Member]string), make(map[*harness.Member]string)
	for m, other := range map[*harness.Member]*harness.Member{outer: inner, inner: outer} {
		certificate := filepath.Join(d.Dir, m.Name+".der")
		keys[m] = keytool(m.Name+".keys", "-genkeypair", "-alias", m.Name, "-keyalg", "EC", "-dname", "CN="+m.Name, "-ext", "san=ip:"+m.IP, "-keypass", password)
		keytool(m.Name+".keys", "-exportcert", "-alias", m.Name, "-file", certificate)
		trusts[other] = keytool(other.Name+".trust", "-importcert", "-noprompt", "-alias", m.Name, "-file", certificate)
	}
	security := func(m *harness.Member) string {
		return harness.Elements("security", harness.Elements("keystore", keys[m], "truststore", trusts[m]))
	}
	s := newTwoWaySite(d, security(outer), "required")
	s.inside(inner, security(inner))
	s.echoesBothWays(inner)
}

// Each inner gateway connects to one member of an outer cluster. Whichever of the four dies, the other pair serves.
func TestReversePairedClusters(t *testing.T) {
	t.Parallel()
	d := perimeter.NewDMZ(t, 2, 2)
	store, authority := harness.MakeCertificate(t, "balancer.example.com", d.Members[0].IP, d.Members[1].IP)
	innerStore, innerAuthority := harness.MakeCertificate(t, "plant.invalid")
	d.Spec.TLS, d.Spec.Discovery, d.Dial = true, harness.Multicast, harness.DialerOverTLS(t, authority)
	pair := func(ip string) perimeter.Crossing {
		return perimeter.BySocks("socks://"+ip+":{meet}", "wsn+ssl://"+ip+":{meet}/pair").With("ws.inactivity.timeout", "60 seconds")
	}
	// The public URI of each application is also its name.
	const first, second = "wss://{balancer}/echo", "wss://{balancer}/stock"
	xml := d.PemStores(store, authority, innerAuthority)
	for _, public := range []string{first, second} {
		xml += harness.Elements("service", harness.Elements("name", "balancer of "+public, "accept", public, "type", "balancer")+harness.Options("tcp.bind", "{ip}:{port}")) +
			pair("{ip}").With("socks.timeout", "2 seconds", "ssl.verify-client", "required").
				Outward(strings.Replace(public, "{balancer}", "{ip}:{port}", 1), public, harness.Elements("balance", public))
	}
	d.UpCluster(xml)
	for i, m := range d.Inner {
		c, o := pair(d.Members[i].IP).With("socks.retry.maximum.interval", "1 second"), d.Offices[m]
		d.Up(m, c.Inward(first, "ws://"+o.Chat.Addr+"/")+c.Inward(second, "tcp://"+o.Ledger.Addr)+d.PemStores(innerStore, authority))
	}
	whole := func() {
		t.Helper()
		for i, m := range d.Members {
			d.Joined(m, d.Inner[i])
			c, err := harness.Open(d.Dial, m.Addr(), "wss://"+m.Addr()+"/stock")
			if err == nil {
				err = c.Echo("7")
				c.Close()
			}
			if err != nil {
				t.Fatalf("the second application at %s: %v", m.Name, err)
			}
		}
		d.HandsOut(d.Members...)
	}
	whole()

	for i, victim := range d.Gateways() {
		other := d.Members[1-i%2]
		stays := d.Callers(other, 1)[0]
		victim.Kill()
		p := perimeter.NewPassersBy(t, perimeter.Trickle, d.CallBalancer)
		d.HandsOut(other)
		p.EndSoon("without " + victim.Name)
		if err := stays.Echo("still here"); err != nil {
			t.Errorf("without %s, a client of the other pair: %v", victim.Name, err)
		}
		d.UpAgain(victim)
		whole()
	}
}

// The outer gateway passes bytes and datagrams, and has no key for what they say: TLS ends inside, where three services
// share one host and port.
func TestReverseTLSEndsInside(t *testing.T) {
	t.Parallel()
	for name, by := range map[string]func(at, path string) perimeter.Crossing{
		"at a WebSocket": func(at, path string) perimeter.Crossing { return perimeter.BySocks("socks://"+at, "wsn://"+at+path) },
		"over TCP":       func(at, _ string) perimeter.Crossing { return perimeter.BySocks("socks://"+at, "") },
		"over TLS":       func(at, _ string) perimeter.Crossing { return perimeter.BySocks("socks+ssl://"+at, "") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const host, voice = "studio.invalid", "udp://studio.invalid:3478"
			d := perimeter.NewDMZ(t, 1, 1)
			outer, inner := d.Members[0], d.Inner[0]
			store, authority := harness.MakeCertificate(t, host)
			placeStore, placeAuthority := harness.MakeCertificate(t, outer.IP)
			web, calls := by(d.MeetAddr(outer), "/web"), by(d.MeetAddr(outer), "/calls")
			d.Up(outer, web.Outward("tcp://{ip}:{port}", "tcp://"+host+":443", "")+calls.Outward("udp://{ip}:{raw}", voice, "")+d.PemStores(placeStore))

			below := harness.Elements("accept-options", web("tcp"))
			page := d.File("page.txt", strings.Repeat("a page from inside\n", 50000))
			d.Up(inner, harness.Elements(
				"service", harness.Elements("name", "pages", "accept", "https://"+host+":443/pages", "type", "directory")+harness.Props("directory", "file://"+d.Dir)+below,
				"service", harness.Elements("name", "echo", "accept", "wss://"+host+":443/echo", "type", "echo")+below,
				"service", harness.Elements("name", "chat", "accept", "wss://"+host+":443/chat", "connect", "ws://"+d.Offices[inner].Chat.Addr+"/", "type", "proxy")+below,
			)+calls.Inward(voice, "udp://"+backend.UDPEcho(t, inner.IP))+d.PemStores(store, placeAuthority))

			secure := &tls.Config{ServerName: host, RootCAs: x509.NewCertPool()}
			secure.RootCAs.AppendCertsFromPEM(harness.ReadFile(t, authority))
			d.Dial = func(string) (net.Conn, error) {
				return tls.DialWithDialer(&net.Dialer{Timeout: harness.Patience}, "tcp4", outer.Addr(), secure)
			}
			for path, want := range map[string]string{"/echo": perimeter.WhoIsThere, "/chat": inner.Name} {
				c, err := d.Call("", "wss://"+host+path)
				if err != nil {
					t.Fatalf("%s: %v", path, err)
				}
				if c.Close(); c.Inner != want {
					t.Errorf("%s answers %q, want %q", path, c.Inner, want)
				}
			}
			if err := wantPage(d.Dial, "https://"+host+"/pages/page.txt", harness.ReadFile(t, page)); err != nil {
				t.Error(err)
			}
			datagramsKeepBounds(t, d.RawAddr(outer))
		})
	}
}

func wantPage(dial harness.Dialer, uri string, want []byte) error {
	browser := http.Client{Timeout: harness.Patience, Transport: &http.Transport{
		DialTLSContext: func(_ context.Context, _, addr string) (net.Conn, error) { return dial(addr) },
	}}
	defer browser.CloseIdleConnections()
	answer, err := browser.Get(uri)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if got, err := io.ReadAll(answer.Body); err != nil || !bytes.Equal(got, want) {
		return fmt.Errorf("%s%s: %s, %d bytes of %d, %v", integrity.MarkRead(err), uri, answer.Status, len(got), len(want), err)
	}
	return nil
}

// datagramsKeepBounds has two clients send several at once to an echo, and wants each back as it was.
func datagramsKeepBounds(t *testing.T, addr string) {
	t.Helper()
	buf := make([]byte, 64<<10)
	for client := range 2 {
		c, err := net.Dial("udp4", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		for _, burst := range [][]int{{1}, {1, 1, 2, 125, 126, 255, 256, 1400, 3}, {9000, 1, 20000}, {65507}} {
			var sent [][]byte
			for i, n := range burst {
				sent = append(sent, bytes.Repeat([]byte{byte(client<<4 | i)}, n))
				if _, err := c.Write(sent[i]); err != nil {
					t.Fatal(err)
				}
			}
			_ = c.SetReadDeadline(harness.Deadline())
			for i, want := range sent {
				if n, err := c.Read(buf); err != nil || !bytes.Equal(buf[:n], want) {
					t.Fatalf("%sdatagram %d of %v: %d bytes, %v", integrity.MarkRead(err), i+1, burst, n, err)
				}
			}
		}
	}
}
