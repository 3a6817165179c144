//go:build linux

package harness

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// An sClient is "openssl s_client" on a WebSocket of an echo service. It sends what comes on
// its standard input, and obeys a letter at the front: K, k, R.
type sClient struct {
	*Process
	in *os.File
}

// NewSClient connects to addr, whose certificate authority is in a file.
func NewSClient(t *testing.T, addr, authority string, args ...string) *sClient {
	t.Helper()
	dir := TestFolder(t)
	pipe := filepath.Join(dir, "in")
	if err := unix.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	in, err := os.OpenFile(pipe, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { in.Close() })
	c := &sClient{Start(t, dir, "openssl", nil, "sh", "-c", fmt.Sprintf("exec %s s_client -connect %s -CAfile %s -verify_return_error -msg %s < in",
		Installed(t, "openssl", "openssl"), addr, authority, strings.Join(args, " "))), in}
	c.send("GET /echo HTTP/1.1\r\nHost: " + addr + "\r\n" + UpgradeLines + "\r\n")
	c.WaitFor(AcceptLine, 0, Patience)
	c.echo("hello")
	return c
}

func (c *sClient) send(s string) {
	c.T.Helper()
	if _, err := io.WriteString(c.in, s); err != nil {
		c.T.Fatal(err)
	}
}

func (c *sClient) echo(text string) {
	c.T.Helper()
	from := c.Mark()
	c.send(string(Frame(OpText, []byte(text))))
	c.WaitFor(text, from, Patience)
}

// KeyUpdates has the client change its key, and then ask for the member's next one.
func (c *sClient) KeyUpdates() {
	c.T.Helper()
	for i, step := range []struct{ command, shown string }{{"k\n", ">>> "}, {"K\n", "<<< "}, {"k\n", ">>> "}, {"K\n", "<<< "}} {
		from := c.Mark()
		c.send(step.command)
		c.WaitFor("KEYUPDATE", from, Patience)
		c.echo(fmt.Sprintf("under key %d", i))
		if want := step.shown + "TLS 1.3, Handshake [length 0005], KeyUpdate"; !strings.Contains(c.Text(from), want) {
			c.T.Errorf("no %q after %q:\n%s", want, step.command, c.Text(from))
		}
	}
}

// Renegotiate asks for another handshake, which must be refused.
func (c *sClient) Renegotiate() {
	c.T.Helper()
	from := c.Mark()
	c.send("R\n")
	c.Exit(Patience)
	if got := c.Text(from); !strings.Contains(got, "<<< TLS 1.2, Alert [length 0002], fatal") || strings.Contains(got, "<<< TLS 1.2, Handshake") {
		c.T.Errorf("renegotiation is not refused:\n%s", got)
	}
}

// A Visit is a WebSocket over TLS to one member.
type Visit struct {
	*client.Conn
	R      *Rig
	Issued string // serial number of the member's certificate
}

// DialOver waits until a member has a certificate for host that clients trust, and opens
// a WebSocket.
func (r *Rig) DialOver(m *Member, host string, port, secure int, roots *x509.CertPool) *Visit {
	r.T.Helper()
	v := &Visit{R: r}
	o := client.Options{
		Pong: Patience, // a busy machine must not look like a lost connection
		TLS: &tls.Config{RootCAs: roots, VerifyConnection: func(s tls.ConnectionState) error {
			v.Issued = s.PeerCertificates[0].SerialNumber.String()
			return nil
		}},
		LookupNetIP: func(context.Context, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr(m.IP)}, nil
		},
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, fmt.Sprintf("%s:%d", m.IP, secure))
		},
	}
	Eventually(r.T, Patience, func() bool {
		var err error
		v.Conn, err = client.Dial(r.Ctx, fmt.Sprintf("wss://%s:%d/echo", host, port), o)
		return err == nil
	}, "%s: no trusted certificate for %s", m.Name, host)
	r.T.Cleanup(func() { v.Close(1000, "") })
	return v
}

func (v *Visit) Echo(text string) {
	v.R.T.Helper()
	if err := v.Write(v.R.Ctx, client.Message{Data: []byte(text)}); err != nil {
		v.R.T.Fatal(err)
	}
	if got, err := v.Read(v.R.Ctx); err != nil || string(got.Data) != text {
		v.R.T.Fatalf("%secho %q, %v", integrity.MarkRead(err), got.Data, err)
	}
}

// MakeCertificate has kzfast make a key store for hosts, and what clients must trust.
func MakeCertificate(t *testing.T, hosts ...string) (store, authority string) {
	t.Helper()
	cmd := exec.Command(Kzfast(t), append([]string{"certs", "--make"}, hosts...)...)
	cmd.Dir = TestFolder(t)
	Output(t, cmd)
	store = filepath.Join(cmd.Dir, hosts[0])
	return store + ".pem", store + "-ca.pem"
}

// Hosts lists the addresses of the balancer and the members, for a certificate.
func (f *Fleet) Hosts() []string {
	list := []string{f.Network + ".100"}
	for _, m := range f.Members {
		list = append(list, m.IP)
	}
	return list
}

func ReadFile(t *testing.T, file string) []byte {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// UpgradeLines ask for a WebSocket; the answer holds acceptLine.
const (
	UpgradeLines = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
	AcceptLine   = "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo="
)

// DialerOverTLS trusts the authority in a file.
func DialerOverTLS(t *testing.T, authority string) Dialer {
	t.Helper()
	c := &tls.Config{RootCAs: x509.NewCertPool()}
	c.RootCAs.AppendCertsFromPEM(ReadFile(t, authority))
	return func(addr string) (net.Conn, error) {
		return tls.DialWithDialer(&net.Dialer{Timeout: DialTime}, "tcp4", addr, c)
	}
}

// ClusterKey makes a file for kz:key-file.
func ClusterKey(t *testing.T) string {
	t.Helper()
	key := filepath.Join(TestFolder(t), "cluster.key")
	if out, err := exec.Command(Kzfast(t), "keys", "--make", key).CombinedOutput(); err != nil {
		t.Fatalf("keys: %v\n%s", err, out)
	}
	return key
}
