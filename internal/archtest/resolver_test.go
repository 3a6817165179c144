package archtest

import (
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"slices"
	"testing"
)

// resolvedFields are the fields that say what a request asks for, by package and type. nil stands for all.
var resolvedFields = map[string][]string{
	"http1.Request":   {"Method", "Target", "RawPath", "Path", "Authority"},
	"session.Request": {"Method", "Host", "Secure", "Path", "Subpath"},
	"resolve.Target":  nil,
}

// What is forwarded is what was checked: behind the parser, only package resolve writes a request's method, host or path.
func TestOnlyTheResolverChangesARequest(t *testing.T) {
	typeCheck(t, []string{"./internal/...", "./wsproto/...", "./internal/archtest/testdata/rewrites"}, func(p *checkedPackage) {
		switch name, found := path.Base(p.path), rewritesIn(p); name {
		case "resolve", "http1":
		case "rewrites":
			if len(found) != 7 {
				t.Errorf("the check has found %v in its own example, want 7 places", found)
			}
		default:
			for _, at := range found {
				t.Errorf("%s changes what a request asks for; let package resolve decide that before the admission", at)
			}
		}
	})
}

// rewritesIn lists where p assigns a resolved field or its bytes, or takes its address.
func rewritesIn(p *checkedPackage) (found []token.Position) {
	check := func(written ...ast.Expr) {
		for _, e := range written {
			if isResolved(p.info, e) {
				found = append(found, p.set.Position(e.Pos()))
			}
		}
	}
	for _, f := range p.files {
		ast.Inspect(f, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.AssignStmt:
				check(n.Lhs...)
			case *ast.IncDecStmt:
				check(n.X)
			case *ast.RangeStmt:
				check(n.Key, n.Value)
			case *ast.UnaryExpr:
				if field, ok := n.X.(*ast.SelectorExpr); ok && n.Op == token.AND && isSlice(p.info.Uses[field.Sel]) { // structs are read in place
					check(n.X)
				}
			case *ast.CallExpr:
				if fn, ok := n.Fun.(*ast.Ident); ok && fn.Name == "copy" {
					check(n.Args[0])
				}
			}
			return true
		})
	}
	return found
}

func isSlice(o types.Object) bool {
	_, ok := o.Type().Underlying().(*types.Slice)
	return ok
}

// isResolved reports whether e is one of the resolvedFields, or a part of its bytes.
func isResolved(info *types.Info, e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.IndexExpr:
		return isResolved(info, e.X)
	case *ast.SliceExpr:
		return isResolved(info, e.X)
	case *ast.SelectorExpr:
		s := info.Selections[e]
		if s == nil || s.Kind() != types.FieldVal {
			return false
		}
		fields, isListed := resolvedFields[declaringType(s)]
		return isListed && (fields == nil || slices.Contains(fields, e.Sel.Name))
	}
	return false
}

// declaringType returns the name of the struct that has the selected field, which may be an embedded one.
func declaringType(s *types.Selection) (name string) {
	t := s.Recv()
	for _, i := range s.Index() {
		if p, ok := t.Underlying().(*types.Pointer); ok {
			t = p.Elem()
		}
		name = ""
		if named, ok := types.Unalias(t).(*types.Named); ok {
			name = named.Obj().Pkg().Name() + "." + named.Obj().Name()
		}
		t = t.Underlying().(*types.Struct).Field(i).Type()
	}
	return name
}
