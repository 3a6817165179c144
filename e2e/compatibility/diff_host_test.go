//go:build linux

package compatibility

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

var logResults = flag.Bool("results", false, "log the results that the comparison with the latest release has for each input")

// A deployment is one way in which users run kzfast, and the requests to compare there.
type deployment struct {
	name     string
	page     string   // of the release's manual; its titled code blocks become files
	edits    []string // pairs of old and new text in that page
	config   string   // the text of gateway.xml
	pinned   string   // what the release needs instead of config to behave alike with defaults 1.5; usually empty
	copies   []string // files of the release's source that the page has its reader copy
	prepare  []string // arguments of commands that write files; the release runs them, as it did for its users
	env      []string
	commands []string // arguments of each gateway; by default "run --config gateway.xml"
	backends []int    // ports
	probes   []probe
	refused  bool // the release does not start

	isRelease bool // set by observeRelease
}

// siteRoot, in a command or a file, stands for the directory "dist" of [siteFiles].
const siteRoot = "/srv/app"

// gzippedStyle is style.css in one uncompressed block.
const gzippedStyle = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\x03\x01\x04\x00\xfb\xffp {}\xdc\x94\x49\x90\x04\x00\x00\x00"

// siteFiles are in the working directory of every deployment.
var siteFiles = map[string]string{
	"dist/index.html": "<p>app", "dist/app.js": mediumText[:3400], "dist/digits.txt": "0123456789", "dist/LICENSE": "text",
	"dist/style.css": "p {}", "dist/style.css.gz": gzippedStyle, "dist/video.mp4": largeText[:300_000], "dist/a b.txt": "space",
	"dist/.env": "hidden", "dist/.git/config": "hidden", "dist/.well-known/security.txt": "contact",
	"dist/docs/index.html": "<p>docs", "dist/assets/logo.svg": "<svg/>", "backend/api/users": "users",
}

// Addresses and names that exist inside every deployment's network namespace.
const (
	proxyIP   = "10.0.0.100"
	privateIP = "10.0.0.9"
	publicIP  = "203.0.113.9"
	hostNames = "127.0.0.1 example.com www.example.com app.example.com gw.example.com gw1.example.com app app1\n" +
		"127.0.0.2 gw2.example.com app2\n10.77.0.1 members.example.test"
)

// compare runs d with the latest release and with program.
func (d deployment) compare(t *testing.T, program string) (failures []string) {
	t.Helper()
	was := d.observeRelease(t, harness.Latest)
	var text strings.Builder
	for _, input := range slices.Sorted(maps.Keys(was)) {
		fmt.Fprintf(&text, "%s => %s\n", input, strings.Join(was[input], " | "))
	}
	if *logResults {
		t.Log(&text)
	}
	// A mistake in the table would make both programs fail alike.
	has := func(s string) bool { return strings.Contains(text.String(), s) }
	serves := has("=> status 1") || has("=> status 2") || has("=> status 3")
	if has("=> exit status") != d.refused || !d.refused && (!serves || len(d.backends) > 0 && !has("| backend ")) {
		t.Fatalf("the release does not run the deployment as intended:\n%s", &text)
	}
	is := d.observe(t, program)
	for _, c := range commonCorrections {
		if !c.apply(d, was, is) && c.shownBy == d.name {
			failures = append(failures, "no difference needs the correction: "+c.reason)
		}
	}
	return append(failures, compareResults(was, is, corrections[d.name])...)
}

// A commonCorrection accepts one kind of difference in every deployment.
type commonCorrection struct {
	shownBy        string // the deployment in which it must match
	isForUntrusted bool   // it does not apply to the requests of a trusted proxy
	was, is        string // regular expressions for the whole of a [difference]
	reason         string
}

// apply undoes in is the differences that c accepts, and reports whether there were any.
func (c commonCorrection) apply(d deployment, was, is results) (isUsed bool) {
	matches := func(pattern, text string) bool { return regexp.MustCompile(`^(` + pattern + `)$`).MatchString(text) }
	trustsProxy := strings.Contains(fmt.Sprint(d.config, d.commands), "trusted")
	for _, x := range differences(was, is) {
		isTrusted := trustsProxy && strings.Contains(x.input, " from "+proxyIP)
		if matches(c.was, x.was) && matches(c.is, x.is) && (!c.isForUntrusted || !isTrusted) {
			is[x.input], isUsed = was[x.input], true
		}
	}
	return isUsed
}

// A host runs one deployment with one program. Its network namespace has no route out, so any port is free, and
// neither DNS nor ACME leaves it.
type host struct {
	t       *testing.T
	lab     *harness.Lab
	dir     string
	env     []string
	backend *recordingBackend
}

type releasedDeployment struct {
	name    string
	release *harness.Release
}

var releasedDeployments memo[releasedDeployment, results]

// observeRelease is observe for a release, which runs only once. It gets defaults 1.5, which this tree has without being asked.
func (d deployment) observeRelease(t *testing.T, r *harness.Release) results {
	t.Helper()
	d.config, d.env, d.isRelease = cmp.Or(d.pinned, d.config), append(slices.Clip(d.env), "KZFAST_DEFAULTS=1.5"), true
	return releasedDeployments.get(releasedDeployment{d.name, r}, func() results { return d.observe(t, r.Program(t)) })
}

// observe runs d with program on a new host.
func (d deployment) observe(t *testing.T, program string) results {
	t.Helper()
	h, found := newHost(t, d), make(results)
	commands := d.commands
	if commands == nil {
		commands = []string{"run --config gateway.xml"}
	}
	for i, args := range commands {
		if d.isRelease {
			args = strings.Replace(args, "--defaults 1.4", "--defaults 1.5", 1)
		}
		p := h.start("gateway-"+harness.Itoa(i), program, args)
		defer p.Kill()
		harness.Eventually(t, harness.Patience, func() bool { return p.Ended() || strings.Contains(p.Text(0), harness.Started) }, "kzfast %s has not started", args)
		if p.Ended() {
			t.Logf("%s %s:\n%s", program, args, p.Tail(5))
			found["start"] = append(found["start"], p.Cmd.ProcessState.String())
		} else if !d.refused && !strings.Contains(args, "-config") {
			found["settings"] = append(found["settings"], h.settings(program, p)...)
		}
	}
	for _, p := range d.probes {
		found[p.String()] = h.try(p)
	}
	found["ports"] = h.ports(d.backends)
	return found
}

func newHost(t *testing.T, d deployment) *host {
	t.Helper()
	dir, err := os.MkdirTemp(harness.Scratch, "host-") // short enough for the path of a socket
	if err != nil {
		t.Fatal(err)
	}
	h := &host{t: t, lab: harness.NewLab(t, 1), dir: dir, env: append([]string{"XDG_RUNTIME_DIR=" + dir, "XDG_STATE_HOME=" + dir}, d.env...)}
	for _, ip := range []string{proxyIP, privateIP, publicIP} {
		h.lab.IP(0, "addr", "add", ip+"/32", "dev", "lo")
	}
	h.backend = newRecordingBackend(t, h.lab, d.backends)
	harness.HostsFile(t, dir, hostNames)
	writeFiles(t, dir, siteFiles)
	if d.config != "" {
		writeFiles(t, dir, map[string]string{"gateway.xml": h.expand(d.config)})
	}
	if d.page != "" {
		page := strings.NewReplacer(d.edits...).Replace(manualPage(t, d.page))
		writeFiles(t, dir, titledBlocks(h.expand(page)))
	}
	for _, file := range d.copies {
		writeFiles(t, dir, map[string]string{filepath.Base(file): manualPage(t, file)})
	}
	for _, args := range d.prepare {
		if p := h.start("prepare", harness.Latest.Program(t), args); p.Exit(harness.Patience) != 0 {
			t.Fatalf("kzfast %s:\n%s", args, p.Tail(10))
		}
	}
	if files, _ := fs.Glob(os.DirFS(dir), "*.xml"); d.isRelease {
		for _, name := range files {
			text := string(harness.ReadFile(t, filepath.Join(dir, name)))
			writeFiles(t, dir, map[string]string{name: strings.Replace(text, `kz:defaults="1.4"`, `kz:defaults="1.5"`, 1)})
		}
	}
	return h
}

func (h *host) expand(text string) string {
	return strings.ReplaceAll(text, siteRoot, filepath.Join(h.dir, "dist"))
}

func (h *host) start(name, program, args string) *harness.Process {
	h.t.Helper()
	argv := append([]string{program}, strings.Fields(h.expand(args))...)
	return harness.Start(h.t, h.dir, name, h.env, h.lab.Command(0, filepath.Join(h.dir, "hosts"), argv...)...)
}

// settings returns the configuration that a running gateway has derived from its flags.
func (h *host) settings(program string, gateway *harness.Process) (lines []string) {
	h.t.Helper()
	out := harness.Output(h.t, exec.Command(program, "config", "-o", "json", "--socket", adminSocketOf(h.t, gateway, h.dir)))
	var list api.List[api.Configuration]
	if err := json.Unmarshal([]byte(out), &list); err != nil || len(list.Items) == 0 {
		h.t.Fatalf("kzfast config: %v\n%s", err, out)
	}
	for _, s := range list.Items[0].Settings {
		lines = append(lines, s.Path+" = "+strings.ReplaceAll(s.Value, h.dir, "DIR"))
	}
	slices.Sort(lines)
	return lines
}

// adminSocketOf waits until the log of a gateway names its admin socket in dir. A backend's socket is elsewhere.
func adminSocketOf(t *testing.T, gateway *harness.Process, dir string) string {
	t.Helper()
	socket := regexp.MustCompile(regexp.QuoteMeta(dir) + `/\S+\.sock`)
	harness.Eventually(t, harness.Patience, func() bool { return socket.MatchString(gateway.Text(0)) }, "the log names no admin socket")
	return socket.FindString(gateway.Text(0))
}

// ports returns the addresses on which the gateways listen. It omits ephemeral UDP ports, which DNS lookups open.
func (h *host) ports(backends []int) (lines []string) {
	h.t.Helper()
	const firstEphemeral = 32768
	for line := range strings.Lines(harness.Output(h.t, exec.Command("ss", "--net", h.lab.Namespace(0), "-Hlntu"))) {
		fields := strings.Fields(line)
		network, addr := fields[0], fields[4]
		port := int(harness.Atoi(h.t, addr[strings.LastIndexByte(addr, ':')+1:]))
		if !slices.Contains(backends, port) && (network == "tcp" || port < firstEphemeral) {
			lines = append(lines, network+" "+addr)
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}
