package archtest

import (
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// tooling lists the folders whose packages are no part of the product.
var tooling = []string{"bench", "e2e", "release", "internal/archtest", "internal/testutil"}

// layers returns the folders in the first table of architecture.md, from top to bottom.
func layers(t *testing.T) []string {
	t.Helper()
	var folders []string
	for _, row := range tableRows(t, "architecture.md", "| Folder |") {
		folders = append(folders, quoted(row[1])...)
	}
	return folders
}

// folderOf returns the top-level folder of a package, or its folder in internal.
func folderOf(name string) string {
	parts := strings.Split(name, "/")
	if parts[0] == "internal" {
		return "internal/" + parts[1]
	}
	return parts[0]
}

func TestFoldersImportOnlyFoldersBelow(t *testing.T) {
	testkit.Slow(t)
	order := layers(t)
	for _, p := range list(t) {
		folder := folderOf(p.name())
		if slices.Contains(tooling, folder) {
			continue
		}
		level := slices.Index(order, folder)
		if level < 0 {
			t.Errorf("%s: the first table of docs/dev/architecture.md has no row for %s", p.name(), folder)
		}
		for _, imported := range ours(p.Imports) {
			if slices.Index(order, folderOf(imported)) < level {
				t.Errorf("%s imports %s, which is not below it in the first table of docs/dev/architecture.md", p.name(), imported)
			}
		}
	}
}

// serviceHelpers are the packages in internal/service that service types share.
var serviceHelpers = []string{"internal/service/download", "internal/service/httpadapter"}

// A service type knows its clients only through package session, so it works behind every server and carrier.
func TestServiceTypesAreIndependent(t *testing.T) {
	testkit.Slow(t)
	for _, p := range list(t) {
		if folderOf(p.name()) != "internal/service" {
			continue
		}
		for _, imported := range ours(p.Imports) {
			isServiceType := folderOf(imported) == "internal/service" && !slices.Contains(serviceHelpers, imported)
			if isServiceType || folderOf(imported) == "internal/front" {
				t.Errorf("%s imports %s: only package gateway connects a service type to a server or to another type", p.name(), imported)
			}
		}
	}
}

// independent lists the tools that judge the product from outside, and what each may import of it.
var independent = map[string][]string{
	"bench":                          {"bench/*", "client", "wsproto"},
	"e2e":                            {"e2e/harness/*", "bench/*", "client", "wsproto", "internal/admin/*", "internal/testutil/*", "internal/util/*"},
	"internal/testutil/accessmodel":  {"internal/testutil/*"},
	"internal/testutil/vendorclient": {"wsproto", "internal/httpproto/http1", "internal/util/*"},
}

func TestOraclesAreIndependentOfTheProduct(t *testing.T) {
	testkit.Slow(t)
	for _, p := range list(t) {
		for tool, may := range independent {
			if !isBelow(p.name(), tool) {
				continue
			}
			imports := p.Imports
			if tool == "e2e" { // most of its packages have only tests
				imports = slices.Concat(imports, p.TestImports)
			}
			for _, imported := range ours(imports) {
				if !matches(may, imported) {
					t.Errorf("%s imports %s; it may import %v", p.name(), imported, may)
				}
			}
		}
	}
}
