package gateway

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// endTLS listens at addr and passes what comes over TLS on to the plain address to.
// Without config it greets in plain text.
func endTLS(t *testing.T, addr, to string, config *tls.Config) {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	if config != nil {
		l = tls.NewListener(l, config)
	}
	handle(t, l, func(c net.Conn) {
		if s, ok := c.(*tls.Conn); ok && s.Handshake() != nil {
			return
		} else if !ok {
			io.WriteString(c, "220 greetings\r\n")
			io.Copy(io.Discard, c)
			return
		}
		back, err := net.Dial("tcp", to)
		if err != nil {
			return
		}
		defer back.Close()
		go func() {
			io.Copy(back, c)
			back.Close()
		}()
		io.Copy(c, back)
	})
}

// A proxy reaches back ends over TLS, and says in the log why it does not.
func TestProxyOverTLS(t *testing.T) {
	t.Parallel()
	const ip = "127.0.0.1"
	here, user := testkit.NewIdentity("localhost"), testkit.NewIdentity("user")
	old, elsewhere := testkit.IdentityUntil(time.Now().Add(-time.Hour), "localhost"), testkit.NewIdentity("other.example.com")
	good := []tls.Certificate{here.Cert}
	stores := store(t, "keystore", user) + store(t, "truststore", here, old, elsewhere)
	plain := freeport.At(t, ip)
	echoServer(t, plain)
	for _, tt := range []struct {
		name    string
		back    *tls.Config // nil: no TLS there
		options string
		reason  string // in the log; "" when the back end is reached
	}{
		{name: "TLS 1.3", back: &tls.Config{Certificates: good, MinVersion: tls.VersionTLS13}},
		{name: "TLS 1.2", back: &tls.Config{Certificates: good, MaxVersion: tls.VersionTLS12}},
		{name: "client certificate", back: &tls.Config{Certificates: good, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: trusting(user).RootCAs}},
		{
			name: "no client certificate that fits", back: &tls.Config{Certificates: good, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: trusting(here).RootCAs},
			reason: "asks for a client certificate: the keystore has none that fits",
		},
		{name: "expired", back: &tls.Config{Certificates: []tls.Certificate{old.Cert}}, reason: "certificate expired on"},
		{name: "unknown authority", back: &tls.Config{Certificates: []tls.Certificate{testkit.NewIdentity("localhost").Cert}}, reason: "unknown authority"},
		{name: "wrong name", back: &tls.Config{Certificates: []tls.Certificate{elsewhere.Cert}}, reason: "not for localhost but for other.example.com"},
		{
			name: "no common version", back: &tls.Config{Certificates: good, MaxVersion: tls.VersionTLS12},
			options: "<ssl.protocols>TLSv1.3</ssl.protocols>", reason: "none of our TLS versions",
		},
		{name: "no TLS", reason: "does not speak TLS"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			schemes := []string{"ssl", "wss"}
			if tt.reason != "" {
				schemes = schemes[:1]
			}
			for _, scheme := range schemes {
				at, port, to := freeport.At(t, ip), freeport.New(t), plain
				uri := fmt.Sprintf("%s://localhost:%d", scheme, port)
				if scheme == "wss" {
					to, uri = freeport.At(t, ip), uri+"/echo"
					start(t, echoAt("echo", uri, "<ssl.encryption>disabled</ssl.encryption><wss.bind>"+to+"</wss.bind>"))
				}
				endTLS(t, hostPort(ip, port), to, tt.back)
				book := new(testkit.Log)
				startWith(t, book, "<security>"+stores+"</security><service><name>proxy</name><accept>ws://"+at+"/p</accept><connect>"+uri+"</connect>"+
					"<type>proxy</type><connect-options>"+tt.options+"</connect-options></service>")
				if tt.reason == "" {
					c := mustEcho(t, ip, "ws://"+at+"/p")
					sent, got := strings.Repeat("long", 20000), ""
					for write(t, c, sent); len(got) < len(sent); {
						got += read(t, c) // a raw stream has no messages
					}
					if got != sent {
						t.Errorf(integrity.Marker+"%s: echo of %d bytes is not what was sent", scheme, len(got))
					}
					continue
				}
				c, err := dialAs(t, ip, "ws://"+at+"/p")
				if err != nil {
					t.Fatal(err)
				}
				if code := closed(t, c); code == 1000 {
					t.Errorf("%s: client closed with 1000, as if all was well", scheme)
				}
				eventually(t, scheme+": log says "+tt.reason, func() bool { return strings.Contains(book.String(), tt.reason) })
			}
		})
	}
}

// A broadcast takes messages from back ends over TLS.
func TestBroadcastOverTLS(t *testing.T) {
	const ip = "127.0.0.1"
	id := testkit.NewIdentity("localhost")
	at := freeport.At(t, ip)
	l, err := tls.Listen("tcp", hostPort(ip, 0), &tls.Config{Certificates: []tls.Certificate{id.Cert}})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	start(t, "<security>"+store(t, "truststore", id)+"</security>"+fmt.Sprintf("<service><name>news</name><accept>ws://%s/news</accept><connect>ssl://localhost:%d</connect><type>broadcast</type></service>", at, l.Addr().(*net.TCPAddr).Port))
	back, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer back.Close()
	if err := back.(*tls.Conn).Handshake(); err != nil {
		t.Fatal(err)
	}
	c, err := dialAs(t, ip, "ws://"+at+"/news")
	if err != nil {
		t.Fatal(err)
	}
	io.WriteString(back, "news")
	if got := read(t, c); got != "news" {
		t.Errorf("got %q", got)
	}
}

// A client that follows no redirects is relayed over TLS to a member that is reached so,
// whose certificate is the one of all members.
func TestRelayOverTLS(t *testing.T) {
	t.Parallel()
	ips := [2]string{"127.0.61.1", "127.0.61.2"}
	id := testkit.NewIdentity("balancer.example.com", ips[0], ips[1])
	p := newPairOf(t, ips, func(_ int, services string) string {
		return secured.Replace(spread(services)) + "<security>" + store(t, "keystore", id) + "</security>"
	})
	p.connectUntilEachServes(4, func() { mustEcho(t, ips[0], "wss://"+p.front+"/echo", overTLS(trusting(id)), plainClient) })
}

// What the truststore holds now decides about each new connection to a TLS back end or login
// server.
func TestTrustStoreReachesBackEnds(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.125")
	back, other := testkit.NewIdentity("localhost"), testkit.NewIdentity("other")
	server := freeport.NewUnstartedServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Remote-User", "joe") }))
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // it is not trusted throughout
	server.TLS = &tls.Config{Certificates: []tls.Certificate{back.Cert}}
	server.StartTLS()
	defer server.Close()
	url := strings.Replace(server.URL, "127.0.0.1", "localhost", 1)
	plain, port := freeport.At(t, "127.0.0.1"), freeport.New(t)
	echoServer(t, plain)
	endTLS(t, hostPort("127.0.0.1", port), plain, &tls.Config{Certificates: []tls.Certificate{back.Cert}})

	trust := store(t, "truststore", other)
	_, file, _ := strings.Cut(trust, "<file>")
	file, _, _ = strings.Cut(file, "<")
	at := freeport.At(t, ip)
	start(t, "<security>"+trust+realmOfServer("own", "Basic", "kz:http", "<url>"+url+"</url>")+"</security>"+guarded(at, "own")+
		"<service><name>pages</name><accept>http://"+at+"/</accept><connect>"+url+"/</connect><type>http.proxy</type></service>"+
		"<service><name>stream</name><accept>ws://"+at+"/stream</accept>"+fmt.Sprintf("<connect>ssl://localhost:%d</connect>", port)+"<type>proxy</type></service>")
	works := map[string]func() bool{
		"http.proxy": func() bool { return get(t, at, "/", at).StatusCode == 200 },
		"login server": func() bool {
			return get(t, at, "/own", at, with(upgradeHeaders, "Authorization: Basic "+token("joe"))...).StatusCode == 101
		},
		"proxy": func() bool {
			c, err := dialAs(t, ip, "ws://"+at+"/stream")
			if err != nil {
				return false
			}
			if err := c.Write(t.Context(), client.Message{Data: []byte("hello")}); err != nil {
				return false // the back end was refused before
			}
			m, err := c.Read(t.Context())
			return err == nil && string(m.Data) == "hello"
		},
	}
	for i, id := range []*testkit.Identity{other, back, other, back} {
		if i > 0 {
			if err := os.WriteFile(file, id.PEM, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for name, try := range works {
			eventually(t, fmt.Sprintf("%s reached: %v", name, id == back), func() bool { return try() == (id == back) })
		}
	}
}

// A proxy whose back end can be connected, but not over TLS, is withdrawn until it can.
func TestRecoveryOverTLS(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.126")
	back := testkit.NewIdentity("localhost")
	port, heads := toldServer(t, "127.0.0.1", &tls.Config{Certificates: []tls.Certificate{back.Cert}})
	trust := store(t, "truststore", testkit.NewIdentity("other"))
	_, file, _ := strings.Cut(trust, "<file>")
	file, _, _ = strings.Cut(file, "<")
	at := freeport.At(t, ip)
	start(t, "<security>"+trust+"</security><service><name>stream</name><accept>ws://"+at+"/stream</accept>"+fmt.Sprintf("<connect>ssl://localhost:%d</connect>", port)+
		"<type>proxy</type><properties><maximum.recovery.interval>1</maximum.recovery.interval></properties><connect-options><kz:proxy.protocol>enabled</kz:proxy.protocol></connect-options></service>")
	status := func(want int) func() bool {
		return func() bool { return get(t, at, "/stream", at, upgradeHeaders...).StatusCode == want }
	}
	eventually(t, "the service is withdrawn", status(503))
	for head := range heads { // a client may have come before the first probe
		if head.Command.IsLocal() {
			break
		}
	}
	if err := os.WriteFile(file, back.PEM, 0o600); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the service is back", status(101))
}
