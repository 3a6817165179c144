//go:build linux

package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A shell runs kzfast in an empty directory, with a runtime directory of its own.
type shell struct {
	t            *testing.T
	dir, program string
	env          []string
}

func newShell(t *testing.T, env ...string) *shell {
	t.Helper()
	sockets, err := os.MkdirTemp("", "kz") // t.TempDir may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(sockets) })
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return &shell{t, t.TempDir(), program, append(env, "XDG_RUNTIME_DIR="+sockets, "HOME=/dev/null", "XDG_STATE_HOME=", "STATE_DIRECTORY=")}
}

func (s *shell) command(args ...string) *exec.Cmd {
	cmd := exec.Command("env", slices.Concat(s.env, []string{asCommand + "=1", s.program}, args)...)
	cmd.Dir = s.dir
	return cmd
}

// start runs a gateway, and returns it with its log so far.
func (s *shell) start(stdin string, args ...string) (*process, string) {
	s.t.Helper()
	cmd := s.command(args...)
	cmd.Stdin = strings.NewReader(stdin)
	p := launchCommand(s.t, false, cmd)
	return p, p.waitFor("admin socket")
}

// expect runs a command, which must end with a status and say want.
func (s *shell) expect(status int, want string, args ...string) string {
	s.t.Helper()
	cmd := s.command(args...)
	said, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != status || !strings.Contains(string(said), want) {
		s.t.Fatalf("kzfast %s: %v, want status %d and %q; said:\n%s", strings.Join(args, " "), err, status, want, said)
	}
	return string(said)
}

// install puts a new copy of the program in the place of the shell's.
func (s *shell) install(dir string) {
	s.t.Helper()
	text, err := os.ReadFile(s.program)
	s.program = filepath.Join(dir, "kzfast")
	if err := errors.Join(err, os.WriteFile(s.program+".new", text, 0o700), os.Rename(s.program+".new", s.program)); err != nil {
		s.t.Fatal(err)
	}
}

var timestamp = regexp.MustCompile(`(?m)^\d{4}-\d\d-\d\dT[\d:.]+Z INFO  `)

// A gateway without a file is managed like any other, and keeps its clients through a reload and an upgrade.
// The subtests are sequential: a program cannot be executed while a forked child still has it open for writing.
func TestGatewayWithoutAFileIsReloadedUpgradedAndStopped(t *testing.T) {
	testkit.Slow(t)
	for _, way := range []string{"environment", "stdin"} {
		t.Run(way, func(t *testing.T) {
			uri := "ws://" + freeport.At(t, "127.0.0.1") + "/echo"
			s, bin := newShell(t, "KZFAST_FRONT="+uri, "KZFAST_BEHIND=echo"), t.TempDir()
			s.install(bin)
			stdin, args := "", []string{"run"}
			if way == "stdin" {
				stdin = "<gateway-config><service><name>echo</name><accept>" + uri + "</accept><type>echo</type></service></gateway-config>"
				args = []string{"-config", "/dev/stdin"}
			}
			p, log := s.start(stdin, args...)
			if !timestamp.MatchString(log) {
				t.Errorf("the log has no timestamps:\n%s", log)
			}
			c, err := client.Dial(t.Context(), uri, client.Options{AnswerTimeout: testkit.Patience, HandshakeTimeout: testkit.Patience})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close(closeNormal, "")
			s.expect(0, "echo", "services")
			s.expect(0, uri, "config")
			leaver, err := client.Dial(t.Context(), uri, client.Options{AnswerTimeout: testkit.Patience, HandshakeTimeout: testkit.Patience})
			if err != nil {
				t.Fatal(err)
			}
			leaver.Close(closeNormal, "bye")
			for _, upgrade := range []bool{false, true, false, true} {
				if upgrade {
					s.install(bin)
				}
				s.expect(0, "reloaded", "reload")
				log := p.waitFor("INFO  reloaded")
				if strings.Contains(log, "new process") != upgrade || strings.Contains(log, "balancer map") {
					t.Errorf("with a new program: %v; the log says:\n%s", upgrade, log)
				}
				if err := c.Write(t.Context(), client.Message{Data: []byte("hello")}); err != nil {
					t.Fatal(err)
				}
				if m, err := c.Read(t.Context()); err != nil || string(m.Data) != "hello" {
					t.Fatalf("got %q, %v", m.Data, err)
				}
			}
			s.expect(0, "client  1000  closed: bye", "sessions", "--closed", "service=echo")
			s.expect(0, "None.", "sessions", "--closed", "service=other")
			s.expect(0, ",client,closed,1000,bye", "sessions", "--closed", "--csv")
			c.Close(closeNormal, "")
			s.expect(0, "stopped process", "stop")
			if log := p.rest(); p.exit() != 0 || !strings.Contains(log, "Stopped server successfully") {
				t.Errorf("exit status %d:\n%s", p.exit(), log)
			}
			s.expect(3, "no gateway is running", "stop", "--config", "/dev/stdin")
			if left, _ := os.ReadDir(s.dir); len(left) > 0 {
				t.Errorf("the gateway wrote %v", left)
			}
		})
	}
}

func TestRunBalancesBackendsForAnyHost(t *testing.T) {
	t.Parallel()
	var backends []string
	for _, name := range []string{"a", "b"} {
		b := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, name) }))
		defer b.Close()
		backends = append(backends, b.URL)
	}
	addr := freeport.At(t, "127.0.0.1")
	s := newShell(t, "KZFAST_BEHIND="+strings.Join(backends, ","), "KZFAST_FRONT=nonsense:", "KZFAST_CONFIG=unused.xml")
	s.start("", "run", "--front", strings.TrimPrefix(addr, "127.0.0.1"))
	seen := ""
	for range 8 {
		answer, err := neighbour{at: "127.0.0.1"}.dial(t, "http://"+strings.Replace(addr, "127.0.0.1", "app.example.com", 1)+"/")
		if err != nil {
			t.Fatal(err)
		}
		seen += answer
	}
	if strings.Count(seen, "a") < 2 || strings.Count(seen, "b") < 2 {
		t.Errorf("the backends answered %q", seen)
	}
}

// The certificate for development outlasts a restart, so that clients keep trusting it.
func TestRunKeepsItsCertificateInTheDataDirectory(t *testing.T) {
	t.Parallel()
	uri := "wss://" + freeport.At(t, "127.0.0.1") + "/"
	s := newShell(t, "KZFAST_DATA_DIR=data")
	trusted := filepath.Join(s.dir, "trusted.pem")
	for _, first := range []bool{true, false} {
		p, log := s.start("", "run", "--front", uri)
		if first {
			authority := filepath.Join(s.dir, "data", "127.0.0.1-ca.pem")
			if err := os.Link(authority, trusted); err != nil || !strings.Contains(log, "kzfast client --cacert "+authority) {
				t.Fatalf("%v:\n%s", err, log)
			}
		}
		s.expect(0, "1 of 1 came back", "client", "-n", "1", "--cacert", trusted, uri)
		s.expect(0, "stopped", "stop")
		p.exit()
	}
}

func TestFilesOfNewAndOfRunHaveTimestamps(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	s.expect(0, "Written", "new", "--front", freeport.At(t, "127.0.0.1"))
	plain, _ := echoMember(t, "")
	disabled, _ := echoMember(t, "<kz:gateway><kz:log.timestamps>off</kz:log.timestamps></kz:gateway>")
	for line, want := range map[string]bool{"-config member.xml": true, "run --config " + plain: true, "run --config " + disabled: false} {
		if _, log := s.start("", strings.Fields(line)...); timestamp.MatchString(log) != want {
			t.Errorf("kzfast %s: want timestamps: %v\n%s", line, want, log)
		}
	}
}

func TestRunExplainsWhatItCannotDo(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	s := newShell(t)
	const cluster = "run --front ws://gw.example.com:8000/ --hosts 127.0.0.1,127.0.0.2 --data-dir data"
	for _, c := range []struct {
		line   string
		status int
		want   string
	}{
		{"run", exitUsage, "run needs a backend or a file"},
		{"run member.xml", exitUsage, "did you mean 'kzfast run --config member.xml'?"},
		{"run http://localhost:3000", exitUsage, "did you mean 'kzfast run --behind http://localhost:3000'?"},
		{"run --config member.xml --behind echo", exitUsage, "--config and --behind exclude each other"},
		{"run --behind localhost:3000", exitFailed, "write http://localhost:3000"},
		{"run --front 8080", exitFailed, "8080 is only a port; write localhost:8080"},
		{"new - --front :8080 --behind http://app:3000", 0, "<accept>http://0.0.0.0:8080/</accept>"},
		{"run --firewall", exitFailed, "'kzfast new --firewall'"},
		{"run --front wss://localhost:8443/", exitFailed, "name a writable one with --data-dir"},
		{cluster, exitFailed, "--hosts needs --member"},
		{cluster + " --member 127.0.0.1", exitFailed, "kzfast keys --make"},
		{"run --config -", exitFailed, "stdin:1:1: [X-1]"},
	} {
		s.expect(c.status, c.want, strings.Fields(c.line)...)
	}
	newShell(t, "KZFAST_VERBOSE=perhaps").expect(exitUsage, "KZFAST_VERBOSE: ", "run")
	newShell(t, "KZFAST_VERBOSE=Yes").expect(exitUsage, "run needs a backend", "run")
}

func TestVersionFlagPrintsWhatTheCommandPrints(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	s.expect(0, s.expect(0, "kzfast "+version, "version"), "--version")
}

func TestTimestampsFollowAReload(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	file, _ := echoMember(t, "<kz:gateway><kz:log.timestamps>disabled</kz:log.timestamps></kz:gateway>")
	p, _ := s.start("", "-config", file)
	text, err := os.ReadFile(file)
	if err := errors.Join(err, os.WriteFile(file, []byte(strings.Replace(string(text), "disabled", "enabled", 1)), 0o600)); err != nil {
		t.Fatal(err)
	}
	s.expect(0, "reloaded", "reload")
	s.expect(0, "stopped", "stop")
	if log := p.rest(); !strings.Contains(log, "Z INFO  Stopped server") {
		t.Errorf("no timestamps after the reload:\n%s", log)
	}
}

// Two gateways that list the backends in different orders agree on each client, which sends no cookies.
func TestStickyClientsKeepTheirBackendAtEveryGateway(t *testing.T) {
	t.Parallel()
	var backends []string
	for _, name := range []string{"a", "b"} {
		b := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, name) }))
		defer b.Close()
		backends = append(backends, b.URL)
	}
	seen := make([]string, 40) // by client
	for range 2 {
		front := "http://" + freeport.At(t, "127.0.0.1") + "/"
		newShell(t, "KZFAST_STICKY=yes").start("", "run", "--front", front, "--behind", strings.Join(backends, ","), "--trusted-proxies", "127.0.0.1")
		for i := range 3 * len(seen) {
			_, body := fetch(t, http.DefaultTransport, front, "X-Forwarded-For", "192.0.2."+strconv.Itoa(i/3))
			seen[i/3] += body
		}
		slices.Reverse(backends)
	}
	if got := slices.Compact(slices.Sorted(slices.Values(seen))); !slices.Equal(got, []string{"aaaaaa", "bbbbbb"}) {
		t.Errorf("the clients reached %q", seen)
	}
}

// fetch requests a URI with headers, given as names and values, and follows no redirect.
func fetch(t *testing.T, via http.RoundTripper, uri string, headers ...string) (*http.Response, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, uri, nil)
	if err != nil {
		t.Fatal(err)
	}
	for header := range slices.Chunk(headers, 2) {
		req.Header.Set(header[0], header[1])
	}
	resp, err := via.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp, string(body)
}

func TestRunServesTwoHostNamesOverTLS(t *testing.T) {
	t.Parallel()
	s, port := newShell(t, "KZFAST_DATA_DIR=data"), strconv.Itoa(freeport.New(t))
	fronts := []string{"wss://a.test:" + port + "/", "wss://b.test:" + port + "/"}
	s.start("", "run", "--front", fronts[0], "--front", fronts[1])
	n := neighbour{at: "127.0.0.1", trust: &tls.Config{RootCAs: x509.NewCertPool()}}
	n.trust.RootCAs.AppendCertsFromPEM([]byte(contentOf(t, filepath.Join(s.dir, "data", "a.test-ca.pem"))))
	for _, uri := range fronts {
		if got, err := n.dial(t, uri); got != "hello" {
			t.Errorf("%s: got %q, %v", uri, got, err)
		}
	}
}

func TestManualListsEveryVariableOfRun(t *testing.T) {
	page := contentOf(t, "../../docs/reference/command-line.md")
	newRun().Flags().VisitAll(func(f *pflag.Flag) {
		row := "| `--" + f.Name + "` | `" + variableOf(f.Name) + "` |"
		if f.Name != "define" && f.Name != rehearsalFlag && f.Name != "defaults" && !strings.Contains(page, row) {
			t.Errorf("the manual lacks the row %s", row)
		}
	})
}

// Only --trusted-proxies makes a peer a proxy, even one on this machine.
func TestBackendsGetTheClientsAddressAndThePrefix(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Seen", r.URL.Path+" "+r.Header.Get("X-Real-IP")+" "+r.Header.Get("X-Forwarded-Prefix"))
		w.WriteHeader(http.StatusTeapot)
	}))
	defer b.Close()
	sent := []string{"X-Real-IP", "192.0.2.1", "X-Forwarded-Prefix", "/outer", "X-Forwarded-For", "192.0.2.2"}
	handshake := []string{"Connection", "Upgrade", "Upgrade", "websocket", "Sec-WebSocket-Version", "13", "Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ=="}
	for line, want := range map[string]string{
		"new":                             "/x 127.0.0.1 /app",
		"run":                             "/x 127.0.0.1 /app",
		"run --trusted-proxies 192.0.2.9": "/x 127.0.0.1 /app",
		"run --trusted-proxies 127.0.0.1": "/x 192.0.2.2 /app",
	} {
		for _, backend := range []string{b.URL, strings.Replace(b.URL, "http", "ws", 1)} {
			s, front := newShell(t), "http://"+freeport.At(t, "127.0.0.1")+"/app"
			args := append(strings.Fields(line), "--front", front, "--behind", backend)
			if line == "new" {
				s.expect(0, "Written", args...)
				args = []string{"-config", "member.xml"}
			}
			s.start("", args...)
			if r, _ := fetch(t, http.DefaultTransport, front+"/x", handshake...); r.Header.Get("Seen") != "/x 127.0.0.1 /app" {
				t.Errorf("%s before %s: %s, %q", line, backend, r.Status, r.Header.Get("Seen"))
			}
			if r, _ := fetch(t, http.DefaultTransport, front+"/x", slices.Concat(handshake, sent)...); r.Header.Get("Seen") != want {
				t.Errorf("%s before %s, with the client's headers: got %q, want %q", line, backend, r.Header.Get("Seen"), want)
			}
		}
	}
}
