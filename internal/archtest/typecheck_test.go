package archtest

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// A checkedPackage is the source of a package, without its tests, and with the types of its expressions.
type checkedPackage struct {
	path  string
	set   *token.FileSet
	files []*ast.File
	info  *types.Info
}

// typeCheck calls visit for each package that the patterns match.
func typeCheck(t *testing.T, patterns []string, visit func(*checkedPackage)) {
	t.Helper()
	cmd := exec.Command("go", append([]string{"list", "-export", "-deps", "-json=Dir,ImportPath,GoFiles,Export,DepOnly"}, patterns...)...)
	cmd.Dir = filepath.Join("..", "..")
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	set, exports := token.NewFileSet(), make(map[string]string)
	config := types.Config{Importer: importer.ForCompiler(set, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })}
	for dec := json.NewDecoder(bytes.NewReader(out)); dec.More(); { // each package follows its dependencies
		var p struct {
			pkg
			Export  string
			DepOnly bool
		}
		if err := dec.Decode(&p); err != nil {
			t.Fatal(err)
		}
		if exports[p.ImportPath] = p.Export; p.DepOnly {
			continue
		}
		info := &types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}, Selections: map[*ast.SelectorExpr]*types.Selection{}}
		info.Types = map[ast.Expr]types.TypeAndValue{}
		checked := &checkedPackage{path: p.ImportPath, set: set, info: info}
		for _, name := range p.GoFiles {
			f, err := parser.ParseFile(set, filepath.Join(p.Dir, name), nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			checked.files = append(checked.files, f)
		}
		if _, err := config.Check(p.ImportPath, set, checked.files, info); err != nil {
			t.Fatal(err)
		}
		visit(checked)
	}
}
