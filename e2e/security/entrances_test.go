//go:build linux

package security

import (
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/availability"
)

// entrances are the ways in which users get a gateway. Each starts one that has the services of the probes.
var entrances = map[string]func(e *entrance){
	"plain file": func(e *entrance) { e.serve("<gateway-config></gateway-config>") },
	"run":        func(e *entrance) { e.lacksFile = true; e.start(nil, append([]string{"run"}, e.flags()...)...) },
	"new": func(e *entrance) {
		e.command(append([]string{"new", "member.xml"}, e.flags()...)...)
		e.write("member.xml", e.read(e.dir, "member.xml"), e.fileServices())
		e.start(nil, "-config", "member.xml")
	},
	"init": func(e *entrance) {
		e.command("init", ".")
		e.serveHome("conf/gateway-config.xml", e.read(e.dir, "conf/gateway-config.xml"))
	},
	"init cluster": func(e *entrance) { e.serveHome(homeMember, e.initMember()) },
	"demo": func(e *entrance) {
		e.write(homeMember, e.initMember(), "")
		e.serveHome("demo.xml", withOwnPort(e.read(e.source, "internal/command/demo/member.xml")))
	},
	"example backend": example("backend.xml"),
	"example member":  example("member.xml"),
	"example multicast": func(e *entrance) {
		e.command("keys", "--make", "cluster.key")
		example("multicast.xml")(e)
	},
	"example tls": func(e *entrance) {
		e.command("certs", "--make", "localhost")
		example("tls.xml")(e)
	},
	"package": func(e *entrance) {
		e.write("member.xml", e.read(e.source, "release/package/member.xml"), e.services())
		e.start(submatches(`(?m)^Environment=(KZFAST_.*)`, e.read(e.source, "deploy/kzfast.service")), "-config", "member.xml")
	},
	"image": func(e *entrance) { // The release tool is a module of its own, so its source has to tell.
		image := e.read(e.source, "release/image.go")
		e.write("member.xml", e.read(e.source, filepath.Join("release", submatches(`"etc/kzfast/member.xml", "(.*?)"`, image)[0])), e.services())
		command := strings.NewReplacer("/etc/kzfast/", "", "[::]", "127.0.0.1").Replace(submatches(`Cmd: +(.*)`, image)[0])
		e.start(submatches(`"(KZFAST_\w+=.*?)"`, image), submatches(`"(.*?)"`, command)...)
	},
	"chart": func(e *entrance) {
		mount := strings.NewReplacer("/etc/kzfast/", "", "/etc/kzfast-key/", "", "kzfast-members:", "127.0.0.1:", ".bind>8", ".bind>127.0.0.1:8", ">9001<", ">127.0.0.1:9001<")
		pod := availability.RenderPod(e.t, e.source, "127.0.0.1", mount)
		e.command("keys", "--make", "cluster.key")
		e.write("member.xml", pod.Config, e.services())
		e.start(pod.Env, pod.Args...)
	},
}

// Whoever sets no option passes every probe.
func TestEntrancesAreSafeByDefault(t *testing.T) {
	t.Parallel()
	probeEntrances(t, harness.Kzfast(t), "..", func(t *testing.T, failures []string) {
		for _, f := range failures {
			t.Error(f)
		}
	})
}

// The control: release 1.9.0 fails some probes at every entrance but the examples, which name a version of the defaults.
//
//ci:slow
func TestEntrancesOfRelease190AreUnsafe(t *testing.T) {
	t.Parallel()
	probeEntrances(t, harness.Latest.Program(t), harness.Latest.Source(t), func(t *testing.T, failures []string) {
		t.Log(strings.Join(failures, "\n"))
		switch _, name, _ := strings.Cut(t.Name(), "/"); {
		case strings.HasPrefix(name, "example"):
		case name == "plain_file" && len(failures) < len(defaultsProbes), len(failures) < 3:
			t.Errorf("only %d of %d probes fail", len(failures), len(defaultsProbes))
		}
	})
}

// probeEntrances has a subtest for each entrance of a program and its source tree, in which judge gets the failed probes.
func probeEntrances(t *testing.T, program, source string, judge func(t *testing.T, failures []string)) {
	for _, name := range slices.Sorted(maps.Keys(entrances)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := &entrance{probedSite: newProbedSite(t), program: program, source: source, dir: harness.TestFolder(t), ports: make(map[string]int)}
			entrances[name](e)
			var failures []string
			for _, p := range defaultsProbes {
				if p.needsFile && e.lacksFile {
					continue
				}
				if got := p.observe(e.probedSite); got != p.want {
					failures = append(failures, fmt.Sprintf("%s: got %#v, want %#v", p.name, got, p.want))
				}
			}
			judge(t, failures)
		})
	}
}

// An entrance prepares and starts one gateway.
type entrance struct {
	*probedSite
	program, source, dir string
	ports                map[string]int // free ports in place of those that the files name
	lacksFile            bool
}

func example(name string) func(*entrance) {
	return func(e *entrance) { e.serve(e.read(e.source, "conf/examples/"+name)) }
}

// serve runs a configuration with the services of the probes.
func (e *entrance) serve(config string) {
	e.write("member.xml", config, e.services())
	e.start(nil, "-config", "member.xml")
}

// serveHome is serve for a file in the directory of 'kzfast init'.
func (e *entrance) serveHome(file, config string) {
	e.write(file, config, e.services())
	e.start(nil, "-config", file, "-D", "GATEWAY_HOME="+e.dir)
}

const homeMember = "conf/cluster-member-1-config.xml"

// initMember runs 'kzfast init', and returns the file of its first member, moved to 127.0.0.1 as the demo does on macOS.
func (e *entrance) initMember() string {
	e.command("init", ".")
	return strings.NewReplacer("127.0.0.4", "127.0.0.1", "<kz:gateway>", "<kz:gateway><kz:balance.port-mapping>allowed</kz:balance.port-mapping>").
		Replace(withOwnPort(e.read(e.dir, homeMember)))
}

func withOwnPort(config string) string {
	return regexp.MustCompile(`(\$\{node\.hostname\}):\$\{.*?\}`).ReplaceAllString(config, "$1:8201")
}

var fixedPort = regexp.MustCompile(`\b(?:(?:594|801)\$\{n\}|(?:594\d|8[0-4]\d\d|900\d|44444)\b)`)

// write writes a configuration with free ports, and with services added.
func (e *entrance) write(file, config, services string) {
	if !strings.Contains(config, e.front) { // Otherwise it has been generated for the site.
		config = fixedPort.ReplaceAllStringFunc(config, func(port string) string {
			if e.ports[port] == 0 {
				e.ports[port] = harness.FreePort()
			}
			return harness.Itoa(e.ports[port])
		})
	}
	writeText(e.t, filepath.Join(e.dir, file), strings.Replace(config, "</gateway-config>", services+"</gateway-config>", 1))
}

func (e *entrance) read(dir, file string) string {
	return string(harness.ReadFile(e.t, filepath.Join(dir, file)))
}

func (e *entrance) command(args ...string) {
	cmd := exec.Command(e.program, args...)
	cmd.Dir = e.dir
	harness.Output(e.t, cmd)
}

func (e *entrance) start(env []string, args ...string) {
	env = append(env, "GOMAXPROCS=1") // One event loop has all idle connections.
	harness.Start(e.t, e.dir, "gateway", env, append([]string{e.program}, args...)...).WaitFor(harness.Started, 0, harness.Patience)
}

// submatches returns the first group of each match of pattern in text.
func submatches(pattern, text string) (list []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		list = append(list, m[1])
	}
	return list
}
