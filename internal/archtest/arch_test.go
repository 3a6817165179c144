package archtest

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const module = "github.com/kzfast/kzfast/"

// tableRows returns the cells of each row of the first table with the given header in a page of docs/dev.
func tableRows(t *testing.T, page, header string) (rows [][]string) {
	t.Helper()
	text, err := os.ReadFile("../../docs/dev/" + page)
	if err != nil {
		t.Fatal(err)
	}
	_, table, found := strings.Cut(string(text), header)
	if !found {
		t.Fatalf("%s has no table that begins with %q", page, header)
	}
	table, _, _ = strings.Cut(table, "\n\n")
	for _, line := range strings.Split(strings.TrimSpace(table), "\n")[2:] {
		rows = append(rows, strings.Split(line, "|"))
	}
	return rows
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
var gatewayFolders = []string{"internal/command/run", "internal/gateway"}

func isInGatewayFolder(name string) bool {
	return slices.ContainsFunc(gatewayFolders, func(folder string) bool { return isBelow(name, folder) })
}

// isBelow reports whether a package is the given folder or lies in it.
func isBelow(name, folder string) bool { return strings.HasPrefix(name+"/", folder+"/") }

// reach lists who may depend on a library, even indirectly, besides the [gatewayFolders].
var reach = map[string][]string{
	"github.com/panjf2000/gnet/v2":    {"engine", "internal/upstream/dialer", "internal/reverse", "internal/testutil/handlertest", "internal/testutil/sim/*", "internal/testutil/clustertest", "cmd/kzfast"},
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

// name returns the package's path in the repository.
func (p pkg) name() string { return strings.TrimPrefix(p.ImportPath, module) }

// ours returns those of the import paths that are in the repository, as paths in it.
func ours(imports []string) (names []string) {
	for _, imported := range imports {
		if name, ok := strings.CutPrefix(imported, module); ok {
			names = append(names, name)
		}
	}
	return names
}

// matches reports whether a package is one of the patterns. "folder/*" stands for the folder and all packages in it.
func matches(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		folder, isTree := strings.CutSuffix(pattern, "/*")
		return pattern == name || isTree && isBelow(name, folder)
	})
}

func TestEveryPackageHasARow(t *testing.T) {
	testkit.Slow(t)
	var listed []string
	for _, row := range tableRows(t, "packages.md", "| Package |") {
		listed = append(listed, quoted(row[1])...)
	}
	packages := list(t)
	for _, p := range packages {
		if !matches(listed, p.name()) {
			t.Errorf("%s has no row in docs/dev/packages.md", p.name())
		}
	}
	for _, pattern := range listed {
		if !slices.ContainsFunc(packages, func(p pkg) bool { return matches([]string{pattern}, p.name()) }) {
			t.Errorf("docs/dev/packages.md has a row for %s, which is no package", pattern)
		}
	}
}

func TestLibrariesStayInTheirLayers(t *testing.T) {
	testkit.Slow(t)
	for _, p := range list(t) {
		for lib, who := range reach {
			depends := slices.ContainsFunc(p.Deps, func(d string) bool { return strings.HasPrefix(d, lib) })
			if depends && !matches(who, p.name()) && !isInGatewayFolder(p.name()) && !isBelow(p.name(), "bench") {
				t.Errorf("%s depends on %s; only the gateway and %v may", p.name(), lib, who)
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
