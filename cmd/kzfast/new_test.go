//go:build linux

package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// connectLine is where 'kzfast new' says how to connect.
var connectLine = regexp.MustCompile(`(?m)^  .*(?:client|curl) (?:--cacert .+ )?(\S+://\S+)$`)

// A neighbour is a client that finds every host at one address, and trusts one authority.
type neighbour struct {
	at    string
	trust *tls.Config
}

func (n neighbour) dial(t *testing.T, uri string) (answer string, err error) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if strings.HasPrefix(uri, "http") {
		dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
			_, port, _ := net.SplitHostPort(addr)
			return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(n.at, port))
		}
		c := http.Client{Transport: &http.Transport{DialContext: dial, TLSClientConfig: n.trust, DisableKeepAlives: true}}
		r, err := c.Get(uri)
		if err != nil {
			return "", err
		}
		defer r.Body.Close()
		text, err := io.ReadAll(r.Body)
		return string(text), err
	}
	here := func(_ context.Context, host string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr(n.at)}, nil
	}
	c, err := client.Dial(ctx, uri, client.Options{TLS: n.trust, LookupNetIP: here, AnswerTimeout: testkit.Patience, HandshakeTimeout: testkit.Patience})
	if err != nil {
		return "", err
	}
	defer c.Close(closeNormal, "")
	if err := c.Write(ctx, client.Message{Data: []byte("hello")}); err != nil {
		return "", err
	}
	m, err := c.Read(ctx)
	return string(m.Data), err
}

// What is written for each kind of back end, of front and of hosts passes the check without a word,
// runs as it is, and a client gets its answer through it.
func TestNewConfigurationsRun(t *testing.T) {
	testkit.Slow(t)
	t.Setenv("XDG_RUNTIME_DIR", t.TempDir())
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	go func() {
		for {
			c, err := tcp.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				io.Copy(c, c)
			}()
		}
	}()
	file, ws := echoMember(t, "")
	text, err := os.ReadFile(file)
	if err == nil { // servers are there for any host, as most are
		err = os.WriteFile(file, bytes.Replace(text, []byte("ws://127.0.0.1:"), []byte("ws://0.0.0.0:"), 1), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	launch(t, false, "-config", file).waitFor("Started server successfully")
	site := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) { io.WriteString(rw, "hello") }))
	defer site.Close()

	// The port of the cluster is always the same, so that each run of the tests has addresses of its own.
	network := fmt.Sprintf("127.%d.%d.", 44+os.Getpid()/250%16, os.Getpid()%250)
	one, other := network+"1", network+"2"
	freeport.NeedLoopback(t, one, other)
	dir := t.TempDir()
	both, chain, key := filepath.Join(dir, "gw.pem"), filepath.Join(dir, "fullchain.pem"), filepath.Join(dir, "privkey.pem")
	store, authority, err := certs.Make(time.Now().AddDate(1, 0, 0), "gw.example.com", one, other)
	if err != nil {
		t.Fatal(err)
	}
	secret := bytes.Index(store, []byte("-----BEGIN PRIVATE KEY"))
	if err := errors.Join(os.WriteFile(both, store, 0o600), os.WriteFile(chain, store[:secret], 0o600), os.WriteFile(key, store[secret:], 0o600)); err != nil {
		t.Fatal(err)
	}
	for behind, through := range map[string]string{
		"echo": "", "mqtt": "mqtt://" + tcp.Addr().String(), "ws": ws, "http": site.URL,
	} {
		for _, front := range []string{"ws://localhost", "wss://localhost", "ws://gw.example.com", "wss://gw.example.com"} {
			for _, members := range [][]string{nil, {one, other}} {
				t.Run(fmt.Sprintf("%s behind %s on %d", behind, front, max(1, len(members))), func(t *testing.T) {
					file := filepath.Join(t.TempDir(), "member.xml")
					args := []string{file, "--front", front + ":" + strconv.Itoa(freeport.New(t)), "--pages", "https://www.example.com"}
					if through != "" {
						args = append(args, "--behind", through)
					}
					if front == "wss://gw.example.com" {
						certificate := chain + "," + key
						if members != nil {
							certificate = both
						}
						args = append(args, "--certificate", certificate)
					}
					if members != nil {
						args = append(args, "--hosts", strings.Join(members, ","))
					}
					said, err := output(newNew(), args...)
					if err != nil {
						t.Fatal(err, said)
					}
					if faults := check.Files([]string{file}, conf.Options{Strict: true}, false); len(faults) > 0 {
						t.Error(faults)
					}
					runs := members
					if members == nil {
						runs = []string{""}
					}
					for _, m := range runs {
						p := launch(t, false, "-config", file, "-D", "member="+m)
						p.waitFor("Started server successfully")
						go io.Copy(io.Discard, p.out)
					}
					n := neighbour{at: "127.0.0.1", trust: &tls.Config{RootCAs: x509.NewCertPool()}}
					if members != nil && strings.Contains(front, "example") {
						n.at = one
					}
					n.trust.RootCAs.AppendCertsFromPEM(authority)
					if made, err := os.ReadFile(filepath.Join(filepath.Dir(file), "localhost-ca.pem")); err == nil {
						n.trust.RootCAs.AppendCertsFromPEM(made)
					}
					uri := connectLine.FindStringSubmatch(said)[1]
					eventually(t, "an answer at "+uri, func() bool {
						answer, dialled := n.dial(t, uri)
						err = dialled
						return answer == "hello"
					})
				})
			}
		}
	}
}

// At a terminal each answer is asked for, a wrong one again, and nothing is written before the last.
func TestNewAsks(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("XDG_RUNTIME_DIR", t.TempDir())
	port := strconv.Itoa(freeport.New(t))
	cmd := exec.Command(os.Args[0], "new")
	cmd.Env = append(os.Environ(), asCommand+"=1")
	terminal, err := pty.Start(cmd)
	if err != nil {
		t.Skip("no terminals here:", err)
	}
	defer terminal.Close()
	defer cmd.Process.Kill()
	s := new(shown)
	go s.read(terminal)
	for _, step := range []struct{ asked, answer string }{
		{"1. What is behind the gateway?", "rabbits"},
		{`"rabbits" is none of these`, ""},
		{"2. What do clients connect to?", "ws://localhost:" + port},
		{"Which other origins (web sites) may connect", ""},
		{"3. Which hosts does it run on?", "10.0.0.1 10.0.0.2"},
		{"use a name that resolves to all hosts", "wss://localhost:" + port},
		{"[generate one for development]", ""},
		{"Which other origins (web sites) may connect", ""},
		{"3. Which hosts does it run on?", ""},
	} {
		eventually(t, step.asked, func() bool { return s.has(step.asked) })
		if _, err := os.Stat("member.xml"); err == nil {
			t.Fatal("written before the last answer")
		}
		s.forget()
		terminal.WriteString(step.answer + "\n")
	}
	eventually(t, "the commands to go on with", func() bool { return s.has("kzfast -config member.xml") && s.has("kzfast reload") })
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}

	launch(t, false, "-config", "member.xml").waitFor("Started server successfully")
	p := launch(t, false, "client", "-n", "3", "wss://localhost:"+port+"/")
	if text := p.rest(); p.exit() == 0 {
		t.Errorf("a client that trusts nobody got in:\n%s", text)
	}
	p = launch(t, false, "client", "-n", "3", "--cacert", "localhost-ca.pem", "wss://localhost:"+port+"/")
	if text := p.rest(); p.exit() != 0 || !strings.Contains(text, "3 of 3 came back") {
		t.Errorf("with --cacert: exit status %d:\n%s", p.exit(), text)
	}
	p = launch(t, false, "client", "--cacert", "member.xml", "wss://localhost:"+port+"/")
	if text := p.rest(); p.exit() != exitUsage || !strings.Contains(text, "--cacert member.xml: no certificate") {
		t.Errorf("with a --cacert that is none: exit status %d:\n%s", p.exit(), text)
	}
	t.Setenv("SSL_CERT_FILE", "localhost-ca.pem")
	p = launch(t, false, "client", "-n", "3", "wss://localhost:"+port+"/")
	if text := p.rest(); p.exit() != 0 || !strings.Contains(text, "3 of 3 came back") {
		t.Errorf("exit status %d:\n%s", p.exit(), text)
	}
}

// Answers may come from a pipe. What it does not say is taken as usual, and nothing is written over.
func TestNewFromPipe(t *testing.T) {
	t.Chdir(t.TempDir())
	run := func(answers string, args ...string) (string, error) {
		cmd := newNew()
		cmd.SetIn(strings.NewReader(answers))
		return output(cmd, args...)
	}
	if out, err := run("redis"); err != nil || !strings.Contains(out, "ws://localhost:8000/redis") {
		t.Errorf("%v, %s", err, out)
	}
	before, err := os.ReadFile("member.xml")
	if err != nil || !strings.Contains(string(before), "<connect>tcp://127.0.0.1:6379</connect>") {
		t.Errorf("%v, %s", err, before)
	}
	if out, err := run("echo"); err == nil || !strings.Contains(out, "member.xml exists and is not overwritten") || strings.Contains(out, "What is behind") {
		t.Errorf("%v, %s", err, out)
	}
	if out, err := run("echo", "/proc/member.xml"); err == nil || !strings.Contains(out, "cannot be written") || strings.Contains(out, "What is behind") {
		t.Errorf("%v, %s", err, out)
	}
	if out, err := run("nonsense", "other.xml"); err == nil || !strings.Contains(out, `"nonsense" is none of these`) {
		t.Errorf("%v, %s", err, out)
	}
	if now, _ := os.ReadFile("member.xml"); string(now) != string(before) {
		t.Error("written over")
	}
	if out, err := run("", "--force"); err != nil {
		t.Errorf("%v, %s", err, out)
	}
	if now, _ := os.ReadFile("member.xml"); string(now) == string(before) {
		t.Error("not written over with --force")
	}
	if out, err := run("", "-"); err != nil || !strings.Contains(out, "</gateway-config>") {
		t.Errorf("%v, %s", err, out)
	}
}

// A key that follows --certificate after a space is not taken for the file to write.
func TestNewOverwritesNoKey(t *testing.T) {
	t.Chdir(t.TempDir())
	const key = "-----BEGIN PRIVATE KEY-----\n"
	if err := errors.Join(os.WriteFile("privkey.pem", []byte(key), 0o600), os.WriteFile("gateway.conf", []byte("anything else"), 0o600)); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]string{
		"--certificate fullchain.pem privkey.pem":                    "--certificate fullchain.pem,privkey.pem",
		"--certificate fullchain.pem privkey.pem --force":            "--certificate fullchain.pem,privkey.pem",
		"--certificate fullchain.pem privkey.pem --force --firewall": "--certificate fullchain.pem,privkey.pem",
		"--behind echo privkey.pem --force":                          "name another file",
	} {
		out, err := output(newNew(), strings.Fields(args)...)
		if err == nil || !strings.Contains(out, want) || strings.Contains(out, "--force") || contentOf(t, "privkey.pem") != key {
			t.Errorf("%s: %v, %s", args, err, out)
		}
	}
	if out, err := output(newNew(), "--behind", "echo", "gateway.conf", "--force"); err != nil {
		t.Errorf("another file: %v, %s", err, out)
	}
}

// A certificate for development that was made for fewer hosts is made anew.
func TestNewWithMoreHosts(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, args := range [][]string{nil, {"--hosts", "127.0.0.2,127.0.0.3", "--force"}} {
		if out, err := output(newNew(), append(args, "--front", "wss://localhost:8443")...); err != nil || strings.Contains(out, "error") {
			t.Error(err, out)
		}
	}
	out, err := output(newNew(), "other.xml", "--front", "wss://localhost:8443", "--hosts", "127.0.0.4,127.0.0.5")
	if err == nil || !strings.Contains(out, "127.0.0.4") || !strings.Contains(out, "--force") {
		t.Error(err, out)
	}
}

// The user that the gateway runs as can read what root has written to its folder.
func TestNewSecretsAreShared(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("not root")
	}
	const group = 12345
	dir := t.TempDir()
	if err := errors.Join(os.Chown(dir, 0, group), os.Chmod(dir, 0o750)); err != nil {
		t.Fatal(err)
	}
	if out, err := output(newNew(), filepath.Join(dir, "member.xml"), "--front", "wss://localhost:8443", "--hosts", "127.0.0.2,127.0.0.3"); err != nil {
		t.Fatal(err, out)
	}
	for _, name := range []string{"member.xml", "cluster.key", "localhost.pem"} {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		if gid := info.Sys().(*syscall.Stat_t).Gid; gid != group || info.Mode() != 0o640 {
			t.Errorf("%s: group %d, mode %v", name, gid, info.Mode())
		}
	}
	if info, err := os.Stat(filepath.Join(dir, "localhost-ca.pem")); err != nil || info.Mode().Perm()&0o004 == 0 {
		t.Errorf("what clients must trust is not for everybody: %v, %v", info, err)
	}
}

func TestNewWritesEveryBackend(t *testing.T) {
	for _, flags := range []string{"--behind ws://a/ --behind ws://b/", "--behind ws://a/,ws://b/"} {
		out, err := output(newNew(), append([]string{"-"}, strings.Fields(flags)...)...)
		if err != nil || !strings.Contains(out, "<connect>ws://a/</connect>\n    <connect>ws://b/</connect>") {
			t.Errorf("%s: %v\n%s", flags, err, out)
		}
	}
}
