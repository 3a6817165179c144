//go:build linux

package cluster

import (
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// exampleConfig serves the URIs of the examples of protocol.md §4.5 on one
// loopback address: those of (a), three of (b), and for (c) a balancer whose
// only member has lost its back end.
func exampleConfig(f *harness.Fleet, dead string) harness.Config {
	at := func(i int) []harness.Setting {
		return []harness.Setting{{Name: "ws.bind", Text: fmt.Sprintf("%s.%d:%d", f.Network, i, f.Port)}}
	}
	pair := func(name, public, member string) []harness.ServiceElement {
		return []harness.ServiceElement{
			{Name: name + " balancer", Type: "balancer", Accepts: []string{public}, AcceptOptions: at(1),
				Properties: []harness.Setting{{Name: "kz:balancer.affinity", Text: "none"}, {Name: "kz:balancer.mode", Text: "redirect"}}},
			{Name: name, Type: "echo", Accepts: []string{member}, Balances: []string{public}, AcceptOptions: at(1)},
		}
	}
	c := harness.Config{Gateway: []harness.Setting{{Name: "kz:balance.port-mapping", Text: "allowed"}, {Name: "kz:server.header", Text: "Kaazing Gateway"}}}
	c.Services = append(c.Services, pair("a", "ws://balancer.example.com:8081/echo", "ws://node1.example.com:8081/echo")...)
	c.Services = append(c.Services, pair("b1", "ws://localhost:8001/echo", "ws://localhost:8001/echo1")...)
	c.Services = append(c.Services, pair("b2", "ws://balancer.example.com:8001/echo", "ws://node1.example.com:8001/echo")...)
	none := pair("c", "ws://balancer.example.com:8001/none", "ws://node1.example.com:8001/none")
	none[1].Type, none[1].Connects = "proxy", []string{"tcp://" + dead}
	none[1].Properties = []harness.Setting{{Name: "maximum.recovery.interval", Text: "1"}}
	c.Services = append(c.Services, none...)
	return c
}

// TestBalancerAnswersByteByByte compares what the balancer sends with the examples of
// protocol.md §4.5 byte by byte; only the date is set aside.
func TestBalancerAnswersByteByByte(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Members: 1})
	m := f.Members[0]
	m.Conf = exampleConfig(f, fmt.Sprintf("%s.9:%d", f.Network, f.Gossip))
	m.Start()
	m.WaitFor("service proxy unbound", 0, harness.Patience)

	const switching = "HTTP/1.1 101 Web Socket Protocol Handshake\r\n"
	for _, c := range []struct {
		name, host, target, head, frames string
	}{
		{"a", "balancer.example.com:8081", "/echo", "HTTP/1.1 302 Found\r\nDate: <date>\r\n" +
			"location: http://node1.example.com:8081/echo\r\nServer: Kaazing Gateway\r\nContent-Length: 0\r\n", ""},
		{"b", "localhost:8001", "/echo?.kl=Y", switching,
			"82 23 EF 83 BF 52" + hexOf("ws://localhost:8001/echo1?.kl=Y") + "88 02 03 E8"},
		{"b, 38 bytes", "balancer.example.com:8001", "/echo?.kl=Y", switching,
			"82 2A EF 83 BF 52" + hexOf("ws://node1.example.com:8001/echo?.kl=Y") + "88 02 03 E8"},
		{"b, 46 bytes", "balancer.example.com:8001", "/echo?.kl=Y&topic=a", switching,
			"82 32 EF 83 BF 52" + hexOf("ws://node1.example.com:8001/echo?.kl=Y&topic=a") + "88 02 03 E8"},
		{"c", "balancer.example.com:8001", "/none?.kl=Y", switching, "82 04 EF 83 BF 52 88 02 03 E8"},
		{"none for a plain client", "balancer.example.com:8001", "/none", "HTTP/1.1 503 Service Unavailable\r\n" +
			"Content-Type: text/html\r\nDate: <date>\r\nRetry-After: 1\r\nServer: Kaazing Gateway\r\nContent-Length: 71\r\n",
			hexOf("<html><head></head><body><h1>503 Service Unavailable</h1></body></html>")},
	} {
		t.Run(c.name, func(t *testing.T) {
			head, rest := rawAnswer(t, m.Addr(), harness.UpgradeRequest(c.host, c.target))
			head = harness.DateLine.ReplaceAllString(head, "Date: <date>\r")
			if strings.HasPrefix(c.head, switching) {
				head = head[:min(len(head), len(switching))]
			}
			if head != c.head {
				t.Errorf("head\n got %q\nwant %q", head, c.head)
			}
			if want := unhex(t, c.frames); string(rest) != string(want) {
				t.Errorf("behind the head\n got % X\nwant % X", rest, want)
			}
		})
	}
}

// TestRedirectSetsCookie shows where the affinity cookie stands in the 302.
func TestRedirectSetsCookie(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Members: 1})
	f.Start()
	m := f.Members[0]
	head, _ := rawAnswer(t, m.Addr(), harness.UpgradeRequest(f.Authority(), "/echo", harness.Follows))
	head = harness.DateLine.ReplaceAllString(head, "Date: <date>\r")
	cookie := regexp.MustCompile(`gwha-[\w-]{8}=1\.[0-9a-f]{2}\.[0-9a-f]{8}\.[\w-]{12}\.[\w-]{22}; Path=/echo; Max-Age=86400; HttpOnly\r`)
	head = cookie.ReplaceAllString(head, "<cookie>\r")
	want := "HTTP/1.1 302 Found\r\nDate: <date>\r\nlocation: " + strings.Replace(m.URI(), "ws:", "http:", 1) +
		"\r\nServer: kzfast\r\nSet-Cookie: <cookie>\r\nContent-Length: 0\r\n"
	if head != want {
		t.Errorf("head\n got %q\nwant %q", head, want)
	}
}

// rawAnswer sends a request and reads until the server closes: the lines of
// the head without the empty one, and what follows it.
func rawAnswer(t *testing.T, addr, request string) (head string, rest []byte) {
	t.Helper()
	c, err := harness.Plain(addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(harness.Patience))
	if _, err := io.WriteString(c, request); err != nil {
		t.Fatal(err)
	}
	var all []byte
	buf := make([]byte, 4096)
	for {
		n, err := c.Read(buf)
		all = append(all, buf[:n]...)
		if i := strings.Index(string(all), "\r\n\r\n"); i >= 0 && strings.HasSuffix(string(all[i+4:]), "\x88\x02\x03\xe8") {
			_, _ = c.Write(harness.Frame(harness.OpClose, []byte{0x03, 0xf3})) // 1011, as one of the vendor's scripts does
		}
		if strings.Contains(string(all), "\r\n\r\n") && !strings.HasPrefix(string(all), "HTTP/1.1 101 ") {
			_ = c.(*net.TCPConn).CloseWrite() // it would wait for another request
		}
		if err == io.EOF {
			break
		}
		if err != nil {
			t.Fatalf("after %q: %v", all, err)
		}
	}
	head, after, ok := strings.Cut(string(all), "\r\n\r\n")
	if !ok {
		t.Fatalf("no head in %q", all)
	}
	return head + "\r\n", []byte(after)
}

func hexOf(s string) string { return hex.EncodeToString([]byte(s)) }

func unhex(t *testing.T, s string) []byte {
	t.Helper()
	b, err := hex.DecodeString(strings.ReplaceAll(s, " ", ""))
	if err != nil {
		t.Fatal(err)
	}
	return b
}
