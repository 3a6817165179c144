//go:build linux

package compatibility

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A program that was written for package client of the latest release compiles with this tree's: each
// name is there, with its type. The test compiles packages, so it does not run in parallel.
func TestReleasesGoPackage(t *testing.T) {
	is := exported(t, "..")
	was := exported(t, harness.Latest.Source(t))
	if len(was) < 50 {
		t.Errorf("package client of %s has %d names only", harness.Latest.Commit, len(was))
	}
	for name, kind := range was {
		if is[name] != kind {
			t.Errorf("client.%s was %s in %s and is %q", name, kind, harness.Latest.Commit, is[name])
		}
	}
}

// exported lists the names that package client in a folder offers, those of methods and fields too.
func exported(t *testing.T, folder string) map[string]string {
	t.Helper()
	const path = "github.com/kzfast/kzfast/client"
	list := exec.Command("go", "list", "-trimpath", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}", path)
	list.Dir, list.Env = folder, append(os.Environ(), "CGO_ENABLED=0") // as the programs are built, to share Go's cache
	files := make(map[string]string)
	for line := range strings.Lines(harness.Output(t, list) + "\n") {
		name, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[name] = file
	}
	open := func(name string) (io.ReadCloser, error) { return os.Open(files[name]) }
	pkg, err := importer.ForCompiler(token.NewFileSet(), "gc", open).Import(path)
	if err != nil {
		t.Fatal(err)
	}
	all := make(map[string]string)
	for _, name := range pkg.Scope().Names() {
		o := pkg.Scope().Lookup(name)
		if !o.Exported() {
			continue
		}
		named, ok := o.(*types.TypeName)
		if !ok {
			all[name] = fmt.Sprintf("%T %v", o, o.Type())
			continue
		}
		all[name] = "a type"
		switch under := named.Type().Underlying().(type) {
		case *types.Struct:
			for f := range under.Fields() {
				if f.Exported() {
					all[name+"."+f.Name()] = f.Type().String()
				}
			}
		default:
			all[name] = under.String()
		}
		for m := range types.NewMethodSet(types.NewPointer(named.Type())).Methods() {
			if m.Obj().Exported() {
				all[name+"."+m.Obj().Name()] = m.Type().String()
			}
		}
	}
	return all
}
