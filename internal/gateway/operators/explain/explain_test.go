package explain_test

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const (
	ofFile, ofGateway = " --file @DIR/gateway.xml", " --socket @SOCKET"
	joe, wrong        = " -H Authorization:Basic~am9lOndlbGNvbWU=", " -H Authorization:Basic~am9lOndyb25n"
)

// commands have the same result for a file and for an idle gateway. want is a list, separated by |.
var commands = []struct {
	args   string
	status int
	want   string
}{
	{"http://@GW/api/users?q=1 -X PUT -H X-A:b", 0, "Backend PUT http://@APP/one/users?q=1|X-A: b|gateway.xml:4 wins|gateway.xml:2 loses another accept|Others http://@APP/two/|round-robin"},
	{"http://@GW/api -H Host:other.test", 1, "404|loses another host"},
	{"https://@GW/", 1, "does not speak https"},
	{"http://127.0.0.1:1/", 1, "no accept listens at 127.0.0.1:1"},
	{"http://@GW/echo", 1, "it takes only WebSockets"},
	{"http://@GW/api/../x", 1, "400"},
	{"http://@GW/api -X CONNECT", 1, "refuse"},
	{"http://@GW/api/admin/", 1, "login (401|gateway.xml:6 refused realm site, roles: staff"},
	{"http://@GW/api/admin/ --expect login", 0, ""},
	{"http://@GW/api/ADMIN --expect 401", 0, "gateway.xml:5 owner"},
	{"http://@GW/api/ --expect login", 1, "expected login, but the outcome is forward"},
	{"http://@GW/api/admin/" + wrong, 1, "401"},
	{"http://@GW/api/admin/" + joe, 0, "Remote-User: joe|X-Api-Key: (secret)"},
	{"http://@GW/api/ADMIN --user ann --role staff", 0, "assumed|Remote-User: ann"},
	{"http://@GW/api/admin/ --user ann", 1, `the role "staff" is missing`},
	{"ws://@GW/remote" + joe, 1, "Outcome login|undecided"},
	{"http://@GW/sso/x", 1, "Outcome login|Auth GET http://@APP/check?key=(secret)|X-Forwarded-Uri: /sso/x"},
	{"http://@GW/sso/x --user ann -H Remote-User:root", 0, "Remote-User: ann"},
	{"http://@GW/sso/x --auth-status 403", 1, "refuse (403"},
	{"http://@GW/limited/ --client 192.0.2.7", 1, "403|gateway.xml:9 refused"},
	{"http://@GW/limited/", 0, "rate limited|connections limited"},
	{"http://@GW/limited/ --client 127.0.0.1 -X POST -H Content-Length:11", 1, "413|gateway.xml:10 refused"},
	{"http://@GW/api -X POST -H Content-Length:11 -H Expect:100-continue", 0, "Outcome forward"},
	{"ws://@GW/chat -H Origin:https://other.test", 1, "403|origin chat"},
	{"ws://@GW/chat -H Sec-WebSocket-Protocol:x-kaazing-handshake", 1, "unknown"},
	{`ws://@GW/chat?q={"a":1}`, 1, "refuse (502|a handshake cannot carry"},
	{"ws://@GW/balanced", 0, "Balancer serve ws://@GW/chat|Backend GET ws://@APP/room?key=(secret)"},
	{"ws://@GW/balanced -H Kz-Redirect:follow", 0, "redirect (302"},
	{"sse://@GW/feeds/", 0, "Outcome relay|Balancer relay http://@GW/feed/"},
	{"http://@GW/hook/x", 0, "Backend GET (secret)"},
	{"ws://@GW/pooled", 0, "Backend GET ws://@APP/socket|Pool app"},
	{"http://@GW/hidden/", 0, "Backend GET (secret)|Pool hidden"},
	{"http://@GW/moved/", 0, "Location: (secret)"},
	{"http://@GW/fixed", 0, "serve (200|X-Hook: (secret)"},
	{"ws://@GW/echo", 0, "Outcome serve"},
	{"http://@GW/mirror", 0, "Outcome serve"},
	{"tcp://@TCP", 0, "Backend tcp://@APP"},
	{"http://@GW/stream", 0, "Backend tcp://@APP"},
	{"ws://@GW/emulated", 0, "/old/;e/"},
	{"http://@GW/pkg.Service/Call -X POST", 0, "grpc://@APP/pkg.Service/Call"},
	{"http://@GW", 0, "file (200|@DIR/web/index.html found"},
	{"http://@GW/app.js", 1, "404|@DIR/web/app.js no such file"},
	{"http://@GW/empty/", 1, "@DIR/web/empty/index.html no such file"},
	{"http://@GW/index.html/", 1, "ends in a slash"},
	{"http://@GW/.env", 1, "kz:dotfiles"},
	{"http://@GW/api/a%3Fb", 0, "Request GET @GW/api/a%3Fb"},
	{"http://@GW/ --expect=", 2, "one of"},
	{"/admin/", 2, "want a URL"},
	{"http://@GW/ -H nocolon", 2, "Name: value"},
	{"http://@GW/ -H A:b\r\nC:d", 2, "one line"},
	{"http://@GW/ --role staff", 2, "--user"},
	{"http://@GW/ --expect logn", 2, "one of"},
}

func (r *rig) runCommands(source string) {
	for _, c := range commands {
		text, data := r.explain(c.args+source, c.status, strings.Split(c.want, "|")...), r.explain(c.args+source+" -o json", c.status)
		if strings.Contains(text+data, "hush") {
			r.t.Errorf("%q reveals a secret:\n%s%s", c.args, text, data)
		}
	}
	if n := r.dials.Load(); n > 0 {
		r.t.Errorf("%d connections to backends or login servers, want none", n)
	}
}

func TestFileIsExplainedWithoutEffects(t *testing.T) {
	r := newRig(t)
	before := testkit.Must(os.ReadDir(r.dir))
	r.explain("https://app.test/x --file @DIR/elsewhere.xml", 0, "Listener 0.0.0.0:8443", "X-Forwarded-Proto: https")
	r.explain("wss://app.test:9443/ --file @DIR/elsewhere.xml --expect login", 0, "client certificate", "elsewhere.xml:4 wins", "elsewhere.xml:5 refused")
	r.explain("wss://typo.test:9443/ --file @DIR/elsewhere.xml --expect login", 1, "another host")
	r.explain(strings.Replace(r.expand("http://@GW/"), "127.0.0.1", "192.0.2.1", 1)+" -H Host:@GW"+ofFile, 1, "no accept listens")
	r.explain("wss://app.test:9443/ --file @DIR/elsewhere.xml --user ann", 0)
	r.explain("https://[::1]:8443/ --file @DIR/elsewhere.xml", 1, "no accept listens")
	r.explain("http://@GW/ --file=", 2, "--file is empty")
	r.explain("http://app.test:8443/ --file @DIR/elsewhere.xml --expect 400", 0, "does not speak http")
	r.runCommands(ofFile)
	if after := testkit.Must(os.ReadDir(r.dir)); len(after) != len(before) {
		t.Errorf("files: %v, want %v", after, before)
	}
	r.start()
	r.explain("http://@GW/"+ofFile, 0) // although its ports are taken
}

// serviceMetrics matches the series of services, realms, balancers and listeners, but no clocks.
var serviceMetrics = regexp.MustCompile(`(?m)^\w+(_total|_count|_active|sessions)\{.*\b(service|realm|balancer|listener)=.*$`)

func TestRunningGatewayIsExplainedWithoutEffects(t *testing.T) {
	r := newRig(t)
	r.start()
	scrape := func() []string {
		return serviceMetrics.FindAllString(r.request("GET", "http://@ADMIN/metrics", "Bearer "+viewerToken, ""), -1)
	}
	before := scrape()
	r.runCommands(ofGateway)
	if changed := slices.DeleteFunc(scrape(), func(line string) bool { return slices.Contains(before, line) }); len(changed) > 0 || len(before) == 0 {
		t.Errorf("of %d series, these have changed: %q", len(before), changed)
	}
	if log := r.log.String(); strings.Contains(log, "client refused") || strings.Contains(log, "file not served") {
		t.Errorf("explanations are in the log:\n%s", log)
	}
	for path, want := range map[string]string{"/limited/": "200 /", "/api/admin/": "200 /one/admin/", "/api/x": "200 /one/x"} {
		if got := r.request("GET", "http://@GW"+path, "Basic am9lOndlbGNvbWU=", ""); got != want {
			t.Errorf("%s: %q, want %q: a limit or a turn was used up", path, got, want)
		}
	}

	// Those requests do show.
	r.explain("http://@GW/limited/ --client 127.0.0.1"+ofGateway, 1, "429")
	r.explain("http://@GW/api/x"+ofGateway, 0, "GET http://@APP/two/x")
	r.request("POST", "http://@ADMIN/api/v1/backends/drain", "Bearer "+adminToken, `{"backEnd": "tcp://@APP", "force": true}`)
	r.explain("tcp://@TCP"+ofGateway, 1, "Outcome unavailable", "drained")
	r.request("POST", "http://@ADMIN/api/v1/services/echo/stop", "Bearer "+adminToken, "")
	r.explain("ws://@GW/echo"+ofGateway, 1, "unavailable (503", "withdrawn")
}

func TestRemoteOperatorCannotTestPasswords(t *testing.T) {
	r := newRig(t)
	r.start()
	const remote = "http://@GW/api/admin/ --url http://@ADMIN --token-file @DIR/"
	r.explain(remote+"viewer.token", 4)
	if good, bad := r.explain(remote+"admin.token"+joe, 1, "undecided"), r.explain(remote+"admin.token"+wrong, 1); good != bad {
		t.Errorf("the right password gives\n%s\nand a wrong one\n%s", good, bad)
	}
}

func TestUsersTextStaysText(t *testing.T) {
	r := newRig(t)
	for _, args := range []string{"http://@GW/%1b[2J%0aOutcome%c2%9b", "http://@GW/%c2%9b%e2%80%ae", "http://@GW/api/%1b%0aOutcome -H X-A:\u009b\u202e", "http://@GW/sso/ --user \x1b[2J"} {
		args += " --expect 599" + ofFile
		text, data := r.explain(args, 1), r.explain(args+" -o json", 1)
		if strings.ContainsFunc(text+data, func(c rune) bool { return c != '\n' && !unicode.IsPrint(c) }) || strings.Contains(text, "\nOutcome") {
			t.Errorf("%q prints control characters: %q", args, text+data)
		}
		if err := json.NewDecoder(strings.NewReader(data)).Decode(new(any)); err != nil {
			t.Errorf("%q: %v", args, err)
		}
	}
}

func TestOnlyTheOperatorLearnsTheFileOfA404(t *testing.T) {
	r := newRig(t)
	r.start()
	missing, hidden := r.request("GET", "http://@GW/app.js", "", ""), r.request("GET", "http://@GW/.env", "", "")
	if !strings.HasPrefix(missing, "404") || missing != hidden || strings.Contains(missing, r.dir) {
		t.Errorf("a missing file gets %q and a hidden one %q, want the same plain 404", missing, hidden)
	}
	for _, want := range []string{`level=DEBUG msg="file not served" service=files file=@DIR/web/app.js reason="no such file`, `file=@DIR/web/.env reason="names that begin with a dot`} {
		if !strings.Contains(r.log.String(), r.expand(want)) {
			t.Errorf("no %q in the log:\n%s", want, &r.log)
		}
	}
}
