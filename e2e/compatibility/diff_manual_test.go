//go:build linux

package compatibility

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	defaultFront    = "http://localhost:8000"
	patternsPage    = "docs/patterns.md"
	commandLinePage = "docs/reference/command-line.md"
	singlePageApp   = "run --front https://example.com/ --files /srv/app --behind /api,/ws=http://localhost:3000"
	singlePageApp15 = "run --defaults 1.5 --front https://example.com/ --files /srv/app --behind /api,/ws=http://localhost:3000"
	singleSignOn    = "run --defaults 1.5 --front https://app.example.com/ --behind http://127.0.0.1:3000 " +
		"--forward-auth http://127.0.0.1:4180/ --forward-auth-path /oauth2/ --forward-auth-headers X-Auth-Request-Email"
	singleSignOnOff = "run --defaults 1.5 --front https://app.example.com/ --behind http://127.0.0.1:3000 --kaazing-conventions off " +
		"--forward-auth http://127.0.0.1:4180/ --forward-auth-path /oauth2/ " +
		"--forward-auth-headers X-Auth-Request-User,X-Auth-Request-Email,X-Auth-Request-Groups,X-Auth-Request-Preferred-Username"
	makeCertificate = "certs --make example.com www.example.com"
)

// manualDeployments are the 'kzfast run' commands in the manual of the latest release, and the variations that it
// describes. ACME cannot succeed here, so commands that use it are compared by their ports, settings and plain HTTP.
var manualDeployments = []deployment{
	{
		name: "readme", page: "README.md", backends: []int{3000},
		commands: []string{"run --defaults 1.5 --behind http://localhost:3000"}, probes: forwardedProbes(defaultFront, "/"),
	},
	{name: "echo with defaults 1.5", commands: []string{"run --defaults 1.5 --behind echo"}, probes: socketProbes(defaultFront, "/echo")},
	{name: "echo without a version", commands: []string{"run --behind echo"}, probes: socketProbes(defaultFront, "/echo")},
	{name: "single sign-on", commands: []string{singleSignOn}, probes: port80("app.example.com")},
	{name: "single sign-on without conventions", page: "docs/authentication.md", commands: []string{singleSignOnOff}, probes: port80("app.example.com")},
	{
		name: "single sign-on with a certificate", backends: []int{3000, 4180}, prepare: []string{"certs --make app.example.com"},
		env: []string{"KZFAST_CERTIFICATE=app.example.com.pem"}, commands: []string{singleSignOn},
		probes: slices.Concat(
			probes("GET POST", "https://app.example.com", "/ /api/users?a=b /oauth2/start", "X-Auth-Request-Email: forged@example.com"),
			probes("GET", "https://app.example.com", "/", "Respond: X-Auth-Request-Email: joe@example.com"),
			probes("GET WS", "https://app.example.com", "/", "Respond: Location: https://login.example.com/")),
	},
	{
		name: "benchmark", page: "docs/dev/repeat-a-benchmark.md", backends: []int{9000}, prepare: []string{"certs --make localhost"},
		commands: []string{"run --defaults 1.5 --front https://localhost:9001/ --certificate localhost.pem --behind http://127.0.0.1:9000"},
		probes:   probes("GET", "https://localhost:9001", "/"),
	},
	{
		name: "wildcard host", page: "docs/reference/hosts.md", backends: []int{3000},
		commands: []string{"run --defaults 1.5 --front http://*.app.example.com:8000 --behind http://localhost:3000"},
		probes:   probes("GET WS", "http://", "a.app.example.com:8000/ a.b.app.example.com:8000/ app.example.com:8000/ other.example:8000/"),
	},
	{
		name: "Unix socket", page: "docs/reverse-proxy.md", commands: []string{"run --defaults 1.5 --behind unix:/run/shop/gunicorn.sock"},
		env:    []string{"KZFAST_PROBE_LISTEN=127.0.0.1:9001"}, // nothing listens on the socket
		probes: slices.Concat(probes("GET", "http://127.0.0.1:9001", "/health"), probes("GET", defaultFront, "/")),
	},
	{
		name: "authentication", page: "docs/authentication.md", commands: []string{"run --config member.xml"},
		probes: slices.Concat(probes("GET WS", defaultFront, "/echo"), probes("WS", defaultFront, "/echo", "Authorization: Basic "+harness.Base64Of([]byte("joe:change me")))),
	},
	{
		name: "clustering", page: "docs/clustering.md",
		prepare:  []string{"new --front wss://gw.example.com/chat --behind ws://10.0.0.9:9000/chat --hosts gw1.example.com,gw2.example.com"},
		commands: []string{"run --config member.xml -D member=gw1.example.com"}, probes: port80("gw.example.com"),
	},
	{name: "concepts", page: "docs/concepts.md", commands: []string{"run --config gateway.xml"}, probes: socketProbes(defaultFront, "/echo")},
	{
		name: "monitoring", page: "docs/monitoring.md", commands: []string{"run --config member.xml"},
		probes: append([]probe{{method: "GET", url: "http://127.0.0.1:9001/ready", awaited: true}, {method: "GET", url: "http://127.0.0.1:9001/metrics", statusOnly: true}},
			probes("GET", "http://127.0.0.1:9001", "/ /health")...),
	},
	{
		name: "probes by a flag", commands: []string{"run --probe-listen 127.0.0.1:9001"},
		probes: append([]probe{{method: "GET", url: "http://127.0.0.1:9001/ready", awaited: true}, {method: "GET", url: "http://127.0.0.1:9001/metrics", statusOnly: true}},
			probes("GET WS", defaultFront, "/echo")...),
	},
	{
		name: "files and echo", commands: []string{"run --front :3000 --files backend --behind /ws=echo"},
		probes: slices.Concat(probes("GET", app, "/ /api /api/users"), socketProbes(app, "/ws")),
	},
	{name: "single-page app", commands: []string{singlePageApp}, probes: port80("example.com")},
	{name: "single-page app with defaults 1.5", commands: []string{singlePageApp15}, probes: port80("example.com")},
	{
		name: "single-page app without conventions", page: patternsPage,
		commands: []string{singlePageApp15 + " --kaazing-conventions off"}, probes: port80("example.com"),
	},
	{
		name: "single-page app with a certificate and defaults 1.5", backends: []int{3000}, prepare: []string{makeCertificate},
		env: []string{"KZFAST_CERTIFICATE=example.com.pem"}, commands: []string{singlePageApp15},
		probes: slices.Concat(port80("example.com"), fileProbes("https://example.com"), appProbes("https://example.com")),
	},
	{
		name: "single-page app with a certificate", backends: []int{3000}, prepare: []string{makeCertificate},
		env: []string{"KZFAST_CERTIFICATE=example.com.pem"}, commands: []string{singlePageApp},
		probes: slices.Concat(port80("example.com"), fileProbes("https://example.com"), appProbes("https://example.com")),
	},
	{name: "two host names", page: patternsPage, commands: []string{"run --config site.xml"}, probes: port80("www.example.com")},
	{
		name: "two host names with a certificate", page: patternsPage, edits: []string{"<kz:acme/>", "<keystore><file>example.com.pem</file></keystore>"},
		backends: []int{3000}, prepare: []string{makeCertificate}, commands: []string{"run --config site.xml"},
		probes: slices.Concat(fileProbes("https://example.com"), appProbes("https://www.example.com")),
	},
	{
		name: "two host names without the redirect", backends: []int{3000}, prepare: []string{makeCertificate},
		commands: []string{"run --front https://example.com/ --front https://www.example.com/ --certificate example.com.pem --no-redirect --behind " + app},
		probes:   slices.Concat(port80("example.com"), probes("GET WS", "https://", "example.com/ www.example.com/")),
	},
	{
		name: "behind another proxy", backends: []int{3000, 4000},
		commands: []string{"run --front :8080 --trusted-proxies 10.0.0.100 --behind /api=http://localhost:3000/,/ws=ws://localhost:4000"}, probes: appProbes(site),
	},
	{
		name: "sticky sessions", backends: []int{3000},
		commands: []string{"run --sticky --behind http://app1:3000,http://app2:3000"}, probes: forwardedProbes(defaultFront, "/"),
	},
	{name: "one backend", backends: []int{3000}, commands: []string{"run --behind http://localhost:3000"}, probes: appProbes(defaultFront)},
	{
		name: "one backend with defaults 1.5", page: "docs/quickstart.md", backends: []int{3000},
		commands: []string{"run --defaults 1.5 --behind http://localhost:3000"}, probes: appProbes(defaultFront),
	},
	{
		name: "quick start", page: "docs/quickstart.md", copies: []string{"conf/examples/member.xml"}, prepare: []string{"keys --make cluster.key"},
		commands: []string{"run --config member.xml -D n=1", "run --config member.xml -D n=2"},
		probes:   append(probes("WS", "http://127.0.0.1", ":8011/chat :8012/chat", "Origin: "+app), probe{method: handshake, url: defaultFront + "/chat", statusOnly: true}),
	},
	{name: "rate limiting", page: "docs/rate-limiting.md", commands: []string{"run --config gateway.xml"}, probes: probes("GET WS", defaultFront, "/echo")},
	{
		name: "files and paths", page: commandLinePage,
		commands: []string{"run --defaults 1.5 --front https://app.example.com/ --files dist --behind /api,/ws=http://localhost:3000"}, probes: port80("app.example.com"),
	},
	{
		name: "a cluster from the environment", page: commandLinePage, backends: []int{3000}, commands: []string{"run"},
		env: []string{"KZFAST_BEHIND=http://app:3000", "KZFAST_FRONT=:8080", "KZFAST_HOSTS=members.example.test", clusterKey}, probes: appProbes(site),
	},
	{
		name: "resumable streams", backends: []int{9000},
		commands: []string{"run --behind http://localhost:9000 --grace 30s"}, probes: appProbes(defaultFront),
	},
	{
		name: "resumable streams with defaults 1.4", backends: []int{9000},
		commands: []string{"run --behind http://localhost:9000 --grace 30s --defaults 1.4"}, probes: appProbes(defaultFront),
	},
	{
		name: "resumable streams with defaults 1.5", page: "docs/resumable-streams.md", backends: []int{9000},
		commands: []string{"run --defaults 1.5 --behind http://localhost:9000 --grace 30s"}, probes: appProbes(defaultFront),
	},
	{
		name: "reverse proxy", page: "docs/reverse-proxy.md", backends: []int{9000},
		prepare:  []string{"new --front ws://localhost:8000/chat --behind ws://localhost:9000/chat gateway.xml"},
		commands: []string{"run --config gateway.xml"}, probes: socketProbes(defaultFront, "/chat"),
	},
	{
		name: "reverse tunnel", page: "docs/reverse.md", prepare: []string{"new --firewall"}, commands: []string{"run --config outer.xml", "run --config inner.xml"},
		probes: []probe{{method: handshake, url: defaultFront + "/echo", awaited: true}},
	},
	{
		name: "TLS", page: "docs/tls.md", prepare: []string{"certs --make localhost"},
		commands: []string{"run --config member.xml"}, probes: socketProbes("https://localhost:8443", "/echo"),
	},
}

func port80(name string) []probe {
	return probes("GET POST WS", "http://", name+"/ "+name+"/api/users?a=b "+name+"/.well-known/acme-challenge/token other.example/")
}

var (
	// runCommand matches 'kzfast run' with arguments, or at the end of a line.
	runCommand = regexp.MustCompile("(?m)kzfast (run(?: -[^`&>#;\n]*|$))")
	// incompleteCommand matches a command that lacks its only value, or ends in a placeholder.
	incompleteCommand = regexp.MustCompile(`^run --[\w-]+( [A-Z]+)?$| URL$`)
	// hiddenText matches a comment, such as the commands that prepare the test of a page.
	hiddenText = regexp.MustCompile(`(?s)<!--.*?-->`)
	// shellSyntax joins continued lines and removes quotes.
	shellSyntax = strings.NewReplacer("\\\n", "", "'", "")
	titledBlock = regexp.MustCompile("(?s)```\\w+ title=\"([^\"]+)\"\n(.*?)```")
)

// The commands of [manualDeployments] that name a page are exactly those in the source of the latest release.
func TestReleasesManualIsCompared(t *testing.T) {
	t.Parallel()
	var shown, compared []string
	err := fs.WalkDir(os.DirFS(harness.Latest.Source(t)), ".", func(page string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(page) != ".md" || page == "CHANGELOG.md" {
			return err
		}
		for _, m := range runCommand.FindAllStringSubmatch(shellSyntax.Replace(hiddenText.ReplaceAllString(manualPage(t, page), "")), -1) {
			if args := strings.Join(strings.Fields(m[1]), " "); !incompleteCommand.MatchString(args) {
				shown = append(shown, page+": "+args)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(shown)
	shown = slices.Compact(shown)
	for _, d := range manualDeployments {
		for _, args := range d.commands {
			if d.page != "" && d.edits == nil {
				compared = append(compared, d.page+": "+args)
			}
		}
	}
	if missing, extra := subtract(shown, compared), subtract(compared, shown); missing != "" || extra != "" {
		t.Errorf("not compared: %s\nnot in the manual: %s", missing, extra)
	}
}

func manualPage(t *testing.T, page string) string {
	t.Helper()
	return string(harness.ReadFile(t, filepath.Join(harness.Latest.Source(t), page)))
}

// titledBlocks returns the files that a page shows, each in its first version.
func titledBlocks(page string) map[string]string {
	files := make(map[string]string)
	for _, m := range slices.Backward(titledBlock.FindAllStringSubmatch(page, -1)) {
		files[m[1]] = m[2]
	}
	return files
}
