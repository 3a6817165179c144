package gateway

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

// lastProbe is a probe that memberlist had under way at its end; it runs into its
// time limit first.
var lastProbe = goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode")

// lastLock ends some seconds after certmagic has given back a lock in its folder.
var lastLock = goleak.IgnoreAnyFunction("github.com/caddyserver/certmagic.keepLockfileFresh")

const patience = testkit.Patience

// document is a configuration around services.
func document(body string) string {
	return `<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">` + body + `</gateway-config>`
}

// load reads a configuration that must be in order.
func load(t testing.TB, body string) *conf.Config {
	t.Helper()
	cfg, faults := check.Load(writeConfig(t, body), conf.Options{})
	if cfg == nil {
		t.Fatalf("configuration refused:\n%v", faults)
	}
	return cfg
}

// parse is load without the checks that resolve addresses, for tests of the gateway's own checks.
func parse(t testing.TB, body string) *conf.Config {
	t.Helper()
	cfg, faults := conf.Load(writeConfig(t, body), conf.Options{})
	if cfg == nil {
		t.Fatalf("configuration refused:\n%v", faults)
	}
	return cfg
}

// loopbackHosts finds the loopback addresses with a port in a configuration.
var loopbackHosts = regexp.MustCompile(`(127\.[\d.]+):`)

// writeConfig skips the test if the configuration needs a loopback address that this machine lacks.
func writeConfig(t testing.TB, body string) string {
	t.Helper()
	for _, m := range loopbackHosts.FindAllStringSubmatch(body, -1) {
		freeport.NeedLoopback(t, m[1])
	}
	file := filepath.Join(t.TempDir(), "member.xml")
	if err := os.WriteFile(file, []byte(document(body)), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// start runs a gateway until the test ends.
func start(t testing.TB, body string) *Gateway {
	t.Helper()
	return run(t, load(t, body), testLogger(t))
}

// run is start with a configuration that has been read, and a log.
func run(t testing.TB, cfg *conf.Config, log *slog.Logger) *Gateway {
	t.Helper()
	g, err := New(cfg, Options{Logger: log})
	if err != nil {
		t.Fatal(err)
	}
	if err := g.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stopGateway(t, g) })
	return g
}

// pass has the event loops of g see a time limit pass, again and again until the test ends.
func pass(t testing.TB, g *Gateway, limit time.Duration) {
	var turning sync.WaitGroup
	turning.Go(func() {
		for t.Context().Err() == nil {
			g.listeners.Engine.Advance(limit)
			time.Sleep(5 * time.Millisecond)
		}
	})
	t.Cleanup(turning.Wait)
}

func stopGateway(t testing.TB, g *Gateway) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := g.Stop(ctx); err != nil {
		t.Errorf("stop: %v", err)
	}
}

func testLogger(t testing.TB) *slog.Logger {
	t.Helper()
	if !testing.Verbose() {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(testkit.Output(t), nil))
}

// serve has h answer HTTP at an address until the test ends.
func serve(t *testing.T, at string, h http.Handler) {
	t.Helper()
	l, err := net.Listen("tcp", at)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: h}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
}

// handle has fn serve each connection of l until the test ends.
func handle(t *testing.T, l net.Listener, fn func(c net.Conn)) {
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				fn(c)
			}()
		}
	}()
}

func hostPort(ip string, port int) string { return net.JoinHostPort(ip, strconv.Itoa(port)) }

func eventually(t *testing.T, what string, cond func() bool) {
	t.Helper()
	testkit.Eventually(t, what, cond)
}

// dialAs opens a WebSocket to uri, whose host is found at ip.
func dialAs(t *testing.T, ip, uri string, edit ...func(*client.Options)) (*client.Conn, error) {
	t.Helper()
	o := client.Options{
		Ping: -1, MaxRedirects: 3, AnswerTimeout: patience, HandshakeTimeout: patience,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			_, port, _ := net.SplitHostPort(address)
			return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(ip, port))
		},
		LookupNetIP: func(context.Context, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr(ip)}, nil
		},
	}
	for _, fn := range edit {
		fn(&o)
	}
	c, err := testkit.RetryIfStalled(t, func() (*client.Conn, error) {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		return client.Dial(ctx, uri, o)
	})
	if err == nil {
		t.Cleanup(func() { c.Close(1000, "") })
	}
	return c, err
}

// mustEcho opens a WebSocket and has a message echoed.
func mustEcho(t *testing.T, ip, uri string, edit ...func(*client.Options)) *client.Conn {
	t.Helper()
	c, err := dialAs(t, ip, uri, edit...)
	if err != nil {
		t.Fatalf("dial %s: %v", uri, err)
	}
	echoes(t, c, "hello")
	return c
}

func write(t *testing.T, c *client.Conn, text string) {
	t.Helper()
	if err := c.Write(t.Context(), client.Message{Data: []byte(text)}); err != nil {
		t.Fatal(err)
	}
}

// closed waits for the end of a WebSocket and gives the code.
func closed(t *testing.T, c *client.Conn) wsproto.Code {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for {
		_, err := c.Read(ctx)
		var end *client.CloseError
		if errors.As(err, &end) {
			return end.Code
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// closeCodes reads from all clients until they are closed. A client that fails or times out yields 0.
func closeCodes(t *testing.T, clients []*client.Conn) <-chan wsproto.Code {
	codes := make(chan wsproto.Code, len(clients))
	for _, c := range clients {
		go func() {
			var code wsproto.Code
			defer func() { codes <- code }() // also after t.Fatal
			code = closed(t, c)
		}()
	}
	return codes
}

func echoes(t *testing.T, c *client.Conn, text string) {
	t.Helper()
	write(t, c, text)
	if got := read(t, c); got != text {
		t.Fatalf(integrity.Marker+"echo %q, want %q", got, text)
	}
}

func read(t *testing.T, c *client.Conn) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	m, err := c.Read(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return string(m.Data)
}

// get sends one request with the given lines and reads the answer.
func get(t *testing.T, addr, target, host string, lines ...string) *http.Response {
	t.Helper()
	return ask(t, addr, "GET", target, host, lines...)
}

func ask(t *testing.T, addr, method, target, host string, lines ...string) *http.Response {
	t.Helper()
	c, err := net.DialTimeout("tcp", addr, patience)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(patience))
	request := method + " " + target + " HTTP/1.1\r\n"
	if host != "" {
		request += "Host: " + host + "\r\n"
	}
	for _, l := range lines {
		request += l + "\r\n"
	}
	if _, err := io.WriteString(c, request+"\r\n"); err != nil {
		t.Fatal(err)
	}
	r, err := http.ReadResponse(bufio.NewReader(c), &http.Request{Method: method})
	if err != nil {
		t.Fatalf("%s %s of %s: %v", method, target, host, err)
	}
	return r
}

func body(t *testing.T, r *http.Response) string {
	t.Helper()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// upgradeHeaders are the lines of a WebSocket handshake.
var upgradeHeaders = []string{
	"Upgrade: websocket", "Connection: Upgrade", "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
}

// follows is what a client says that wants to be redirected.
const follows = "Kz-Redirect: follow"

func with(lines []string, more ...string) []string {
	return append(append([]string(nil), lines...), more...)
}

// clusterOf is a cluster element for a member at ip that knows seeds.
func clusterOf(ip string, port int, more string, seeds ...string) string {
	s := fmt.Sprintf("<cluster><name>members</name><accept>tcp://%s:%d</accept>", ip, port)
	for _, seed := range seeds {
		s += "<connect>tcp://" + seed + "</connect>"
	}
	return s + more + "</cluster>"
}

// balanced is a balancer on ip with an echo service behind it, under path.
func balanced(ip string, port int, path string) string {
	uri := fmt.Sprintf("ws://balancer.example.com:%d/%s", port, path)
	return fmt.Sprintf("<service><name>%[1]s balancer</name><accept>%[2]s</accept><type>balancer</type><accept-options><ws.bind>%[3]s:%[4]d</ws.bind></accept-options></service>"+
		"<service><name>%[1]s</name><accept>ws://%[3]s:%[4]d/%[1]s</accept><balance>%[2]s</balance><type>echo</type></service>", path, uri, ip, port)
}

// spread has the balancers among services lead clients to the other members as well, whose connection
// ends at this one: by a tunnel.
func spread(services string) string {
	return strings.ReplaceAll(services, "<type>balancer</type>", "<type>balancer</type><properties><kz:balancer.policy>random</kz:balancer.policy></properties>")
}

// startWith runs a gateway that logs to the book until the test ends.
func startWith(t *testing.T, book *testkit.Log, body string) *Gateway {
	t.Helper()
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log:\n%s", book)
		}
	})
	return run(t, load(t, body), book.Logger())
}
