//go:build linux

package harness

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// A Listener is any subscriber: next is its next message.
type Listener struct {
	Name string
	Next func() (string, error)
}

// Subscribe makes one listener of each kind there is.
func (r *Rig) Subscribe(t *testing.T, m *Member, path string, ws int) (list []Listener) {
	for i := range ws {
		c := m.Connect(t, path)
		list = append(list, Listener{fmt.Sprintf("ws %d", i), func() (string, error) {
			_ = c.SetReadDeadline(Deadline())
			p, err := c.Next()
			return string(p), err
		}})
	}
	for _, kind := range VendorKinds {
		for _, native := range []bool{true, false} {
			c := r.Vendor(t, "ws://"+m.Addr()+path, vendorclient.Options{Kind: kind, NoNative: !native, Trace: NewSteps(t).Add})
			list = append(list, Listener{fmt.Sprintf("%v, native %v", kind, native), func() (string, error) {
				ctx, cancel := context.WithTimeout(r.Ctx, Patience)
				defer cancel()
				p, err := c.Receive(ctx)
				return string(p.Data), err
			}})
		}
	}
	for _, vendor := range []bool{true, false} {
		es := vendorclient.NewEventSource("http://"+m.Addr()+"/events"+path, vendorclient.EventSourceOptions{Vendor: vendor, Trace: NewSteps(t).Add})
		t.Cleanup(es.Close)
		if err := es.Open(r.Ctx); err != nil {
			t.Errorf("EventSource, vendor %v: %v", vendor, err)
			continue
		}
		list = append(list, Listener{fmt.Sprintf("EventSource, vendor %v", vendor), func() (string, error) {
			ctx, cancel := context.WithTimeout(r.Ctx, Patience)
			defer cancel()
			return es.Next(ctx)
		}})
	}
	return list
}

// ReadAll reads messages until one ends with mark, or the end.
func (c *WSConn) ReadAll(mark string) (n int64, found bool, err error) {
	for {
		_ = c.SetReadDeadline(Deadline())
		p, err := c.Next()
		if err != nil {
			return n, false, err
		}
		n += int64(len(p))
		if strings.HasSuffix(string(p), mark) {
			return n, true, nil
		}
	}
}

// ProxyTo is a proxy service on path with a back end.
func ProxyTo(path, connect string, properties ...string) string {
	body := "<connect>" + connect + "</connect>"
	more := ""
	if len(properties) > 0 {
		more = Props(properties...)
	}
	return Svc("proxy "+path, "proxy", "ws", path, body, more)
}

func TCPEcho(c net.Conn) {
	defer c.Close()
	io.Copy(c, c)
}

// RunEach starts the members of a cluster with configurations of their own.
func (r *Rig) RunEach(xml func(i int) string) {
	r.T.Helper()
	for i, m := range r.Members {
		cluster := fmt.Sprintf("<cluster><name>%s</name><accept>%s</accept>", r.Cluster, m.ID())
		for _, c := range r.Connects(i) {
			cluster += "<connect>" + c + "</connect>"
		}
		r.launch(m, cluster+"<kz:name>"+m.Name+"</kz:name>"+r.Settings+"</cluster>"+xml(i))
	}
	for _, m := range r.Members {
		m.WaitFor(Started, m.Began, Patience)
	}
}

// WSBackend is a WebSocket server of the test: it shakes hands, agrees to any
// subprotocol of ours, and gives the connection to serve.
func WSBackend(t *testing.T, ip string, serve func(req *http.Request, c *WSConn)) *Server {
	return NewServer(t, ip, func(raw net.Conn) {
		defer raw.Close()
		in := bufio.NewReader(raw)
		req, err := http.ReadRequest(in)
		if err != nil {
			return
		}
		if req.Header.Get("Upgrade") == "" { // a health check, which the gateway sends after it has lost a connection
			fmt.Fprint(raw, "HTTP/1.1 426 Upgrade Required\r\nContent-Length: 0\r\n\r\n")
			return
		}
		extra := ""
		if p := req.Header.Get("Sec-WebSocket-Protocol"); p != "" {
			extra = "Sec-WebSocket-Protocol: " + p + "\r\n"
		}
		fmt.Fprintf(raw, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n%s\r\n",
			AcceptOf(req.Header.Get("Sec-WebSocket-Key")), extra)
		serve(req, &WSConn{Conn: raw, In: in})
	})
}

// Pages is a directory service with one page, for the origin.
func (r *Rig) Pages(host string) string {
	r.T.Helper()
	dir := filepath.Join(r.Dir, "pages")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		r.T.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "index.html"), []byte("<!doctype html><title>e2e</title>"), 0o600); err != nil {
		r.T.Fatal(err)
	}
	return fmt.Sprintf("<service><name>pages %s</name><accept>http://%s:{port}/</accept><type>directory</type><properties><directory>file://%s</directory><welcome-file>index.html</welcome-file></properties>%s</service>\n",
		host, host, dir, Options("http.bind", "{ip}:{port}"))
}

// GuardedBy is a service and its realm, whose only login module has the given options.
func GuardedBy(realm, scheme, module, options string) (service, security string) {
	return Svc(realm, "echo", "wss", "/"+realm, "", "<realm-name>"+realm+"</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>"),
		"<realm><name>" + realm + "</name><authentication><http-challenge-scheme>" + scheme + "</http-challenge-scheme><login-modules><login-module><type>" +
			module + "</type><success>required</success><options>" + options + "</options></login-module></login-modules></authentication></realm>"
}

// EchoAlone writes the configuration of a gateway with an echo service, and answers its address.
func EchoAlone(t *testing.T) (file, addr string) {
	t.Helper()
	addr = fmt.Sprintf("%s.1:%d", FreeNetwork(t), FreePort())
	file = filepath.Join(TestFolder(t), "member.xml")
	text := `<gateway-config xmlns="http://xmlns.kaazing.org/2014/09/gateway"><service><name>echo</name><accept>ws://` + addr +
		`/echo</accept><type>echo</type></service></gateway-config>`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file, addr
}

// KnowsNews waits until each member sends clients to both.
func (r *Rig) KnowsNews() {
	r.T.Helper()
	for _, m := range r.Members {
		Eventually(r.T, Patience, func() bool {
			text := m.Text(m.Began)
			line, _, _ := strings.Cut(text[max(strings.LastIndex(text, "balance URI: sse://"), 0):], "\n")
			return strings.Contains(line, r.Members[0].Addr()) && strings.Contains(line, r.Members[1].Addr())
		}, "%s does not know both members", m.Name)
	}
}

// ExitFailed is the exit status of a gateway that could not start.
const ExitFailed = 255
