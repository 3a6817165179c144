//go:build linux

package proxy

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// httpProxy is a reverse proxy that lets no WebSocket through. One with a certificate waits for the end of
// each answer before it passes it on.
func httpProxy(t *testing.T, ip, to, certificate string) (addr string) {
	t.Helper()
	l, err := net.Listen("tcp4", ip+":0")
	if err != nil {
		t.Fatal(err)
	}
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(&url.URL{Scheme: "http", Host: to}) }}
	if certificate != "" {
		proxy.ModifyResponse = func(r *http.Response) error {
			all, err := io.ReadAll(r.Body)
			r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(all)), int64(len(all))
			return err
		}
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") != "" {
			http.Error(w, "no upgrades here", http.StatusBadRequest)
			return
		}
		proxy.ServeHTTP(w, r)
	})}
	if certificate != "" {
		go server.ServeTLS(l, certificate, certificate)
	} else {
		go server.Serve(l)
	}
	t.Cleanup(func() { server.Close() })
	return l.Addr().String()
}

// TestEmulatedBackEnd joins two gateways by wse:// through proxies that know only HTTP: one that
// passes content on as it comes, and one over TLS that waits for its end.
func TestEmulatedBackEnd(t *testing.T) { harness.BothWays(t, testEmulatedBackEnd) }

func testEmulatedBackEnd(t *testing.T) {
	r := harness.NewRig(t, 2)
	store, authority := harness.MakeCertificate(t, r.Members[0].IP, r.Network+".250")
	secure := fmt.Sprintf("%s:%d/echo", r.Members[0].IP, harness.FreePort())
	st := backend.NewStation(t, r.Network+".240")
	back := r.Run(0, "<security><keystore>"+harness.Elements("type", "PEM", "file", store)+"</keystore></security>"+
		harness.Svc("echo", "echo", "ws", "/echo", "<accept>wss://"+secure+"</accept>", "")+backend.BroadcastOf("/news", "tcp://"+st.Addr))
	passes, holds := httpProxy(t, r.Network+".250", back.Addr(), ""), httpProxy(t, r.Network+".250", back.Addr(), store)
	m := r.Run(1, "<security><truststore>"+harness.Elements("type", "PEM", "file", authority)+"</truststore></security>"+
		harness.ProxyTo("/tls", "wse+ssl://"+secure)+harness.ProxyTo("/passes", "wse://"+passes+"/echo")+harness.ProxyTo("/holds", "wse+ssl://"+holds+"/echo")+harness.ProxyTo("/native", "ws://"+passes+"/echo")+
		harness.ProxyTo("/either", "ws://"+passes+"/echo</connect><connect>wse://"+passes+"/echo")+
		backend.BroadcastOf("/news", "wse://"+passes+"/news"))

	if code, err := m.Connect(t, "/native").Ends(); code != 1013 {
		t.Errorf("an upgrade got through: %d, %v", code, err)
	}
	if err := m.Connect(t, "/either").Echo("by HTTP"); err != nil {
		t.Errorf("ws, else wse: %v", err)
	}
	var echoers []*backend.Echoer
	stop := make(chan struct{})
	for i, path := range []string{"/passes", "/tls", "/holds"} {
		e := backend.OverWebSocket(fmt.Sprint(path, " ", i), m.Connect(t, path))
		e.Result = make(chan error, 1)
		echoers = append(echoers, e)
		go e.Run(stop)
	}
	reader := m.Connect(t, "/news")
	st.Heard(1)
	m.WaitFor("back end connected", m.Began, harness.Patience)
	silent := m.Connect(t, "/passes")
	for _, text := range []string{"", "€", strings.Repeat("x", 100_000)} {
		if err := silent.Echo(text); err != nil {
			t.Fatalf("%d bytes: %v", len(text), err)
		}
	}
	for _, e := range echoers { // a reload does not keep what is still on its way to the back end
		harness.Eventually(t, harness.Patience, func() bool { return e.Heard.Next.Load() > 0 }, e.Name+" has no answer")
	}
	for range 3 {
		m.Reload()
	}
	st.Say([]byte("news"))
	_ = reader.SetReadDeadline(harness.Deadline())
	if p, err := reader.Next(); string(p) != "news" {
		t.Errorf("a subscriber heard %q, %v", p, err)
	}
	close(stop)
	for _, e := range echoers {
		if err := <-e.Result; err != nil {
			t.Errorf("%s: %v", e.Name, err)
		}
	}
	if n := strings.Count(m.Text(m.Began), " connections kept, none closed"); n != 3 {
		t.Errorf("%d of 3 reloads closed no connection", n)
	}
	if err := silent.Echo("still here"); err != nil {
		t.Error(err)
	}

	back.Kill()
	if code, err := silent.Ends(); code != 1012 {
		t.Errorf("closed with %d, %v when the back end was killed, want 1012", code, err)
	}
	if code, err := m.Connect(t, "/passes").Ends(); code != 1013 && code != 1012 {
		t.Errorf("closed with %d, %v without a back end", code, err)
	}
	r.LaunchAgain(back)
	back.WaitFor(harness.Started, back.Began, harness.Patience)
	if err := m.Connect(t, "/passes").Echo("again"); err != nil {
		t.Error(err)
	}
}

// A reload that meets connections to a back end in their TLS handshakes loses neither client nor message: at first that of
// the downstream is under way, then that of a message, too.
func TestReloadDuringHandshakes(t *testing.T) { harness.BothWays(t, testReloadDuringHandshakes) }

func testReloadDuringHandshakes(t *testing.T) {
	r := harness.NewRig(t, 2)
	store, authority := harness.MakeCertificate(t, r.Members[0].IP, r.Network+".250")
	secure := net.JoinHostPort(r.Members[0].IP, harness.Itoa(harness.FreePort()))
	var dialled atomic.Int32
	var shakes sync.RWMutex
	relay := harness.NewServer(t, r.Network+".250", func(c net.Conn) {
		defer c.Close()
		if dialled.Add(1) > 1 { // the first opens the conversation
			shakes.RLock()
			defer shakes.RUnlock()
		}
		far, err := net.Dial("tcp4", secure)
		if err != nil {
			t.Error(err)
			return
		}
		go func() {
			defer far.Close()
			_, _ = io.Copy(far, c)
		}()
		_, _ = io.Copy(c, far)
	})
	r.Run(0, "<security><keystore>"+harness.Elements("type", "PEM", "file", store)+"</keystore></security>"+
		harness.Svc("echo", "echo", "ws", "/echo", "<accept>wss://"+relay.Addr+"/echo</accept><accept-options><wss.bind>"+secure+"</wss.bind></accept-options>", ""))
	m := r.Run(1, "<security><truststore>"+harness.Elements("type", "PEM", "file", authority)+"</truststore></security>"+harness.ProxyTo("/tls", "wse+ssl://"+relay.Addr+"/echo"))
	shaking := func(connection int32) {
		t.Helper()
		harness.Eventually(t, harness.Patience, func() bool { return dialled.Load() == connection }, "connection %d is not dialled", connection)
	}

	shakes.Lock()
	c := m.Connect(t, "/tls")
	shaking(2)
	m.Reload()
	if harness.Execs(t) { // a new process dials again
		shaking(3)
	}
	if err := c.Send(0x01, []byte("said during a handshake")); err != nil {
		t.Fatal(err)
	}
	if harness.Execs(t) { // and lacks the idle connection that would carry the message
		shaking(4)
	}
	m.Reload()
	shakes.Unlock()
	_ = c.SetReadDeadline(harness.Deadline())
	if got, err := c.Next(); string(got) != "said during a handshake" {
		t.Errorf("heard %q, %v", got, err)
	}
	if err := c.Echo("and afterwards"); err != nil {
		t.Error(err)
	}
}
