//go:build linux

package compatibility

import (
	"bufio"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// everyday is a gateway with the services that people run, at addresses that begin with NET.
const everyday = `<gateway-config xmlns="http://xmlns.kaazing.org/2014/09/gateway">
<service><name>page</name><accept>http://NET.1:PORT/</accept><type>directory</type>
 <properties><directory>/</directory><welcome-file>index.html</welcome-file></properties>
 <cross-site-constraint><allow-origin>*</allow-origin></cross-site-constraint></service>
<service><name>away</name><accept>http://NET.1:PORT/away</accept><type>http.redirect</type>
 <properties><location>http://www.example.com/</location><status-code>302</status-code></properties></service>
<service><name>echo</name><accept>ws://NET.1:PORT/echo</accept><type>echo</type>
 <cross-site-constraint><allow-origin>http://www.example.com</allow-origin></cross-site-constraint></service>
<service><name>front</name><accept>ws://NET.1:PORT/front</accept><connect>ws://NET.1:PORT/echo</connect><type>proxy</type>
 <cross-site-constraint><allow-origin>*</allow-origin></cross-site-constraint></service>
<service><name>site</name><accept>http://NET.1:PORT/site/</accept><connect>http://NET.1:PORT/</connect><type>http.proxy</type>
 <cross-site-constraint><allow-origin>*</allow-origin></cross-site-constraint></service>
<service><name>balancer</name><accept>ws://NET.2:PORT/echo</accept><type>balancer</type></service>
<service><name>balanced</name><accept>ws://NET.3:PORT/echo</accept><balance>ws://NET.2:PORT/echo</balance><type>echo</type></service>
</gateway-config>`

// What programs ask such a gateway: the last number of its address, a method and a path, and kinds of lines.
var everydayRequests = []string{
	"1 GET /", "1 HEAD /", "1 GET /index.html?x=1", "1 GET /index.html part", "1 GET /folder", "1 GET /folder/", "1 GET /nothing", "1 POST /",
	"1 GET /site/index.html", "1 GET /site/index.html page", "1 GET /site/nothing", "1 OPTIONS /site/ page preflight", "1 GET /away", "1 GET /away/x",
	"1 GET /echo websocket", "1 GET /echo websocket page", "1 GET /echo websocket stranger", "1 GET /echo websocket kaazing", "1 GET /echo websocket protocol",
	"1 GET /echo websocket old", "1 GET /echo/x websocket", "1 GET /nothing websocket", "1 GET /front websocket", "1 GET /front websocket page",
	"1 POST /echo/;e/ct page emulated", "1 POST /echo/;e/cb page emulated", "1 POST /echo/;e/ctm page emulated", "1 POST /echo/;e/cbm page emulated",
	"1 GET /echo/;e/cookies page", "1 POST /front/;e/cb page emulated", "1 OPTIONS /echo/;e/cb page preflight",
	"2 GET /echo websocket kaazing", "2 GET /echo websocket follows", "2 POST /echo/;e/cb page emulated",
}

// requestLines are the kinds of lines.
var requestLines = map[string]string{
	"part":      "Range: bytes=1-3\r\n",
	"page":      "Origin: http://www.example.com\r\n",
	"stranger":  "Origin: http://www.example.org\r\n",
	"preflight": "Access-Control-Request-Method: POST\r\n",
	"websocket": "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n",
	"kaazing":   "Sec-WebSocket-Protocol: x-kaazing-handshake\r\n",
	"protocol":  "Sec-WebSocket-Protocol: chat\r\n",
	"follows":   "Kz-Redirect: follow, always\r\n",
	"old":       "Sec-WebSocket-Version: 8\r\n",
	"emulated":  "X-WebSocket-Version: wseb-1.0\r\nX-Sequence-No: 5\r\n",
}

// varyingFields have another value in each answer, or say how it is sent.
var varyingFields = []string{"Connection", "Content-Length", "Date", "Etag", "Expires", "Last-Modified", "Set-Cookie", "Vary", "Via"}

// Clients and pages are answered as by the latest release: with its status and its fields.
func TestReleasesRequests(t *testing.T) {
	t.Parallel()
	was, is := everydayAnswers(t, harness.Latest.Program(t)), everydayAnswers(t, harness.Kzfast(t))
	for i, request := range everydayRequests {
		for _, line := range was[i] {
			if line == "101 Web Socket Protocol Handshake" && !strings.HasSuffix(request, "kaazing") { // Only KAAZING's clients need it.
				line = "101 Switching Protocols"
			}
			if !slices.Contains(is[i], line) {
				t.Errorf("%s: %s answered\n%s\nand this tree answers\n%s", request, harness.Latest.Commit, strings.Join(was[i], "\n"), strings.Join(is[i], "\n"))
				break
			}
		}
	}
}

// everydayAnswers runs such a gateway, and gives its status and fields for each request.
func everydayAnswers(t *testing.T, program string) (answers [][]string) {
	t.Helper()
	dir, network, port := harness.TestFolder(t), harness.FreeNetwork(t), harness.Itoa(harness.FreePort())
	for name, text := range map[string]string{
		"conf/gateway.xml": strings.NewReplacer("NET", network, "PORT", port).Replace(everyday), "web/index.html": "hello", "web/folder/index.html": "hello",
	} {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	harness.Start(t, dir, "gateway", []string{"KZFAST_DEFAULTS=1.5"}, program, "-config", filepath.Join(dir, "conf/gateway.xml")).WaitFor(harness.Started, 0, harness.Patience)
	for _, request := range everydayRequests {
		words := strings.Fields(request)
		addr := network + "." + words[0] + ":" + port
		c, err := harness.Plain(addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		text := words[1] + " " + words[2] + " HTTP/1.1\r\nHost: " + addr + "\r\nContent-Length: 0\r\n"
		for _, kind := range words[3:] {
			text += requestLines[kind]
		}
		_ = c.SetDeadline(time.Now().Add(harness.Patience))
		if _, err := io.WriteString(c, text+"\r\n"); err != nil {
			t.Fatal(err)
		}
		res, err := http.ReadResponse(bufio.NewReader(c), &http.Request{Method: words[1]})
		if err != nil {
			t.Fatalf("%s: %v", request, err)
		}
		answer := []string{res.Status}
		for name, values := range res.Header {
			if !slices.Contains(varyingFields, name) {
				answer = append(answer, strings.NewReplacer(network, "NET", port, "PORT").Replace(name+": "+strings.Join(values, ",")))
			}
		}
		slices.Sort(answer)
		answers = append(answers, answer)
	}
	return answers
}
