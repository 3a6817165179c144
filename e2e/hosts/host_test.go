//go:build linux

package hosts

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A host is a network namespace with one member.
type host struct {
	c       *cell
	index   int // in the lab
	name    string
	addrs   []string // at which clients must be served
	dir     string
	program string
	env     []string

	process *harness.Process // nil before the first start
	admin   *http.Client
}

func (h *host) String() string { return strings.TrimSuffix(h.name, domain) }

func (h *host) read(file string) string {
	return string(harness.ReadFile(h.c.t, filepath.Join(h.dir, file)))
}

func (h *host) write(file, text string) {
	h.c.must(os.WriteFile(filepath.Join(h.dir, file), []byte(text), 0o600))
}

// edit replaces every match of pattern in the member's configuration.
func (h *host) edit(pattern, replacement string) {
	text, re := h.read("member.xml"), regexp.MustCompile(pattern)
	if !re.MatchString(text) {
		h.c.t.Fatalf("no %s in\n%s", pattern, text)
	}
	h.write("member.xml", re.ReplaceAllString(text, replacement))
}

// mapOwnName lists the host's name at the given addresses in its /etc/hosts.
func (h *host) mapOwnName(addrs ...string) {
	text := "127.0.0.1 localhost\n::1 localhost\n"
	for _, addr := range addrs {
		text += fmt.Sprintf("%s %s %s\n", addr, h.name, h)
	}
	h.write("hosts", text)
}

// argv returns a command line that runs on the host. "ip netns exec" makes the mounts private.
func (h *host) argv(args ...string) []string {
	const script = `mount --bind resolv.conf /etc/resolv.conf && hostname "$0" && exec "$@"`
	return h.c.lab.Command(h.index, filepath.Join(h.dir, "hosts"), append([]string{"unshare", "--uts", "sh", "-c", script, h.String()}, args...)...)
}

func (h *host) command(args ...string) *exec.Cmd {
	argv := h.argv(args...)
	cmd := exec.CommandContext(h.c.t.Context(), argv[0], argv[1:]...)
	cmd.Dir, cmd.Env = h.dir, append(os.Environ(), h.env...)
	return cmd
}

// kzfast runs a command against the member.
func (h *host) kzfast(verb string) (string, error) {
	out, err := h.command(h.program, verb, "--config", "member.xml").CombinedOutput()
	return string(out), err
}

var adminSocket = regexp.MustCompile(`admin socket"? .*path=(\S+)`)

func (h *host) start() {
	from := 0
	if h.process != nil {
		from = h.process.Mark()
	}
	h.process = harness.Start(h.c.t, h.dir, h.String(), h.env, h.argv(h.program, "run", "--config", "member.xml", "-D", "member="+h.name)...)
	h.process.WaitFor("admin socket", from, harness.Patience)
	socket := adminSocket.FindStringSubmatch(h.process.Text(from))[1]
	h.admin = &http.Client{Timeout: harness.DialTime, Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", socket)
		},
	}}
}

// stop shuts the member down gracefully, so that its partner does not go on looking for it.
func (h *host) stop() {
	h.c.dropBystander(h)
	h.process.Signal(syscall.SIGTERM)
	h.process.Exit(harness.Patience)
}

func (h *host) restart() {
	h.stop()
	h.start()
}

var generation = regexp.MustCompile(`(?m)^gateway_upgrade_generation\S* (\d+)`)

// reloads counts the member's reloads, including the rejected ones.
func (h *host) reloads() int {
	var found [][]byte
	h.c.must(poll(harness.Patience, func() error {
		_, metrics, err := h.get("/metrics")
		if found = generation.FindSubmatch(metrics); found == nil {
			return fmt.Errorf("%s reports no generation: %v", h, err)
		}
		return nil
	}))
	return int(harness.Atoi(h.c.t, string(found[1]))) + strings.Count(h.process.Text(0), "not reloaded")
}

// get sends a request to the admin socket.
func (h *host) get(path string) (status int, body []byte, err error) {
	r, err := h.admin.Get("http://kzfast" + path)
	if err != nil {
		return 0, nil, err
	}
	defer r.Body.Close()
	body, err = io.ReadAll(r.Body)
	return r.StatusCode, body, err
}

// query decodes a response of the management API into v.
func (h *host) query(resource string, v any) error {
	status, body, err := h.get("/api/v1/" + resource)
	if err != nil {
		return err
	}
	if status != http.StatusOK {
		return fmt.Errorf("%s: %s: status %d: %s", h, resource, status, body)
	}
	return json.Unmarshal(body, v)
}
