package gateway

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// store is an element of that kind with all of ids in its file.
func store(t *testing.T, kind string, ids ...*testkit.Identity) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), kind+".pem")
	var all []byte
	for _, id := range ids {
		all = append(all, id.PEM...)
	}
	if err := os.WriteFile(file, all, 0o600); err != nil {
		t.Fatal(err)
	}
	return "<" + kind + "><type>PEM</type><file>" + file + "</file></" + kind + ">"
}

// trusting is a client's configuration that trusts ids alone.
func trusting(ids ...*testkit.Identity) *tls.Config {
	c := &tls.Config{RootCAs: x509.NewCertPool()}
	for _, id := range ids {
		c.RootCAs.AppendCertsFromPEM(id.PEM)
	}
	return c
}

// overTLS makes a client's options for [dialAs].
func overTLS(c *tls.Config) func(*client.Options) {
	return func(o *client.Options) { o.TLS = c }
}

func dialTLS(t *testing.T, addr string, c *tls.Config) *tls.Conn {
	t.Helper()
	s, err := tls.DialWithDialer(&net.Dialer{Timeout: patience}, "tcp", addr, c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	s.SetDeadline(time.Now().Add(patience))
	return s
}

// loopback is the identity of the gateways that [overBoth] starts.
var loopback = sync.OnceValue(func() *testkit.Identity { return testkit.NewIdentity("127.0.0.1", "localhost") })

// browser trusts them.
func browser() *http.Transport { return &http.Transport{TLSClientConfig: trusting(loopback())} }

var secured = strings.NewReplacer(">ws:", ">wss:", ">sse:", ">sse+ssl:", "<accept>http:", "<accept>https:", "ws.bind", "wss.bind", "http.bind", "https.bind")

// overBoth runs test with a gateway of config in plain text and with one over TLS.
func overBoth(t *testing.T, config string, test func(t *testing.T, running func(t *testing.T, backend int) string)) {
	t.Run("plain", func(t *testing.T) {
		test(t, func(t *testing.T, backend int) string { return runningWith(t, config, backend) })
	})
	t.Run("TLS", func(t *testing.T) {
		test(t, func(t *testing.T, backend int) string {
			over := strings.Replace(secured.Replace(config), "</gateway-config>", "<security>"+store(t, "keystore", loopback())+"</security></gateway-config>", 1)
			return strings.Replace(runningWith(t, over, backend), "http:", "https:", 1)
		})
	})
}

// ws and wss of one service stand side by side, with TLS 1.2 and 1.3.
func TestAcceptsOverTLS(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.81")
	id := testkit.NewIdentity("gateway.example.com", ip)
	plain, sealed, raw := freeport.At(t, ip), freeport.New(t), freeport.At(t, ip)
	uri := fmt.Sprintf("wss://gateway.example.com:%d/echo", sealed)
	g := start(t, "<security>"+store(t, "keystore", id)+"</security>"+
		"<service><name>echo</name><accept>ws://"+plain+"/echo</accept><accept>"+uri+"</accept><type>echo</type><accept-options><wss.bind>"+hostPort(ip, sealed)+"</wss.bind></accept-options></service>"+
		echoAt("raw", "ssl://"+raw, ""))
	mustEcho(t, ip, "ws://"+plain+"/echo")
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		c := trusting(id)
		c.MinVersion, c.MaxVersion = version, version
		ws := mustEcho(t, ip, uri, overTLS(c))
		echoes(t, ws, strings.Repeat("0123456789", 10_000))

		s := dialTLS(t, raw, c)
		sent := strings.Repeat("abc", 30_000)
		go io.WriteString(s, sent)
		got := make([]byte, len(sent))
		if _, err := io.ReadFull(s, got); err != nil || string(got) != sent {
			t.Errorf("%sssl accept: %v, the echo is not what was sent", integrity.MarkRead(err), err)
		}
		s.Close()
	}
	eventually(t, "only the WebSockets are left", func() bool { return g.Sessions() == 3 })
}

// What asks in plain text is told so; what says nothing, or nonsense, is closed.
func TestPlainRequestOverTLS(t *testing.T) {
	ip := freeport.Loopback("127.0.0.82")
	at := freeport.At(t, ip)
	start(t, "<security>"+store(t, "keystore", testkit.NewIdentity(ip))+"</security>"+echoAt("echo", "wss://"+at+"/echo", ""))
	r := get(t, at, "/echo", at, upgradeHeaders...)
	if got := body(t, r); r.StatusCode != 400 || got != "This port speaks TLS: use https or wss instead of http or ws.\n" {
		t.Errorf("%s %q, want 400 with one sentence", r.Status, got)
	}
	c, err := net.Dial("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(patience))
	io.WriteString(c, "\x00nonsense")
	if _, err := io.Copy(io.Discard, c); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the connection stays open")
	}
}

// A client gets the certificate for the host it names. One that names none has asked for an
// address: it gets the certificate for that, or else that of the accept.
func TestCertificateOfHost(t *testing.T) {
	const ip, known = "127.0.0.83", "127.0.0.84"
	freeport.NeedLoopback(t, ip, known)
	a, b, address := testkit.NewIdentity("a.example.com"), testkit.NewIdentity("*.example.org"), testkit.NewIdentity(known)
	port := freeport.New(t)
	bind := fmt.Sprintf("<wss.bind>%d</wss.bind>", port)
	start(t, "<security>"+store(t, "keystore", a, b, address)+"</security>"+
		echoAt("b", fmt.Sprintf("wss://b.example.org:%d/echo", port), bind)+echoAt("a", fmt.Sprintf("wss://a.example.com:%d/echo", port), bind))
	for _, c := range []struct {
		ip, name string
		want     *testkit.Identity
	}{{ip, "a.example.com", a}, {ip, "b.example.org", b}, {ip, "", b}, {known, "", address}, {known, "a.example.com", a}} {
		s := dialTLS(t, hostPort(c.ip, port), &tls.Config{ServerName: c.name, InsecureSkipVerify: true})
		if got := s.ConnectionState().PeerCertificates[0]; string(got.Raw) != string(c.want.Cert.Certificate[0]) {
			t.Errorf("a client of %s that names %q gets the certificate for %v", c.ip, c.name, got.Subject)
		}
	}
	for host, id := range map[string]*testkit.Identity{"a.example.com": a, "b.example.org": b} {
		mustEcho(t, ip, fmt.Sprintf("wss://%s:%d/echo", host, port), overTLS(trusting(id)))
	}
}

// A certificate and its key may have files of their own, without a key store.
func TestCertificateFiles(t *testing.T) {
	ip := freeport.Loopback("127.0.0.88")
	id := testkit.NewIdentity(ip)
	file := filepath.Join(t.TempDir(), "both.pem")
	if err := os.WriteFile(file, id.PEM, 0o600); err != nil {
		t.Fatal(err)
	}
	at := freeport.At(t, ip)
	start(t, "<security><kz:certificate><kz:file>"+file+"</kz:file><kz:key-file>"+file+"</kz:key-file></kz:certificate></security>"+echoAt("echo", "wss://"+at+"/echo", ""))
	mustEcho(t, ip, "wss://"+at+"/echo", overTLS(trusting(id)))
}

// The start fails when no certificate is for an accept's host, and kzfast check finds it before.
func TestNoCertificateForHost(t *testing.T) {
	cfg := load(t, "<security>"+store(t, "keystore", testkit.NewIdentity("a.example.com"))+"</security>\n"+
		echoAt("echo", "wss://b.example.com:8443/echo", "<wss.bind>127.0.0.1:8443</wss.bind>"))
	_, err := New(cfg, Options{})
	if err == nil {
		t.Fatal("the gateway is built")
	}
	for _, said := range []string{err.Error(), check.Files([]string{cfg.File}, conf.Options{}, false).String()} {
		for _, want := range []string{cfg.File + ":2:", "[T-6]", "wss://b.example.com:8443/echo", "no certificate for b.example.com"} {
			if !strings.Contains(said, want) {
				t.Errorf("%q does not name %s", said, want)
			}
		}
	}
}

func TestVerifyClient(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.84")
	own, friend, stranger := testkit.NewIdentity(ip), testkit.NewIdentity("friend"), testkit.NewIdentity("stranger")
	for _, c := range []struct {
		option string
		client *testkit.Identity
		ok     bool
	}{
		{"none", nil, true}, {"none", stranger, true},
		{"optional", nil, true}, {"optional", friend, true}, {"optional", stranger, false},
		{"required", nil, false}, {"required", friend, true}, {"required", stranger, false},
	} {
		at := freeport.At(t, ip)
		start(t, "<security>"+store(t, "keystore", own)+store(t, "truststore", friend)+"</security>"+
			echoAt("echo", "wss://"+at+"/echo", "<ssl.verify-client>"+c.option+"</ssl.verify-client>"))
		config := trusting(own)
		if c.client != nil {
			// Shown even if the server names other authorities.
			config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &c.client.Cert, nil }
		}
		if _, err := dialAs(t, ip, "wss://"+at+"/echo", overTLS(config)); (err == nil) != c.ok {
			t.Errorf("ssl.verify-client %s, certificate %v: %v", c.option, c.client != nil, err)
		}
	}
}

// Accepts of one address that is written in two ways, which conf cannot see, do not take
// each other's clients without the certificate that one of them requires.
func TestVerifyClientOnSharedSocket(t *testing.T) {
	port := freeport.New(t)
	own := testkit.NewIdentity("127.0.0.1", "localhost")
	cfg := parse(t, "<security>"+store(t, "keystore", own)+store(t, "truststore", own)+"</security>"+
		echoAt("open", fmt.Sprintf("wss://127.0.0.1:%d/open", port), "")+
		echoAt("closed", fmt.Sprintf("wss://localhost:%d/closed", port), "<ssl.verify-client>required</ssl.verify-client>"))
	if _, err := New(cfg, Options{}); err == nil || !strings.Contains(err.Error(), "differ in ssl.verify-client") {
		t.Errorf("New: %v, want the difference", err)
	}
}

// A balancer that asks for no certificate is no way around one that its balancee requires.
func TestVerifyClientBehindBalancer(t *testing.T) {
	const ip, behind = "127.0.0.117", "127.0.0.118"
	own := testkit.NewIdentity(ip, behind)
	port := freeport.New(t)
	front, back := hostPort(ip, port), hostPort(behind, port)
	start(t, "<security>"+store(t, "keystore", own)+store(t, "truststore", own)+"</security>"+
		"<service><name>balancer</name><accept>wss://"+front+"/echo</accept><type>balancer</type></service>"+
		"<service><name>echo</name><accept>wss://"+back+"/echo</accept><balance>wss://"+front+"/echo</balance><type>echo</type>"+
		"<accept-options><ssl.verify-client>required</ssl.verify-client></accept-options></service>")
	if _, err := dialAs(t, ip, "wss://"+front+"/echo", overTLS(trusting(own)), plainClient); err == nil {
		t.Error("a client without a certificate gets in")
	}
}

// Nor does a balancer lend its clients the certificate of its own member at another one.
func TestVerifyClientBehindRelay(t *testing.T) {
	t.Parallel()
	ips := [4]string{"127.0.88.1", "127.0.88.2", "127.0.88.3", "127.0.88.4"}
	own := testkit.NewIdentity(ips[:]...)
	port, gossip := freeport.New(t), freeport.New(t)
	front := hostPort(ips[0], port)
	member := func(ip, balancer string, book *testkit.Log) *Gateway {
		return startWith(t, book, clusterOf(ip, gossip, "", hostPort(ips[2], gossip))+
			"<security>"+store(t, "keystore", own)+store(t, "truststore", own)+"</security>"+
			"<service><name>balancer</name><accept>wss://"+front+"/echo</accept><type>balancer</type>"+
			"<accept-options><wss.bind>"+hostPort(balancer, port)+"</wss.bind></accept-options></service>"+
			"<service><name>echo</name><accept>wss://"+hostPort(ip, port)+"/echo</accept><balance>wss://"+front+"/echo</balance><type>echo</type>"+
			"<accept-options><ssl.verify-client>required</ssl.verify-client></accept-options></service>")
	}
	book := new(testkit.Log)
	g := member(ips[2], ips[0], new(testkit.Log))
	member(ips[1], ips[3], book)
	eventually(t, "the balancer knows both balancees", func() bool {
		n := 0
		for _, m := range g.members.Table.Snapshot() {
			n += len(m.Targets)
		}
		return n == 2
	})
	if _, err := dialAs(t, ips[0], "wss://"+front+"/echo", overTLS(trusting(own)), plainClient); err == nil {
		t.Error("a client without a certificate gets in")
	}
	eventually(t, "the relay is refused", func() bool { return strings.Contains(book.String(), "certificate") })
}

// A client that a changed trust store knows gets in without a restart.
func TestTrustStoreChanges(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.89")
	own, friend := testkit.NewIdentity(ip), testkit.NewIdentity("friend")
	trust := store(t, "truststore", own)
	at := freeport.At(t, ip)
	start(t, "<security>"+store(t, "keystore", own)+trust+"</security>"+
		echoAt("echo", "wss://"+at+"/echo", "<ssl.verify-client>required</ssl.verify-client>"))
	config := trusting(own)
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &friend.Cert, nil }
	enters := func() bool {
		_, err := dialAs(t, ip, "wss://"+at+"/echo", overTLS(config))
		return err == nil
	}
	if enters() {
		t.Fatal("an unknown client gets in")
	}
	_, file, _ := strings.Cut(trust, "<file>")
	file, _, _ = strings.Cut(file, "<")
	if err := os.WriteFile(file, friend.PEM, 0o600); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the client gets in", enters)
}

// ssl.protocols and ssl.ciphers decide what is agreed on.
func TestVersionsAndCiphers(t *testing.T) {
	ip := freeport.Loopback("127.0.0.85")
	id := testkit.NewIdentity(ip)
	at := freeport.At(t, ip)
	start(t, "<security>"+store(t, "keystore", id)+"</security>"+
		echoAt("echo", "wss://"+at+"/echo", "<ssl.ciphers>ECDHE-ECDSA-AES256-GCM-SHA384</ssl.ciphers><ssl.protocols>TLSv1.2</ssl.protocols>"))
	s := dialTLS(t, at, trusting(id)).ConnectionState()
	if s.Version != tls.VersionTLS12 || s.CipherSuite != tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384 {
		t.Errorf("agreed on %s with %s", tls.VersionName(s.Version), tls.CipherSuiteName(s.CipherSuite))
	}
	newer := trusting(id)
	newer.MinVersion = tls.VersionTLS13
	if _, err := tls.Dial("tcp", at, newer); err == nil {
		t.Error("TLS 1.3 was agreed on")
	}
}

// A list of suites that nobody should speak any more keeps no client out.
func TestCiphersOfAnotherAge(t *testing.T) {
	ip := freeport.Loopback("127.0.0.87")
	id := testkit.NewIdentity(ip)
	at := freeport.At(t, ip)
	start(t, "<security>"+store(t, "keystore", id)+"</security>"+echoAt("echo", "wss://"+at+"/echo", "<ssl.ciphers>LOW,SSL_RSA_WITH_RC4_128_MD5,!ADH</ssl.ciphers>"))
	client := trusting(id)
	client.MaxVersion = tls.VersionTLS12
	mustEcho(t, ip, "wss://"+at+"/echo", overTLS(client))
}

// Without options neither an old suite nor the most expensive curve can be chosen.
func TestDefaultCiphers(t *testing.T) {
	ip := freeport.Loopback("127.0.0.86")
	id := testkit.NewIdentity(ip)
	at := freeport.At(t, ip)
	start(t, "<security>"+store(t, "keystore", id)+"</security>"+echoAt("echo", "wss://"+at+"/echo", ""))
	old, costly := trusting(id), trusting(id)
	old.MaxVersion, old.CipherSuites = tls.VersionTLS12, []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA}
	costly.CurvePreferences = []tls.CurveID{tls.CurveP521}
	for what, c := range map[string]*tls.Config{"CBC": old, "P-521": costly} {
		if s, err := tls.Dial("tcp", at, c); err == nil {
			s.Close()
			t.Errorf("%s was agreed on", what)
		}
	}
}

// A client that names no protocol, or one of HTTP, is served; pages and WebSockets share
// a kept-alive connection.
func TestOneConnectionOverTLS(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.86")
	s := newStage(t)
	if err := os.WriteFile(filepath.Join(s.web, "a.txt"), []byte("a page"), 0o600); err != nil {
		t.Fatal(err)
	}
	id := testkit.NewIdentity(ip)
	at := freeport.At(t, ip)
	start(t, "<security>"+store(t, "keystore", id)+"</security>"+s.directory("https://"+at+"/", "", "")+echoAt("echo", "wss://"+at+"/echo", ""))
	for _, protocols := range [][]string{nil, {"http/1.1"}} {
		config := trusting(id)
		config.NextProtos = protocols
		c := dialTLS(t, at, config)
		r := bufio.NewReader(c)
		for range 3 {
			fmt.Fprintf(c, "GET /a.txt HTTP/1.1\r\nHost: %s\r\n\r\n", at)
			page, err := http.ReadResponse(r, nil)
			if err != nil || page.StatusCode != 200 || body(t, page) != "a page" {
				t.Fatalf("page: %v, %v", page, err)
			}
		}
		fmt.Fprintf(c, "GET /echo HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", at, strings.Join(upgradeHeaders, "\r\n"))
		ws, err := http.ReadResponse(r, nil)
		if err != nil || ws.StatusCode != 101 {
			t.Fatalf("upgrade on the same connection: %v, %v", ws, err)
		}
		io.WriteString(c, "\x81\x82\x00\x00\x00\x00hi")
		expect(t, r, "\x81\x02hi")
	}
}

// A client that comes over TLS is sent on over TLS, with cookies for TLS alone, or
// served where it is.
func TestBalancingOverTLS(t *testing.T) {
	t.Parallel()
	ips := [2]string{"127.0.87.1", "127.0.87.2"}
	id := testkit.NewIdentity("balancer.example.com", ips[0], ips[1])
	p := newPairOf(t, ips, func(_ int, services string) string {
		return secured.Replace(services) + "<security>" + store(t, "keystore", id) + "</security>"
	})
	config := trusting(id)
	config.ServerName = "balancer.example.com"
	c := dialTLS(t, hostPort(ips[0], p.port), config)
	fmt.Fprintf(c, "GET /echo HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", p.front, strings.Join(with(upgradeHeaders, follows), "\r\n"))
	r, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	cookie := r.Header.Get("Set-Cookie")
	if to := r.Header.Get("Location"); r.StatusCode != 302 || !strings.HasPrefix(to, "https://127.0.87.") || !strings.HasPrefix(cookie, "__Host-") || !strings.Contains(cookie, "; Secure") {
		t.Errorf("%s to %q with cookie %q", r.Status, to, cookie)
	}
	for name, edit := range map[string]func(*client.Options){
		"302": func(*client.Options) {}, "directive": func(o *client.Options) { o.InBand = true }, "plain client": plainClient,
	} {
		t.Run(name, func(t *testing.T) {
			for range 6 {
				mustEcho(t, ips[0], "wss://"+p.front+"/echo", overTLS(trusting(id)), edit, func(o *client.Options) {
					o.DialContext = new(net.Dialer).DialContext
				})
			}
		})
	}
}

// Pages come over HTTP/2 to a client that wants it, and on the same connection what
// loops serve: an emulated WebSocket, a cookie helper.
func TestHTTP2(t *testing.T) {
	overBoth(t, emulationConfig, func(t *testing.T, running func(*testing.T, int) string) {
		noLeaks(t)
		url := running(t, 9)
		tr := browser()
		tr.ForceAttemptHTTP2 = true
		t.Cleanup(tr.CloseIdleConnections)
		send := func(method, target, text string) *http.Response {
			r, err := http.NewRequest(method, target, strings.NewReader(text))
			if err != nil {
				t.Fatal(err)
			}
			r.Header.Set("Cookie", "a=b")
			a, err := tr.RoundTrip(r)
			if err != nil {
				t.Fatalf("%s %s: %v", method, target, err)
			}
			if want := strings.HasPrefix(url, "https"); (a.ProtoMajor == 2) != want {
				t.Errorf("%s answered over %s", target, a.Proto)
			}
			return a
		}
		for range 3 {
			for path, want := range map[string]string{
				"/": "<p>hello", "/echo/;e/cookies": "a=b", "/clientaccesspolicy.xml": "<?xml", "/none.html": "<html>",
			} {
				if got := content(t, send("GET", url+path, "")); !strings.HasPrefix(got, want) {
					t.Errorf("%s answered %q, want %q", path, got, want)
				}
			}
		}
		lines := strings.Split(content(t, send("POST", url+"/echo/;e/cbm", ">|<")), "\n")
		down := send("GET", lines[1], "")
		defer down.Body.Close()
		expect(t, down.Body, "\x0100\xff")
		for _, s := range []string{"one", strings.Repeat("two", 30_000)} {
			if a := send("POST", lines[0], string(wse.AppendReconnect(message(s)))); a.StatusCode != 200 {
				t.Fatalf("upstream answered %s", a.Status)
			}
			expect(t, down.Body, string(message(s)))
		}
	})
}

// A client that has chosen HTTP/2 and says nothing does not use up the time of a stop.
func TestStopWithSilentHTTP2Client(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.119")
	own := testkit.NewIdentity(ip)
	at := freeport.At(t, ip)
	g, err := New(load(t, "<security>"+store(t, "keystore", own)+"</security><service><name>pages</name><accept>https://"+at+"/</accept>"+
		"<connect>http://127.0.0.1:9/</connect><type>http.proxy</type></service>"), Options{Logger: testLogger(t)})
	if err != nil {
		t.Fatal(err)
	}
	if err := g.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	config := trusting(own)
	config.NextProtos = []string{"h2"}
	dialTLS(t, at, config)
	eventually(t, "the client is there", func() bool {
		return g.listeners.HTTP2Conns() > 0
	})
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if err := g.Stop(ctx); err != nil {
		t.Error(err)
	}
}

// A member that is too busy to complete a TLS handshake and a request within the timeout of a probe still takes clients.
func TestSlowTLSPortPassesItsProbe(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.88")
	g := start(t, echoAt("echo", "ws://"+freeport.At(t, ip)+"/echo", ""))
	slow := testkit.Must(tls.Listen("tcp", hostPort(ip, 0), &tls.Config{Certificates: []tls.Certificate{testkit.NewIdentity(ip).Cert}}))
	handle(t, slow, func(c net.Conn) { _, _ = io.Copy(io.Discard, c) })
	eventually(t, "a probe to pass", func() bool {
		return g.members.Reach.Try(balance.Door{Host: ip, Port: uint16(slow.Addr().(*net.TCPAddr).Port), Secure: true}) == nil
	})
}

// A member whose clients come over TLS takes them as long as it answers, even if it wants a
// certificate; one whose process is stopped does not.
func TestDoorOverTLS(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.88")
	id := testkit.NewIdentity(ip)
	for _, verify := range []string{"none", "required"} {
		port := freeport.New(t)
		g := start(t, "<security>"+store(t, "keystore", id)+store(t, "truststore", id)+"</security>"+
			echoAt("echo", "wss://"+hostPort(ip, port)+"/echo", "<ssl.verify-client>"+verify+"</ssl.verify-client>"))
		// A check allows half a second, which a TLS handshake exceeds while other tests have the CPUs.
		eventually(t, "three checks in a row pass with ssl.verify-client "+verify, func() bool {
			for range 3 {
				err := g.members.Reach.Try(balance.Door{Host: ip, Port: uint16(port), Secure: true})
				if os.IsTimeout(err) {
					return false
				}
				if err != nil {
					t.Fatalf("ssl.verify-client %s: %v", verify, err)
				}
			}
			return true
		})
		stopped := testkit.Must(net.Listen("tcp", hostPort(ip, 0)))
		defer stopped.Close()
		if err := g.members.Reach.Try(balance.Door{Host: ip, Port: uint16(stopped.Addr().(*net.TCPAddr).Port), Secure: true}); err == nil {
			t.Error("a member that never answers seems to take clients")
		}
	}
}

// The log says why a client does not agree on TLS.
func TestFailedHandshakeIsLogged(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.90")
	at := freeport.At(t, ip)
	var book testkit.Log
	startWith(t, &book, "<security>"+store(t, "keystore", testkit.NewIdentity(ip))+"</security>"+echoAt("echo", "wss://"+at+"/echo", ""))
	if _, err := tls.Dial("tcp", at, trusting(testkit.NewIdentity(ip))); err == nil {
		t.Fatal("an unknown certificate is trusted")
	}
	eventually(t, "the reason in the log", func() bool {
		return strings.Contains(book.String(), `reason="the TLS handshake failed" client=127.0.0.1:`) && strings.Contains(book.String(), "bad certificate")
	})
}

// The session of a client of one member goes on at another that has the same key.
func TestSessionsResumeAtAnotherMember(t *testing.T) {
	t.Parallel()
	ips := [2]string{"127.0.91.1", "127.0.91.2"}
	id := testkit.NewIdentity("balancer.example.com", ips[0], ips[1])
	key := filepath.Join(t.TempDir(), "cluster.key")
	element, err := conf.MakeKeyFile(key)
	if err != nil {
		t.Fatal(err)
	}
	port, gossip := freeport.New(t), freeport.New(t)
	config := trusting(id)
	config.ServerName, config.ClientSessionCache = "balancer.example.com", tls.NewLRUClientSessionCache(1)
	for i, ip := range ips {
		startWith(t, new(testkit.Log), clusterOf(ip, gossip, element, hostPort(ips[0], gossip))+
			secured.Replace(balanced(ip, port, "echo"))+"<security>"+store(t, "keystore", id)+"</security>")
		c := dialTLS(t, hostPort(ip, port), config)
		fmt.Fprintf(c, "GET /none HTTP/1.1\r\nHost: x\r\n\r\n")
		if _, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil {
			t.Fatal(err)
		}
		if got := c.ConnectionState().DidResume; got != (i == 1) {
			t.Errorf("member %d: resumed %v", i, got)
		}
	}
}
