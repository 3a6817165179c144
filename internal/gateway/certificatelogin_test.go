package gateway

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// machines is a realm for certificates alone, and its use by a service.
const (
	machines = `<realm><name>machines</name><authentication><login-modules><login-module><type>kz:certificate</type><success>required</success></login-module></login-modules></authentication></realm>`
	ofThem   = `<realm-name>machines</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>`
)

// showing is a client's configuration that trusts own and shows id, if that is not nil.
func showing(own, id *testkit.Identity) *tls.Config {
	c := trusting(own)
	if id != nil {
		c.Certificates = []tls.Certificate{id.Cert}
	}
	return c
}

// Whatever a client speaks, its certificate lets it in, and nothing else does.
func TestCertificateLogin(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.120")
	own, friend := testkit.NewIdentity(ip), testkit.NewIdentity("friend")
	s := newStage(t)
	at, raw := freeport.At(t, ip), freeport.At(t, ip)
	const optional = "<ssl.verify-client>optional</ssl.verify-client>"
	start(t, "<security>"+store(t, "keystore", own)+store(t, "truststore", friend)+machines+"</security>"+
		strings.ReplaceAll(echoAt("echo", "wss://"+at+"/echo", optional)+echoAt("raw", "ssl://"+raw, optional), "</service>", ofThem+"</service>")+
		s.directory("https://"+at+"/", optional, ofThem))
	for _, c := range []struct {
		name         string
		id           *testkit.Identity
		page, create int // status
	}{{"with a certificate", friend, 200, 201}, {"without", nil, 403, 403}} {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			t.Run(c.name+" over "+tls.VersionName(version), func(t *testing.T) {
				config := showing(own, c.id)
				config.MaxVersion, config.ClientSessionCache = version, tls.NewLRUClientSessionCache(0)
				for range 3 { // from the second on sessions are resumed
					if _, err := dialAs(t, ip, "wss://"+at+"/echo", overTLS(config)); (err == nil) != (c.id != nil) {
						t.Errorf("WebSocket: %v", err)
					}
					stream := dialTLS(t, raw, config)
					io.WriteString(stream, "hello")
					if n, _ := io.ReadFull(stream, make([]byte, 5)); (n == 5) != (c.id != nil) {
						t.Errorf("ssl: %d bytes echoed", n)
					}
				}
				for _, http2 := range []bool{false, true} {
					tr := &http.Transport{TLSClientConfig: config.Clone(), ForceAttemptHTTP2: http2}
					defer tr.CloseIdleConnections()
					for range 2 { // the second time on the same connection
						for target, want := range map[string]int{"GET /page.html": c.page, "POST /echo/;e/cb": c.create} {
							method, path, _ := strings.Cut(target, " ")
							a, err := tr.RoundTrip(testkit.Must(http.NewRequest(method, "https://"+at+path, nil)))
							if err != nil {
								t.Fatal(err)
							}
							if content(t, a); a.StatusCode != want || (a.ProtoMajor == 2) != http2 {
								t.Errorf("%s over %s: %s, want %d", target, a.Proto, a.Status, want)
							}
						}
					}
				}
			})
		}
	}
}

// Where a certificate is enough, it takes the place of a password, and without one the password
// is asked for.
func TestCertificateOrPassword(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.121")
	own, friend := testkit.NewIdentity(ip), testkit.NewIdentity("friend")
	s := newStage(t)
	at := freeport.At(t, ip)
	realm := strings.Replace(s.realm("Basic", ""), "<login-modules>", "<login-modules><login-module><type>kz:certificate</type><success>sufficient</success></login-module>", 1)
	start(t, strings.Replace(realm, "<security>", "<security>"+store(t, "keystore", own)+store(t, "truststore", friend), 1)+
		s.directory("https://"+at+"/", "<ssl.verify-client>optional</ssl.verify-client>", strings.Replace(ofThem, "machines", "demo", 1)))
	for _, c := range []struct {
		id     *testkit.Identity
		user   string
		status int
	}{{friend, "", 200}, {nil, "joe", 200}, {nil, "", 401}, {nil, "eve", 401}} {
		tr := &http.Transport{TLSClientConfig: showing(own, c.id)}
		defer tr.CloseIdleConnections()
		r := testkit.Must(http.NewRequest("GET", "https://"+at+"/page.html", nil))
		if c.user != "" {
			r.SetBasicAuth(c.user, "welcome")
		}
		a, err := tr.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		if content(t, a); a.StatusCode != c.status {
			t.Errorf("certificate %v, user %q: %s, want %d", c.id != nil, c.user, a.Status, c.status)
		}
	}
}

// The certificate of a proxy that speaks for its clients is that of none of them, whatever they
// have it say.
func TestCertificateOfProxy(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.122")
	own, proxy := testkit.NewIdentity(ip), testkit.NewIdentity("proxy")
	s := newStage(t)
	at := freeport.At(t, ip)
	const options = "<ssl.verify-client>required</ssl.verify-client><kz:trusted.proxies>127.0.0.1</kz:trusted.proxies>"
	start(t, "<security>"+store(t, "keystore", own)+store(t, "truststore", proxy)+machines+"</security>"+
		strings.ReplaceAll(echoAt("echo", "wss://"+at+"/echo", options), "</service>", ofThem+"</service>")+s.directory("https://"+at+"/", options, ofThem))
	for _, lines := range []http.Header{
		{}, {"X-Forwarded-For": {"192.0.2.1"}}, {"X-Forwarded-For": {"192.0.2.1"}, "Forwarded": {"for=192.0.2.2"}}, {"X-Forwarded-For": {"127.0.0.1"}},
	} {
		tr := &http.Transport{TLSClientConfig: showing(own, proxy)}
		defer tr.CloseIdleConnections()
		for _, path := range []string{"/page.html", "/echo"} {
			r := testkit.Must(http.NewRequest("GET", "https://"+at+path, nil))
			r.Header = lines.Clone()
			if path == "/echo" {
				for _, l := range upgradeHeaders {
					name, value, _ := strings.Cut(l, ": ")
					r.Header.Set(name, value)
				}
			}
			a, err := tr.RoundTrip(r)
			if err != nil {
				t.Fatal(err)
			}
			if a.Body.Close(); a.StatusCode != 403 {
				t.Errorf("%s with %v: %s", path, lines, a.Status)
			}
		}
	}
}

// Nor is the certificate of a member that relays a request that of its client.
func TestCertificateOfRelay(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.129")
	own, member := testkit.NewIdentity(ip), testkit.NewIdentity("member")
	s := newStage(t)
	at := freeport.At(t, ip)
	start(t, "<security>"+store(t, "keystore", own)+store(t, "truststore", member)+machines+"</security>"+
		s.directory("https://"+at+"/", "<ssl.verify-client>required</ssl.verify-client>", ofThem))
	for says, want := range map[string]int{"": 200, "none": 403} {
		tr := &http.Transport{TLSClientConfig: showing(own, member)}
		defer tr.CloseIdleConnections()
		r := testkit.Must(http.NewRequest("GET", "https://"+at+"/page.html", nil))
		if says != "" {
			r.Header.Set(front.RelayedClient, says)
		}
		a, err := tr.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		if content(t, a); a.StatusCode != want {
			t.Errorf("relay says %q: %s, want %d", says, a.Status, want)
		}
	}
}

// A client that is relayed to another member is known there by its own certificate, and by no
// other. Without a cluster key members have no reason to believe each other: it stays where
// it is.
func TestCertificateLoginThroughBalancer(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for n, withKey := range []bool{true, false} {
		t.Run(fmt.Sprintf("key %v", withKey), func(t *testing.T) {
			ips := [2]string{fmt.Sprintf("127.0.%d.1", 92+n), fmt.Sprintf("127.0.%d.2", 92+n)}
			own, friend := testkit.NewIdentity("balancer.example.com", ips[0], ips[1]), testkit.NewIdentity("friend")
			key := ""
			if withKey {
				key = testkit.Must(conf.MakeKeyFile(filepath.Join(t.TempDir(), "cluster.key")))
			}
			p := &pair{t: t, ips: ips, port: freeport.New(t)}
			p.front = fmt.Sprintf("balancer.example.com:%d", p.port)
			gossip := freeport.New(t)
			for i, ip := range ips {
				services := strings.ReplaceAll(secured.Replace(spread(balanced(ip, p.port, "echo"))), "</wss.bind>", "</wss.bind><ssl.verify-client>optional</ssl.verify-client>")
				services = strings.Replace(services, "<type>echo</type>", "<type>echo</type><accept-options><ssl.verify-client>optional</ssl.verify-client></accept-options>"+ofThem, 1)
				p.gs[i] = startWith(t, new(testkit.Log), clusterOf(ip, gossip, key, hostPort(ips[0], gossip))+services+
					"<security>"+store(t, "keystore", own)+store(t, "truststore", own, friend)+machines+"</security>")
			}
			for i := range p.gs {
				p.eventuallyOffers(i, 0, 1)
			}
			const clients = 12
			connect := func() { mustEcho(t, ips[0], "wss://"+p.front+"/echo", overTLS(showing(own, friend)), plainClient) }
			for range clients {
				connect()
			}
			if withKey {
				p.connectUntilEachServes(1, connect)
			} else if there := p.gs[1].services.served(); there > 0 {
				t.Errorf("the other member serves %d of %d clients", there, clients)
			}
			for range clients {
				if _, err := dialAs(t, ips[0], "wss://"+p.front+"/echo", overTLS(trusting(own)), plainClient); err == nil {
					t.Error("a client without a certificate gets in")
				}
			}
		})
	}
}

// A voucher that is stolen on its way to a service opens no other.
func TestVoucherIsForOneService(t *testing.T) {
	v := login.NewVouchers([][]byte{[]byte("0123456789abcdef")})
	text := v.Voucher(login.RelayedClient{}, login.RequestTo([]byte("gw:443"), []byte("/echo"), []byte("key")), time.Now())
	for _, c := range []struct {
		target, host string
		ok           bool
	}{
		{"/echo", "gw:443", true}, {"/echo?x=/admin", "gw:443", true},
		{"/admin", "gw:443", false}, {"/echo", "other:443", false},
	} {
		var r http1.Request
		head := "GET " + c.target + " HTTP/1.1\r\nHost: " + c.host + "\r\nSec-WebSocket-Key: key\r\n" + front.RelayedClient + ": " + text + "\r\n\r\n"
		if _, err := r.Parse([]byte(head), http1.Limits{}); err != nil {
			t.Fatal(err)
		}
		if _, says, ok := v.Relayed(&r); !says || ok != c.ok {
			t.Errorf("%s at %s: believed: %v", c.target, c.host, ok)
		}
	}
}

// A back end is told by the gateway alone who its client is.
func TestBackEndLearnsUser(t *testing.T) {
	ip := freeport.Loopback("127.0.0.123")
	back := freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%q %q %q", r.Header["X-User"], r.Header["X_user"], r.Header["X-Roles"])
	}))
	defer back.Close()
	own, friend := testkit.NewIdentity(ip), testkit.NewIdentity("friend")
	at := freeport.At(t, ip)
	withRoles := strings.Replace(machines, "</success>", "</success><options><roles>common-name</roles></options>", 1)
	start(t, "<security>"+store(t, "keystore", own)+store(t, "truststore", friend)+withRoles+"</security><service><name>pages</name><accept>https://"+at+"/</accept><connect>"+back.URL+"/</connect>"+
		"<type>http.proxy</type><properties><kz:user.header>X-User</kz:user.header><kz:roles.header>X-Roles</kz:roles.header></properties>"+
		"<accept-options><ssl.verify-client>required</ssl.verify-client></accept-options>"+ofThem+"</service>")
	for _, http2 := range []bool{false, true} {
		tr := &http.Transport{TLSClientConfig: showing(own, friend), ForceAttemptHTTP2: http2}
		defer tr.CloseIdleConnections()
		r := testkit.Must(http.NewRequest("GET", "https://"+at+"/", nil))
		r.Header = http.Header{"X-User": {"admin"}, "X_User": {"admin"}, "X-Roles": {"admin"}}
		a, err := tr.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		if got := content(t, a); got != `["friend"] [] ["friend"]` {
			t.Errorf("over %s: back end was told %s", a.Proto, got)
		}
	}
}
