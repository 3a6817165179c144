//go:build linux

package clients

import (
	"archive/zip"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A scriptedCase is a case of KAAZING Gateway's suites: what a client sends and
// expects, and the same for a server.
type scriptedCase struct {
	name           string // its folder in the jar, such as ws/closing/server.send.close
	client, server string // its scripts in the jar
	scheme, path   string // where the client connects
	port           int
}

// caseAddress is an address of a case.
var caseAddress = regexp.MustCompile(`127(\.\d){3}:\d{4}`)

// A trial is a service with the scripts that are played against it.
type trial struct {
	service harness.ServiceElement
	roles   []role
}

// A role is one script with the gateway on its other side.
type role struct {
	name    string // "echo", "client" or "server", and the name of the case
	script  string
	address string // stands for "localhost" in the script
	ports   int    // is added to its ports
}

// Added to the ports of a script, apart from the offset of the run.
const (
	proxyPorts   = 0
	backEndPorts = 200
	echoPorts    = 400
)

// trials are those of a case: its client at an echo service, and its client
// and server with a proxy between. Every case has a loopback address of its own,
// which has as many characters as "localhost".
func (c *scriptedCase) trials(number, offset int) []trial {
	address := fmt.Sprintf("127.%d.%d.%d", 1+number/100, number/10%10, number%10)
	uri := func(scheme string, ports int, path string) []string {
		return []string{fmt.Sprintf("%s://%s:%d%s", scheme, address, c.port+offset+ports, path)}
	}
	suite, _, _ := strings.Cut(c.name, "/")
	accept, connect, where, proxy := suite, suite, strings.TrimSuffix(c.path, "/"), "proxy"
	switch suite {
	case "ws.extensions", "httpx":
		accept, connect = "ws", "ws"
	case "wse":
		accept = "ws"
	case "http", "httpxe":
		accept, connect, where, proxy = "http", "http", "/", "http.proxy"
	}
	between := harness.ServiceElement{Name: "proxy " + c.name, Type: proxy, Accepts: uri(accept, proxyPorts, where), Connects: uri(connect, backEndPorts, where)}
	echo := harness.ServiceElement{Name: "echo " + c.name, Type: "echo", Accepts: uri(accept, echoPorts, where)}
	for _, s := range []*harness.ServiceElement{&between, &echo} {
		if c.scheme == "http" && !strings.Contains(c.name, "unauthorized") {
			s.Origin = "*"
		}
		if where == "/auth" {
			s.Realm = demoRealm
		}
		switch {
		case suite == "httpx":
			s.AcceptOptions = []harness.Setting{{Name: "ws.inactivity.timeout", Text: "123sec"}}
		case strings.Contains(c.name, "/should.fail.") && strings.HasSuffix(c.name, ".126"):
			s.AcceptOptions = []harness.Setting{{Name: "ws.maximum.message.size", Text: "125"}}
		case strings.Contains(c.name, "idle-timeout"):
			s.AcceptOptions = []harness.Setting{{Name: "ws.inactivity.timeout", Text: "2sec"}}
		}
	}
	list := []trial{{echo, []role{{"echo " + c.name, c.client, address, offset + echoPorts}}}}
	if c.server != "" {
		list = append(list, trial{between, []role{
			{"server " + c.name, c.server, address, offset + backEndPorts},
			{"client " + c.name, c.client, address, offset + proxyPorts},
		}})
	}
	return list
}

// allTrials are those of all cases, at ports that are free.
func allTrials(t *testing.T, jars string) []trial {
	t.Helper()
	var list []trial
	offset := freeOffset(t)
	for i, c := range scriptedCases(t, jars) {
		list = append(list, c.trials(i, offset)...)
	}
	return list
}

var (
	clientScript = regexp.MustCompile(`(request|client)[a-z.]*$`)
	serverScript = regexp.MustCompile(`(response|server|backend)[a-z.]*$`)
	scriptURI    = regexp.MustCompile(`(http|tcp|udp)://localhost:(\d{4})(/[^'"?;\s]*)?`)
)

// scriptedCases reads the cases from the suites' jars, in the order of their names.
func scriptedCases(t *testing.T, jars string) []*scriptedCase {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(jars, "specification.*.jar"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no suites in %s: %v", jars, err)
	}
	cases := map[string]*scriptedCase{}
	for _, file := range files {
		jar, err := zip.OpenReader(file)
		if err != nil {
			t.Fatal(err)
		}
		defer jar.Close()
		for _, f := range jar.File {
			script, ok := strings.CutPrefix(f.Name, "org/kaazing/specification/")
			if !ok || !strings.HasSuffix(script, ".rpt") {
				continue
			}
			name := path.Dir(script)
			if cases[name] == nil {
				cases[name] = &scriptedCase{name: name}
			}
			cases[name].add(t, f)
		}
	}
	var list []*scriptedCase
	for _, c := range cases {
		if c.client != "" {
			list = append(list, c)
		}
	}
	slices.SortFunc(list, func(a, b *scriptedCase) int { return strings.Compare(a.name, b.name) })
	return list
}

// add notes a script of the case, and for the client's where it connects.
func (c *scriptedCase) add(t *testing.T, f *zip.File) {
	t.Helper()
	switch base := path.Base(f.Name); {
	case serverScript.MatchString(base):
		c.server = f.Name
	case clientScript.MatchString(base):
		r, err := f.Open()
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		text, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		if m := scriptURI.FindStringSubmatch(string(text)); m != nil {
			c.client, c.scheme, c.port, c.path = f.Name, m[1], int(harness.Atoi(t, m[2])), m[3]
		}
	}
}
