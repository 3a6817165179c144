//go:build linux

package perimeter

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A Newcomer has a folder, and runs there what 'kzfast new' writes.
type Newcomer struct {
	T       *testing.T
	Dir     string
	Network string
	Port    string
	Members []string // addresses of the gateways that clients reach
	Flags   []string
	running []*harness.Process
	trust   *tls.Config // nil without TLS
}

// filesInside is where 'kzfast new' says which files the inner gateway needs.
var filesInside = regexp.MustCompile(`(?m)^Inside, behind the firewall: +(.*)$`)

func (n *Newcomer) Command(args ...string) string {
	n.T.Helper()
	cmd := exec.Command(harness.Kzfast(n.T), args...)
	cmd.Dir = n.Dir
	return harness.Output(n.T, cmd)
}

// Run writes a configuration with more flags, and starts it in the place of the one before. The inner gateway has
// a folder of its own, with nothing but the files that are named for it.
func (n *Newcomer) Run(file string, more ...string) {
	n.T.Helper()
	for _, p := range n.running {
		p.Kill()
	}
	said := n.Command(append(append([]string{"new", file}, n.Flags...), more...)...)
	n.running = nil
	for _, m := range n.Members {
		n.running = append(n.running, harness.Start(n.T, n.Dir, file+"-"+m, nil, harness.Kzfast(n.T), "-config", file, "-D", "member="+m))
	}
	for _, p := range n.running {
		p.WaitFor(harness.Started, 0, harness.Patience)
	}
	files := filesInside.FindStringSubmatch(said)
	if files == nil {
		return
	}
	inside := harness.TestFolder(n.T)
	for name := range strings.SplitSeq(files[1], ", ") {
		text, err := os.ReadFile(filepath.Join(n.Dir, name))
		if err == nil {
			err = os.WriteFile(filepath.Join(inside, name), text, 0o600)
		}
		if err != nil {
			n.T.Fatal(err)
		}
	}
	inner := harness.Start(n.T, inside, "inner", nil, harness.Kzfast(n.T), "-config", "inner.xml")
	n.T.Cleanup(func() {
		if n.T.Failed() {
			n.T.Logf("inside:\n%s\noutside:\n%s", inner.Tail(15), n.running[0].Tail(15))
		}
	})
	for _, p := range n.running {
		p.WaitFor("name bound", 0, harness.Patience)
	}
}

// dial connects from an address that no gateway has.
func (n *Newcomer) dial(addr string) (net.Conn, error) {
	c, err := harness.From(n.Network, 7)(addr)
	if err != nil || n.trust == nil {
		return c, err
	}
	return tls.Client(c, n.trust), nil
}

// Trusts has clients trust the certificate for development of a host.
func (n *Newcomer) Trusts(host string) {
	n.T.Helper()
	text, err := os.ReadFile(filepath.Join(n.Dir, host+"-ca.pem"))
	if err != nil {
		n.T.Fatal(err)
	}
	n.trust = &tls.Config{ServerName: host, RootCAs: x509.NewCertPool()}
	n.trust.RootCAs.AppendCertsFromPEM(text)
}

var newcomersLines = []string{"Cookie: user=ann; theme=dark", "Authorization: Bearer 123", "X-Forwarded-For: 192.0.2.1", "X-Own: yes", "Sec-WebSocket-Protocol: one, two"}

// Talk gives all that a WebSocket client learns at a member.
func (n *Newcomer) Talk(member, uri, origin string, greeted bool) (string, error) {
	c, r, err := harness.Knock(n.dial, member+":"+n.Port, uri, append([]string{"Origin: " + origin}, newcomersLines...)...)
	if err != nil {
		return "", err
	}
	defer c.Close()
	cookies := slices.DeleteFunc(r.Header["Set-Cookie"], func(c string) bool { return strings.Contains(c, "gwha-") }) // names a member
	seen := fmt.Sprintln(r.Status, cookies, r.Header["Sec-Websocket-Protocol"])
	if r.Status != http.StatusSwitchingProtocols {
		return seen, nil
	}
	read := func() error {
		op, payload, err := c.ReadFrame()
		seen += fmt.Sprintf("%d %s\n", op, payload)
		return err
	}
	if greeted {
		if err := read(); err != nil {
			return seen, err
		}
	}
	for _, op := range []byte{harness.OpText, byte(ws.OpBinary)} {
		if err := c.Send(op, []byte("hello")); err != nil {
			return seen, err
		}
		if err := read(); err != nil {
			return seen, err
		}
	}
	return seen, nil
}

// Fetch gives all that a browser learns of a page at a member.
func (n *Newcomer) Fetch(member, uri string) (string, error) {
	dial := func(context.Context, string, string) (net.Conn, error) { return n.dial(member + ":" + n.Port) }
	r, err := http.NewRequestWithContext(n.T.Context(), http.MethodPost, uri, strings.NewReader("a form"))
	if err != nil {
		return "", err
	}
	for _, line := range newcomersLines {
		name, value, _ := strings.Cut(line, ": ")
		r.Header.Add(name, value)
	}
	answer, err := (&http.Transport{DialContext: dial, DialTLSContext: dial, DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	return fmt.Sprintln(answer.StatusCode, answer.Header["Set-Cookie"], answer.Header["Location"], string(text)), err
}
