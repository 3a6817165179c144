package archtest

import (
	"go/ast"
	"go/types"
	"maps"
	"path"
	"slices"
	"testing"
)

// transportAssertions lists, by package, the types that a transport may be asserted to have. They serve to move, meter or
// snapshot a connection. None of them tells who the client is.
var transportAssertions = map[string][]string{
	"accept":    {"accepted", "stream", "session.Transport", "*engine.Conn", "*engine.TLS", "*dialer.OverTLS", "*dialer.UDPConn", "*datagrams.Client"},
	"dialer":    {"*OverTLS", "interface{IsConnecting() bool}"},
	"emulation": {"*padded"},
	"front":     {"*session.Throttle"},
	"httpproxy": {"*h2client.Conn"},
	"reverse":   {"Socket", "interface{Socket() session.Transport}"},
	"session":   {"*Throttle", "*datagramStream"},
	"websocket": {"*session.Throttle"},
	"tunnels":   {"reverse.Socket"},
}

// A client is identified by Transport.Peer, and an ability is a method of Transport. A type assertion would stop working
// behind the next wrapper.
func TestTransportsAreNotUnwrapped(t *testing.T) {
	unused := maps.Clone(transportAssertions)
	typeCheck(t, []string{"./internal/..."}, func(p *checkedPackage) {
		name := path.Base(p.path)
		eachAssertion(p, func(operand, target ast.Expr) {
			from, to := p.info.TypeOf(operand), types.ExprString(target)
			if !isTransport(from) && path.Base(from.String()) != "front.Client" && to != "forwarded" {
				return
			}
			delete(unused, name)
			if !slices.Contains(transportAssertions[name], to) {
				t.Errorf("%s asserts that a transport is %s; use Peer, or add a method to Transport", p.set.Position(target.Pos()), to)
			}
		})
		checkFilters(t, p)
	})
	if len(unused) > 0 {
		t.Errorf("the check has not found %v", unused)
	}
}

// checkFilters fails for a wrapper that overrides Write or Send, but lets SendFile and SpliceFrom through.
func checkFilters(t *testing.T, p *checkedPackage) {
	for _, o := range p.info.Defs {
		fn, ok := o.(*types.Func)
		if !ok || fn.Signature().Recv() == nil || fn.Name() != "Write" && fn.Name() != "Send" {
			continue
		}
		wrapper := fn.Signature().Recv().Type()
		if field, index, _ := types.LookupFieldOrMethod(wrapper, true, nil, "Transport"); len(index) == 1 && isTransport(field.Type()) {
			t.Errorf("%s overrides %s, so it must embed transport.Filter", wrapper, fn.Name())
		}
	}
}

func isTransport(t types.Type) bool {
	m, _, _ := types.LookupFieldOrMethod(t, true, nil, "CloseFast")
	return m != nil
}

// eachAssertion calls visit for each type assertion, and for each type in a type switch.
func eachAssertion(p *checkedPackage, visit func(operand, target ast.Expr)) {
	for _, f := range p.files {
		var latest *ast.TypeSwitchStmt
		for n := range ast.Preorder(f) {
			switch n := n.(type) {
			case *ast.TypeSwitchStmt:
				latest = n
			case *ast.TypeAssertExpr:
				if n.Type != nil {
					visit(n.X, n.Type)
					continue
				}
				for _, clause := range latest.Body.List {
					for _, target := range clause.(*ast.CaseClause).List {
						visit(n.X, target)
					}
				}
			}
		}
	}
}
