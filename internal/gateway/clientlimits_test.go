package gateway

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

func limitedEcho(accept, option, value string) string {
	return fmt.Sprintf("<service><name>echo</name><accept>%s</accept><type>echo</type><accept-options>"+
		"<kz:trusted.proxies>127.0.0.1</kz:trusted.proxies><%s>%s</%[2]s></accept-options></service>", accept, option, value)
}

func handshakeFor(t *testing.T, at, client string) *http.Response {
	t.Helper()
	r := get(t, at, "/", at, with(upgradeHeaders, "X-Forwarded-For: "+client)...)
	_ = r.Body.Close() // the connection stays open
	return r
}

func TestClientLimitsBehindAProxyHoldAcrossAReload(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		option, value, second string
		status                int
	}{
		{"kz:client.connections", "1", "2001:db8::2", 429},
		{"kz:client.handshake.rate", "1/hour", "2001:db8::2", 429},
		{"kz:client.deny", "192.0.2.0/24", "192.0.2.1", 403},
		{"kz:client.allow", "2001:db8::/32", "192.0.2.1", 403},
	} {
		at := localAddr(t)
		config := limitedEcho("ws://"+at+"/", c.option, c.value)
		g := startReloading(t, config)
		first := handshakeFor(t, at, "2001:db8::1").StatusCode
		g.reload(config)
		second, other := handshakeFor(t, at, c.second), handshakeFor(t, at, "2001:db8:1::1").StatusCode
		if first != 101 || other != 101 || second.StatusCode != c.status || (second.Header.Get("Retry-After") != "") != (c.status == 429) {
			t.Errorf("%s: got %d, %d %v, %d; want 101, %d, 101", c.option, first, second.StatusCode, second.Header, other, c.status)
		}
	}
}

// The proxy appends to X-Forwarded-For, and passes on a Forwarded header as its client wrote it.
func TestClientCannotHideFromNetworkListsBehindItsProxy(t *testing.T) {
	t.Parallel()
	for option, networks := range map[string]string{"kz:client.deny": "192.0.2.0/24", "kz:client.allow": "127.0.0.0/8,198.51.100.0/24"} {
		at := localAddr(t)
		start(t, limitedEcho("ws://"+at+"/", option, networks))
		for client, want := range map[string]int{
			"192.0.2.1\r\nForwarded: for=198.51.100.7":    403,
			"192.0.2.1\r\nForwarded: proto=https":         403,
			"192.0.2.1,":                                  403,
			"198.51.100.7\r\nForwarded: for=198.51.100.7": 101,
		} {
			if got := handshakeFor(t, at, client).StatusCode; got != want {
				t.Errorf("%s, X-Forwarded-For: %q: got %d, want %d", option, client, got, want)
			}
		}
	}
}

func TestClientLimitsOfAReloadApplyToConnectedClients(t *testing.T) {
	t.Parallel()
	at := localAddr(t)
	uri := "ws://" + at + "/"
	g := startReloading(t, limitedEcho(uri, "kz:client.connections", "unlimited"))
	a, b := mustEcho(t, "127.0.0.1", uri), mustEcho(t, "127.0.0.1", uri)
	g.reload(limitedEcho(uri, "kz:client.connections", "1"))
	echoes(t, b, "over the limit")
	if got := handshakeFor(t, at, "127.0.0.1").StatusCode; got != 429 {
		t.Errorf("a third client got %d, want 429", got)
	}
	g.reload(limitedEcho(uri, "kz:client.message.rate", "1/hour"))
	echoes(t, a, "one")
	write(t, a, "held")
	g.reload(limitedEcho(uri, "kz:client.message.rate", "off"))
	if got := read(t, a); got != "held" {
		t.Errorf("got %q after the limit was removed", got)
	}
	g.reload(limitedEcho(uri, "kz:client.deny", "all"))
	if code := closed(t, a); code != wsproto.CodePolicyViolation {
		t.Errorf("a denied client is closed with %d, want 1008", code)
	}
}

// All messages arrive in one read, and the limit lets half of them pass at once.
func TestClientLimitsPauseReadingAndDropNothing(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	var sent, want []byte
	for i := range 40 {
		sent = wsproto.AppendMaskedFrame(sent, wsproto.OpBinary, []byte{byte(i)}, [4]byte{1, 2, 3, 4})
		want = wsproto.AppendFrame(want, wsproto.OpBinary, []byte{byte(i)})
	}
	for _, c := range [][3]string{{"ws", "kz:client.message.rate", "20/s"}, {"ws", "kz:client.byte.rate", "140"}, {"tcp", "kz:client.byte.rate", "140"}} {
		at, book, head, tail := localAddr(t), new(testkit.Log), "", string(sent)
		startWith(t, book, limitedEcho(c[0]+"://"+at, c[1], c[2]))
		if c[0] == "ws" {
			head, tail = "GET / HTTP/1.1\r\nHost: "+at+"\r\n"+strings.Join(upgradeHeaders, "\r\n")+"\r\n\r\n", string(want)
		}
		conn, began := dialFrom(t, "127.0.0.1", at), time.Now()
		testkit.Must(io.WriteString(conn, head+string(sent)))
		_ = conn.(*net.TCPConn).CloseWrite()
		got, err := io.ReadAll(conn)
		if took := time.Since(began); err != nil || !strings.Contains(string(got), tail) || took < time.Second/2 || !strings.Contains(book.String(), c[1]) {
			t.Errorf("%v: after %v got %q, %v", c, took, got, err)
		}
	}
}

func TestClientLimitsCountStreamsOfHTTP2(t *testing.T) {
	t.Parallel()
	id, at, release := testkit.NewIdentity("127.0.0.1"), freeport.At(t, "127.0.0.1"), make(chan struct{})
	start(t, "<security>"+store(t, "keystore", id)+"</security><service><name>pages</name><accept>https://"+at+"/</accept>"+namedSite(t, "a", release)+
		"<type>http.proxy</type><accept-options><kz:client.connections>1</kz:client.connections></accept-options></service>")
	tr := &http.Transport{TLSClientConfig: trusting(id), ForceAttemptHTTP2: true}
	defer tr.CloseIdleConnections()
	status := func(path string) int {
		r := testkit.Must((&http.Client{Transport: tr, Timeout: patience}).Get("https://" + at + path))
		t.Cleanup(func() { _ = r.Body.Close() })
		if r.ProtoMajor != 2 {
			t.Errorf("served over %s", r.Proto)
		}
		return r.StatusCode
	}
	if first, second := status("/slow"), status("/"); first != 200 || second != 429 {
		t.Errorf("got %d and %d, want 200 and 429", first, second)
	}
	close(release)
	eventually(t, "the ended request is not counted", func() bool { return status("/") == 200 })
}
