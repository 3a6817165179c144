package gateway

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// startLogged runs a gateway, and returns a function that waits for a line of its access log. No line may say "secret".
func startLogged(t *testing.T, services string) (wantLine func(pattern string)) {
	var log testkit.Log
	g, err := New(load(t, services), Options{Access: logs.NewAccessLog(&log, false)})
	if err == nil {
		err = g.Start(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if stopGateway(t, g); t.Failed() || strings.Contains(log.String(), "secret") {
			t.Errorf("the access log is:\n%s", &log)
		}
	})
	return func(pattern string) {
		t.Helper()
		line := regexp.MustCompile("(?m)" + pattern)
		eventually(t, "a line with "+pattern, func() bool { return line.MatchString(log.String()) })
	}
}

// sendAndLeave sends a request, and closes the connection when the response begins.
func sendAndLeave(t *testing.T, addr, request string) {
	c := testkit.Must(net.Dial("tcp", addr))
	defer func() { _ = c.Close() }()
	_ = c.SetDeadline(time.Now().Add(patience))
	_, _ = io.WriteString(c, request)
	if _, err := c.Read(make([]byte, 1)); err != nil {
		t.Error(err)
	}
}

func TestAccessLogNamesTheBackendWithItsTimeAndErrors(t *testing.T) {
	t.Parallel()
	at, dead, echo := localAddr(t), localAddr(t), localAddr(t)
	slow := freeport.NewServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-time.After(150 * time.Millisecond) }))
	defer slow.Close()
	connects := func(uris ...string) string {
		return "<connect>" + strings.Join(uris, "/</connect><connect>") + "/</connect>"
	}
	const forwards = "<connect-options><kz:connect.request>client</kz:connect.request></connect-options>"
	wantLine := startLogged(t, serviceXML("echo", "echo", "ws://"+echo+"/", "")+
		serviceXML("slow", "http.proxy", "http://"+at+"/slow/", connects("http://"+dead, slow.URL)+"<properties><kz:connect.weights>1,0</kz:connect.weights></properties>")+
		serviceXML("dead", "http.proxy", "http://"+at+"/dead/", connects("http://"+dead))+
		serviceXML("unknown", "http.proxy", "http://"+at+"/unknown/", connects("http://nowhere.invalid"))+
		serviceXML("ws", "proxy", "ws://"+at+"/ws/", connects("ws://"+dead, "ws://"+echo)+forwards)+
		serviceXML("deadws", "proxy", "ws://"+at+"/deadws/", connects("ws://"+dead)+forwards)+
		serviceXML("handover", "http.proxy", "http://"+at+"/handover/", connects("http://"+echo)+"<properties><kz:handover>any-end</kz:handover></properties>"))
	const upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
	const refusedOnce = ` backendSeconds=\S+ backendErrors=1 backendError=refused`
	for _, c := range []struct{ service, header, line, backend string }{
		{"slow", "", "status=200", "backend=" + slow.Listener.Addr().String() + ` backendSeconds=(0\.)?[1-9][\d.]* backendErrors=1 backendError=refused`},
		{"dead", "", "status=502", "backend=" + dead + refusedOnce},
		{"unknown", "", "status=502", "backendErrors=1 backendError=dns"},
		{"ws", upgrade, "status=101", "backend=" + echo + refusedOnce},
		{"ws", upgrade, "msg=session", "backend=" + echo + refusedOnce},
		{"deadws", upgrade, "status=502", "backend=" + dead + refusedOnce},
		{"handover", upgrade, "msg=session", "backend=" + echo + ` backendSeconds=\S+`},
	} {
		sendAndLeave(t, at, fmt.Sprintf("GET /%s/?secret HTTP/1.1\r\nHost: %s\r\nReferer: https://a.test/page?secret\r\n%s\r\n", c.service, at, c.header))
		wantLine(fmt.Sprintf(`%s .*service=%s\b.* host=%s referrer=https://a.test/page %s$`, c.line, c.service, at, c.backend))
	}
}

func TestAccessLogHasMalformedRequests(t *testing.T) {
	t.Parallel()
	at, id := localAddr(t), testkit.NewIdentity("127.0.0.1")
	wantLine := startLogged(t, serviceXML("site", "http.proxy", "https://"+at+"/", namedSite(t, "page", nil))+"<security>"+store(t, "keystore", id)+"</security>")
	for method, http2 := range map[string]bool{"GET": false, "DELETE": true} { // the method tells their lines apart
		transport := &http.Transport{TLSClientConfig: trusting(id), ForceAttemptHTTP2: http2, DisableKeepAlives: true}
		for _, c := range []struct {
			path, query, referrer string
			headers, status       int
		}{
			{"/a/../b", "secret", "", 0, 400},
			{"/long", strings.Repeat("secret", 1500), "", 0, 414},
			{"/many", "secret", "https://a.test/#secret", 300, 431},
			{"/user", "", "https://joe:secret@a.test/", 0, 200},
			{"/parameter", "", "https://a.test/;jsessionid=secret", 0, 200},
		} {
			r := testkit.Must(http.NewRequest(method, "https://"+at+c.path+"?"+c.query, nil))
			r.Header["Referer"], r.Header["X"] = []string{c.referrer}, make([]string, c.headers)
			res, err := transport.RoundTrip(r)
			if err != nil {
				t.Fatal(err)
			}
			if _ = res.Body.Close(); res.StatusCode != c.status || (res.ProtoMajor == 2) != http2 {
				t.Fatalf("%s: %s %s, want %d", c.path, res.Proto, res.Status, c.status)
			}
			wantLine(fmt.Sprintf(`method=%s path=%s status=%d .* client=127\.`, method, c.path, c.status))
		}
	}
	sendAndLeave(t, at, "GET /plain?secret HTTP/1.1\r\nHost: a.test\r\n\r\n")
	wantLine("path=/plain status=400 .* host=a.test$")
}
