package archtest

import (
	"go/ast"
	"go/types"
	"path"
	"slices"
	"strings"
	"testing"
)

const (
	maxSessionInterfaces = 27
	maxSessionAssertions = 40
)

func TestSessionHasFewInterfaces(t *testing.T) {
	names := []string{"Transport", "Handler"} // which it shares with the engine
	typeCheck(t, []string{"./internal/session", "./internal/session/websocket", "./internal/session/loophttp", "./internal/kaazing/wseclient"}, func(p *checkedPackage) {
		for _, o := range p.info.Defs {
			if o, ok := o.(*types.TypeName); ok && o.Parent() == o.Pkg().Scope() && types.IsInterface(o.Type()) && !o.IsAlias() {
				names = append(names, o.Name())
			}
		}
	})
	if slices.Sort(names); len(names) > maxSessionInterfaces {
		t.Errorf("session and its parts have %d interfaces, want at most %d: %v", len(names), maxSessionInterfaces, names)
	}
}

// What a session or its receiver can do is a method of its contract. A kind that a type assertion forgets would still compile.
func TestSessionsAreRarelyAsserted(t *testing.T) {
	var found []string
	typeCheck(t, []string{"./internal/..."}, func(p *checkedPackage) {
		if strings.Contains(p.path, "/testutil/") {
			return
		}
		var latest ast.Expr
		eachAssertion(p, func(operand, target ast.Expr) {
			isServed := strings.HasSuffix(types.ExprString(operand), ".Served()") || types.ExprString(operand) == "client"
			if operand != latest && (isServed || isSessionType(p.info.TypeOf(operand)) || isSessionType(p.info.TypeOf(target))) {
				at := p.set.Position(operand.Pos())
				found, latest = append(found, path.Base(p.path)+"/"+path.Base(at.String())), operand
			}
		})
	})
	if len(found) > maxSessionAssertions {
		t.Errorf("%d type assertions on sessions and their receivers, want at most %d: %v", len(found), maxSessionAssertions, found)
	}
	t.Log(len(found), "type assertions")
}

// isSessionType reports whether t is a session, a request, or the receiver or handler of one.
func isSessionType(t types.Type) bool {
	return t != nil && slices.ContainsFunc([]string{"Evict", "Respond", "Pair", "Abandoned"}, func(method string) bool {
		m, _, _ := types.LookupFieldOrMethod(t, true, nil, method)
		return m != nil
	})
}
