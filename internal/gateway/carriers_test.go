package gateway

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// KAAZING Gateway's schemes wsn, wsx and wse each leave one way to speak WebSocket; what is
// left out is not found.
func TestCarriers(t *testing.T) {
	ip := freeport.Loopback("127.0.0.61")
	port := freeport.New(t)
	at := hostPort(ip, port)
	start(t, fmt.Sprintf(`<service><name>e</name>
<accept>ws://%[1]s/all</accept><accept>wsn://%[1]s/native</accept><accept>wsx://%[1]s/extended</accept><accept>wse://%[1]s/emulated</accept>
<type>echo</type></service>`, at))
	for path, want := range map[string][3]int{
		"/all": {101, 101, 201}, "/native": {101, 101, 404}, "/extended": {404, 101, 404}, "/emulated": {404, 404, 201},
	} {
		got := [3]int{
			get(t, at, path, at, upgradeHeaders...).StatusCode,
			get(t, at, path, at, with(upgradeHeaders, "Sec-WebSocket-Protocol: x-kaazing-handshake")...).StatusCode,
			ask(t, at, "POST", path+"/;e/cb", at, "X-WebSocket-Version: wseb-1.0", "X-Sequence-No: 1", "Content-Length: 0").StatusCode,
		}
		if got != want {
			t.Errorf("%s: native, extended and emulated handshakes are answered %v, want %v", path, got, want)
		}
	}
}

// An echo of HTTP sends a request's content back as it comes, beside the WebSocket of the
// same URI, and is in the policy file of old plug-ins.
func TestEchoOverHTTP(t *testing.T) {
	ip := freeport.Loopback("127.0.0.62")
	at := freeport.At(t, ip)
	start(t, fmt.Sprintf(`<service><name>e</name><accept>http://%[1]s/echo</accept><accept>ws://%[1]s/echo</accept><type>echo</type>
<cross-site-constraint><allow-origin>*</allow-origin></cross-site-constraint></service>`, at))
	c, err := net.Dial("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(patience))
	in := bufio.NewReader(c)
	for range 2 { // on one connection
		fmt.Fprintf(c, "POST /echo HTTP/1.1\r\nHost: %s\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nfirst\r\n", at)
		r, err := http.ReadResponse(in, nil)
		if err != nil {
			t.Fatal(err)
		}
		first := make([]byte, 5)
		if _, err := io.ReadFull(r.Body, first); err != nil {
			t.Fatal(err)
		}
		io.WriteString(c, "7\r\n, last.\r\n0\r\n\r\n")
		if got := string(first) + body(t, r); r.StatusCode != 200 || got != "first, last." {
			t.Errorf("%s with %q", r.Status, got)
		}
	}
	if r := get(t, at, "/echo", at); r.StatusCode != 200 || body(t, r) != "" {
		t.Errorf("without content: %s", r.Status)
	}
	if policy := body(t, get(t, at, "/clientaccesspolicy.xml", at)); !strings.Contains(policy, `<resource path="/;post/echo"`) {
		t.Errorf("policy file: %s", policy)
	}
	mustEcho(t, ip, "ws://"+at+"/echo")
}

// Behind the balancer of a service that is not built here there is nobody: it is as if it
// were not there, and no operator is alarmed.
func TestUnservedBalancer(t *testing.T) {
	ip := freeport.Loopback("127.0.0.63")
	at := freeport.At(t, ip)
	g := start(t, fmt.Sprintf(`<service><name>b</name><accept>ws://%[1]s/jms</accept><type>balancer</type></service>
<service><name>jms</name><accept>ws://member:80/jms</accept><balance>ws://%[1]s/jms</balance><type>jms</type></service>`, at))
	for what, r := range map[string]*http.Response{
		"native":   get(t, at, "/jms", at, upgradeHeaders...),
		"emulated": ask(t, at, "POST", "/jms/;e/cb", at, "X-WebSocket-Version: wseb-1.0", "X-Sequence-No: 1", "Content-Length: 0"),
	} {
		if r.StatusCode != 404 {
			t.Errorf("%s: %s, want 404", what, r.Status)
		}
	}
	for name, n := range measuredBy(g.balancers.Measure) {
		if strings.Contains(name, "targets") || strings.Contains(name, "no_target") && n > 0 {
			t.Errorf("alerts look at %s, which is %v", name, n)
		}
	}
}
