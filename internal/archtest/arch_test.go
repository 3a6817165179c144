package archtest

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const module = "github.com/kzfast/kzfast/"

// table reads the packages of docs/dev/packages.md, and what of ours each may import
// directly.
func table(t *testing.T) map[string][]string {
	t.Helper()
	text, err := os.ReadFile("../../docs/dev/packages.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ = bytes.Cut(text, []byte("| package |"))
	text, _, _ = bytes.Cut(text, []byte("\n\n"))
	rules := make(map[string][]string)
	for _, line := range strings.Split(string(text), "\n")[2:] {
		cells := strings.Split(line, "|")
		for _, name := range quoted(cells[1]) {
			rules[name] = quoted(cells[3])
		}
	}
	if len(rules) < 10 {
		t.Fatalf("%d packages in the table", len(rules))
	}
	return rules
}

// quoted lists the words between backquotes.
func quoted(cell string) (words []string) {
	for i, part := range strings.Split(cell, "`") {
		if i%2 == 1 {
			words = append(words, part)
		}
	}
	return words
}

// gatewayFolders have the packages that turn a configuration into a running gateway, and that reload, upgrade or drain it.
var gatewayFolders = []string{
	"internal/command/run", "internal/gateway", "internal/gateway/drain",
	"internal/gateway/backends", "internal/gateway/listeners", "internal/gateway/login", "internal/gateway/members", "internal/gateway/operators", "internal/gateway/trust", "internal/gateway/tunnels",
	"internal/gateway/reload", "internal/gateway/reload/dryrun", "internal/gateway/reload", "internal/gateway/reload", "internal/gateway/reload/upgrade", "internal/gateway/reload/upgrade",
}

func isInGatewayFolder(name string) bool {
	return slices.ContainsFunc(gatewayFolders, func(folder string) bool { return strings.HasPrefix(name+"/", folder+"/") })
}

// reach lists who may depend on a library, even indirectly, besides the [gatewayFolders].
var reach = map[string][]string{
	"github.com/panjf2000/gnet/v2":    {"engine", "internal/upstream/dialer", "internal/reverse", "internal/testutil/sitetest", "internal/testutil/sim/*", "internal/testutil/clustertest", "cmd/kzfast"},
	"github.com/hashicorp/memberlist": {"cluster", "internal/testutil/memnet", "internal/testutil/sim/*", "internal/testutil/clustertest", "cmd/kzfast"},
}

type pkg struct {
	Dir         string
	ImportPath  string
	Doc         string
	Imports     []string
	TestImports []string
	Deps        []string
	GoFiles     []string
}

// list answers the packages of the product's module, of bench and of e2e.
func list(t *testing.T) []pkg {
	t.Helper()
	var pkgs []pkg
	for _, dir := range []string{".", "bench", "e2e"} {
		cmd := exec.Command("go", "list", "-json=Dir,ImportPath,Doc,Imports,TestImports,Deps,GoFiles", "./...")
		cmd.Dir = filepath.Join("..", "..", dir)
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("go list in %s: %v", dir, err)
		}
		for dec := json.NewDecoder(bytes.NewReader(out)); dec.More(); {
			var p pkg
			if err := dec.Decode(&p); err != nil {
				t.Fatal(err)
			}
			_, _ = os.ReadDir(p.Dir) // tells go test that a result is stale when this folder has changed
			pkgs = append(pkgs, p)
		}
	}
	return pkgs
}

// rule finds the row of a package: its own or that of its folder.
func rule(rules map[string][]string, name string) ([]string, bool) {
	if r, ok := rules[name]; ok {
		return r, true
	}
	for d := path.Dir(name); d != "."; d = path.Dir(d) {
		if r, ok := rules[d+"/*"]; ok {
			return r, true
		}
	}
	return nil, false
}

func allowed(list []string, name string) bool {
	return slices.ContainsFunc(list, func(a string) bool {
		folder, any := strings.CutSuffix(a, "/*")
		return a == name || any && strings.HasPrefix(name, folder+"/")
	})
}

// basics are the packages that any other may import.
var basics = []string{"util/backoff", "util/buffers", "util/checked", "util/coalesce", "util/resolver", "util/reuse", "util/runclock", "util/striped", "util/throttle", "util/unixsock"}

func TestImports(t *testing.T) {
	testkit.Slow(t)
	rules := table(t)
	for _, p := range list(t) {
		name := strings.TrimPrefix(p.ImportPath, module)
		may, ok := rule(rules, name)
		if !ok {
			t.Errorf("%s: no row in the package table of docs/dev/packages.md", name)
			continue
		}
		imports := p.Imports
		if name == "e2e" || strings.HasPrefix(name, "e2e/") { // most have tests only
			imports = slices.Concat(imports, p.TestImports)
		}
		for _, imp := range imports {
			if own, ok := strings.CutPrefix(imp, module); ok && !allowed(slices.Concat(may, basics), strings.TrimPrefix(own, "internal/")) {
				t.Errorf("%s imports %s; it may import %v", name, own, may)
			}
		}
		for lib, who := range reach {
			if slices.ContainsFunc(p.Deps, func(d string) bool { return strings.HasPrefix(d, lib) }) && !allowed(who, name) && !isInGatewayFolder(name) && !strings.HasPrefix(name, "bench/") {
				t.Errorf("%s depends on %s; only the gateway and %v may", name, lib, who)
			}
		}
	}
}

func TestUtilImportsOnlyUtil(t *testing.T) {
	testkit.Slow(t)
	const util = module + "internal/util/"
	for _, p := range list(t) {
		for _, imp := range p.Imports {
			if strings.HasPrefix(p.ImportPath, util) && strings.HasPrefix(imp, module) && !strings.HasPrefix(imp, util) {
				t.Errorf("%s imports %s: a package that knows the gateway belongs outside internal/util", p.ImportPath, imp)
			}
		}
	}
}

// The shared pool of bytebufferpool discards large buffers once it has seen many small ones.
func TestOnlyBuffersImportsBytebufferpool(t *testing.T) {
	testkit.Slow(t)
	for _, p := range list(t) {
		if p.ImportPath != module+"internal/util/buffers" && slices.Contains(p.Imports, "github.com/valyala/bytebufferpool") {
			t.Errorf("%s imports bytebufferpool: use internal/util/buffers, which has a pool for each size", p.ImportPath)
		}
	}
}

func TestPackagesHaveDocs(t *testing.T) {
	testkit.Slow(t)
	for _, p := range list(t) {
		if p.Doc == "" && len(p.GoFiles) > 0 {
			t.Errorf("%s has no package comment", p.ImportPath)
		}
	}
}

// The top level shows the design: its seven folders, what is offered or shipped beside them, and internal for the rest.
func TestTopLevelFolders(t *testing.T) {
	testkit.Slow(t)
	want := []string{"balance", "bench", "client", "cluster", "cmd", "conf", "deploy", "docs", "e2e", "engine", "internal", "release", "wsproto"}
	for _, p := range list(t) {
		if top, _, _ := strings.Cut(strings.TrimPrefix(p.ImportPath, module), "/"); !slices.Contains(want, top) {
			t.Errorf("%s is outside %v: a package that is not offered to others belongs below internal", p.ImportPath, want)
		}
	}
}
