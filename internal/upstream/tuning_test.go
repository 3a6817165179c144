package upstream

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// formulas are the functions whose numbers tune nothing.
var formulas = map[string]string{
	"mix": "a hash function", "rendezvous": "the bits of a float", "searchByHash": "the bits of a float",
	"seal": "a format", "open": "a format", "header": "a format", "sessionTag": "a format",
	"Responded": "the class of a status", "totals": "a unit", "reserve": "a rate per second", "armTimer": "a rate per second",
}

// isMagic reports whether n is a unit of time, or a number other than those of counting, pairs and majorities.
func isMagic(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.BasicLit:
		return (n.Kind == token.INT || n.Kind == token.FLOAT) && !slices.Contains([]string{"0", "1", "2"}, n.Value)
	case *ast.SelectorExpr:
		pkg, _ := n.X.(*ast.Ident)
		units := []string{"Microsecond", "Millisecond", "Second", "Minute", "Hour"}
		return pkg != nil && pkg.Name == "time" && slices.Contains(units, n.Sel.Name)
	}
	return false
}

func TestTuningNumbersHaveANameAndAComment(t *testing.T) {
	files := token.NewFileSet()
	var inFunction bool
	check := func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr: // a base and a size are arguments of strconv
			callee, _ := n.Fun.(*ast.SelectorExpr)
			return callee == nil || !slices.Contains([]string{"ParseUint", "FormatUint", "AppendUint"}, callee.Sel.Name)
		case *ast.FuncDecl:
			return formulas[n.Name.Name] == ""
		case *ast.GenDecl:
			for _, spec := range n.Specs {
				v, _ := spec.(*ast.ValueSpec)
				if n.Tok == token.CONST && n.Doc == nil && v.Doc == nil && v.Comment == nil && hasMagic(v) {
					t.Errorf("%v: %s needs a comment with its reason", files.Position(v.Pos()), v.Names[0])
				}
			}
			return inFunction && n.Tok != token.CONST
		}
		if isMagic(n) {
			t.Errorf("%v: this number needs a name and a reason", files.Position(n.Pos()))
		}
		return true
	}
	for _, name := range append(testkit.Must(filepath.Glob("*.go")), testkit.Must(filepath.Glob("outage/*.go"))...) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		for _, d := range testkit.Must(parser.ParseFile(files, name, nil, parser.ParseComments)).Decls {
			_, inFunction = d.(*ast.FuncDecl)
			ast.Inspect(d, check)
		}
	}
}

func hasMagic(root ast.Node) bool {
	for n := range ast.Preorder(root) {
		if isMagic(n) {
			return true
		}
	}
	return false
}
