//go:build linux

package streams

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A session that ends with a close_notify is clean, and one whose last bytes are lost is not.
//
//ci:must-run // a TLS stream is logged as incomplete only if it has lost data
func TestCloseNotify(t *testing.T) {
	paths := findPrograms(t)
	openssl := harness.Installed(t, "openssl", "openssl")
	tree := harness.Kzfast(t)
	db := startPostgres(t, paths)
	for name, play := range map[string]func(*testing.T, string) error{
		"psql":                func(t *testing.T, program string) error { return passPsql(t, program, paths["psql"], db, oneProxy) },
		"psql-pair":           func(t *testing.T, program string) error { return passPsql(t, program, paths["psql"], db, pair) },
		"padded-close-notify": func(t *testing.T, program string) error { return padCloseNotify(t, program, openssl) },
		"two-bytes":           loseTwoBytes,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if err := play(t, tree); err != nil {
				t.Error(err)
			}
		})
	}
}

// A chain is the gateways of a layout in front of a TCP server.
type chain struct{ *harness.Rig }

func startChain(t *testing.T, program string, l layout, accept transport, server string) chain {
	c := chain{harness.NewRig(t, l.gateways())}
	from, security := uri(accept, c.entrance()), ""
	if accept == tlsSocket {
		keystore, _ := harness.MakeCertificate(t, c.Members[0].IP)
		security = "<security><keystore><file>" + keystore + "</file></keystore></security>"
	}
	for i, m := range c.Members {
		to := "tcp://" + server
		if i+1 < len(c.Members) {
			to = uri(webSocket, c.Members[i+1].Addr())
		}
		m.Program = program
		c.Run(i, service(from, to)+security+harness.Elements("kz:gateway", harness.Elements("kz:access.log", c.accessLog(m))))
		from, security = to, ""
	}
	return c
}

func (c chain) entrance() string { return c.Members[0].Addr() }

func (c chain) accessLog(m *harness.Member) string { return filepath.Join(c.Dir, m.Name+".access") }

// awaitSessions returns the access logs once each gateway has logged n sessions.
func (c chain) awaitSessions(n int) (logs string) {
	for _, m := range c.Members {
		var text []byte
		harness.Eventually(c.T, harness.Patience, func() bool {
			text, _ = os.ReadFile(c.accessLog(m))
			return strings.Count(string(text), "msg=session") >= n
		}, "%s does not log %d sessions", m.Name, n)
		logs += string(text)
	}
	return logs
}

// wantClean returns an error unless n sessions have ended without a loss, and without a failure that counts toward the
// alarm "fails repeatedly".
func (c chain) wantClean(n int) error {
	if logs := c.awaitSessions(n); strings.Contains(logs, "delivery=incomplete") {
		return fmt.Errorf("a clean session is incomplete:\n%s", logs)
	}
	for _, m := range c.Members {
		if text := m.Text(0); strings.Contains(text, "back end failed") {
			return fmt.Errorf("%s blames its backend:\n%s", m.Name, text)
		}
	}
	return nil
}

// passPsql runs queries whose TLS passes through. PostgreSQL mostly closes without reading psql's close_notify.
func passPsql(t *testing.T, program, psql string, db *postgres, l layout) error {
	const sessions = 30
	c := startChain(t, program, l, plainTCP, net.JoinHostPort(db.host, db.port))
	args := psqlArgs(c.Members[0].IP, harness.Itoa(c.Port), "tls")
	args[len(args)-1] += " sslmode=require"
	for range sessions {
		if got := harness.Output(t, exec.Command(psql, append(args, "--command", "select ssl from pg_stat_ssl where pid = pg_backend_pid()")...)); got != "t" {
			t.Fatalf("the session's ssl is %q", got)
		}
	}
	return c.wantClean(sessions)
}

// startGreeter returns gateways that end TLS, and close each client after a greeting. A single gateway would only half-close.
func startGreeter(t *testing.T, program string) chain {
	server := harness.NewServer(t, harness.FreeNetwork(t)+".1", func(c net.Conn) {
		defer c.Close()
		_, _ = io.WriteString(c, "bye\n")
	})
	return startChain(t, program, pair, tlsSocket, server.Addr)
}

// padCloseNotify has OpenSSL answer the gateway's close_notify with a padded one (RFC 8446 §5.4).
func padCloseNotify(t *testing.T, program, openssl string) error {
	c := startGreeter(t, program)
	if got := harness.Output(t, exec.Command(openssl, "s_client", "-quiet", "-tls1_3", "-record_padding", "512", "-connect", c.entrance())); got != "bye" {
		t.Fatalf("the client got %q", got)
	}
	return c.wantClean(1)
}

// loseTwoBytes sends a record with the size of a close_notify after the gateway has closed.
func loseTwoBytes(t *testing.T, program string) error {
	c := startGreeter(t, program)
	client, err := tls.Dial("tcp", c.entrance(), &tls.Config{InsecureSkipVerify: true})
	must(t, err)
	defer client.NetConn().Close()
	must(t, client.SetDeadline(harness.Deadline()))
	_, err = io.ReadAll(client)
	must(t, err)
	_, err = io.WriteString(client, "hi")
	must(t, err)
	client.NetConn().Close()
	if logs := c.awaitSessions(1); !strings.Contains(logs, "delivery=incomplete") {
		return fmt.Errorf("the loss is not logged:\n%s", logs)
	}
	return nil
}
