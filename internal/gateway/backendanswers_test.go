package gateway

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// headOf sends a request to at and returns the head of the answer as it came, without its Date.
func headOf(t *testing.T, at, request string) string {
	t.Helper()
	c, err := net.DialTimeout("tcp", at, patience)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(patience))
	io.WriteString(c, request)
	var head strings.Builder
	for r := bufio.NewReader(c); ; {
		line, err := r.ReadString('\n')
		if err != nil {
			t.Fatalf("behind %q: %v", head.String(), err)
		}
		if !strings.HasPrefix(line, "Date: ") {
			head.WriteString(line)
		}
		if line == "\r\n" {
			return head.String()
		}
	}
}

// Services that are an http.Handler write header names as the standards do.
func TestHeaderNames(t *testing.T) {
	ip := freeport.Loopback("127.0.0.66")
	s := newStage(t)
	at := freeport.At(t, ip)
	start(t, s.realm("Basic", "")+s.directory("http://"+at+"/", "", "<realm-name>demo</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>"))

	if got, want := headOf(t, at, "GET / HTTP/1.1\r\nHost: "+at+"\r\n\r\n"), "\r\nWWW-Authenticate: Basic "; !strings.Contains(got, want) {
		t.Errorf("directory: got %q, want %q in it", got, want)
	}
}

// A ws back end may send a proxy on, by its name too, as often as http.maximum.redirects says.
func TestWebSocketBackEndRedirects(t *testing.T) {
	ip := freeport.Loopback("127.0.0.67")
	echo := freeport.At(t, ip)
	start(t, "<service><name>echo</name><accept>ws://"+echo+"/echo</accept><type>echo</type></service>")
	var back *httptest.Server
	back = freeport.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/first" {
			_, port, _ := net.SplitHostPort(back.Listener.Addr().String())
			http.Redirect(w, r, "http://localhost:"+port+"/second", http.StatusFound)
			return
		}
		http.Redirect(w, r, "ws://"+echo+"/echo", http.StatusTemporaryRedirect)
	}))
	defer back.Close()
	proxy := func(redirects string) string {
		at := freeport.At(t, ip)
		start(t, "<service><name>proxy</name><accept>ws://"+at+"/</accept><connect>ws"+strings.TrimPrefix(back.URL, "http")+
			"/first</connect><type>proxy</type><connect-options><http.maximum.redirects>"+redirects+"</http.maximum.redirects></connect-options></service>")
		return "ws://" + at + "/"
	}
	mustEcho(t, ip, proxy("2"))
	c, err := dialAs(t, ip, proxy("1"))
	if err != nil {
		t.Fatal(err)
	}
	if got := closed(t, c); got == 1000 {
		t.Errorf("closed with %d behind one redirect too many", got)
	}
}

// The first redirects that lead to TLS, all at once, find what its servers are trusted by.
func TestBackEndRedirectsToTLS(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.71")
	id := testkit.NewIdentity(ip)
	sealed, at := freeport.At(t, ip), freeport.At(t, ip)
	start(t, "<security>"+store(t, "keystore", id)+"</security>"+echoAt("echo", "wss://"+sealed+"/echo", ""))
	back := freeport.NewServer(t, http.RedirectHandler("wss://"+sealed+"/echo", http.StatusFound))
	defer back.Close()
	start(t, "<security>"+store(t, "truststore", id)+"</security><service><name>proxy</name><accept>ws://"+at+"/</accept><connect>ws"+strings.TrimPrefix(back.URL, "http")+
		"/</connect><type>proxy</type><connect-options><http.maximum.redirects>1</http.maximum.redirects></connect-options></service>")
	var dials sync.WaitGroup
	var clients [8]*client.Conn
	for i := range clients {
		dials.Go(func() {
			var err error
			if clients[i], err = dialAs(t, ip, "ws://"+at+"/"); err != nil {
				t.Error(err)
			}
		})
	}
	dials.Wait()
	for _, c := range clients {
		if c != nil {
			echoes(t, c, "hello")
		}
	}
}

// A back end without TLS may redirect us to one that the truststore knows.
func TestHTTPBackEndRedirectsToTLS(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.74")
	id := testkit.NewIdentity("127.0.0.1")
	sealed := freeport.NewUnstartedServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "sealed") }))
	sealed.TLS = &tls.Config{Certificates: []tls.Certificate{id.Cert}}
	sealed.StartTLS()
	defer sealed.Close()
	back := freeport.NewServer(t, http.RedirectHandler(sealed.URL, http.StatusFound))
	defer back.Close()
	at := freeport.At(t, ip)
	start(t, "<security>"+store(t, "truststore", id)+"</security><service><name>proxy</name><accept>http://"+at+"/</accept><connect>"+back.URL+
		"/</connect><type>http.proxy</type><connect-options><http.maximum.redirects>1</http.maximum.redirects></connect-options></service>")
	if r := get(t, at, "/", at); r.StatusCode != 200 || body(t, r) != "sealed" {
		t.Errorf("got %v", r)
	}
}
