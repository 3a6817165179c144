package archtest

import (
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// lasting are the functions that build what a reload keeps, with the class of the options that they may read. A function
// that only they call counts as one of them.
var lasting = map[string]conf.ReloadClass{
	"command/run.Gateway":                 conf.NewProcess,
	"gateway.New":                         conf.NewProcess,
	"(*gateway.Gateway).Start":            conf.NewProcess | conf.NewProcessForUDP, // it inherits sockets
	"gateway.newShared":                   conf.NewProcess,
	"gateway.newManagement":               conf.NewProcess,
	"gateway/members.clusterOptions":      conf.NewProcess,
	"(*gateway/tunnels.inner).run":        conf.NewProcessForTunnels,
	"(*gateway/tunnels.outer).run":        conf.NewProcessForTunnels,
	"(*gateway/tunnels.Tunnels).addOuter": conf.NewProcessForTunnels,
}

// later are the functions with which the start ends. They act on whichever generation is running by then.
var later = []string{"(*command/run.reloader).serve", "(*gateway.Gateway).Drain", "(*gateway.Gateway).Stop"}

// lookup calls its last argument only if no earlier generation has.
const lookup = "gateway/registry.LookupFunc"

// An option that is read only at the start keeps its old value after a reload, and nothing says so.
func TestWhatOutlastsAReloadReadsOnlyMarkedOptions(t *testing.T) {
	testkit.Slow(t)
	code := readWiring(t)
	classes := code.lastingFunctions(t)
	checked := 0
	for _, r := range code.reads {
		class := classes[r.in]
		if class == 0 {
			continue
		}
		if checked++; !class.Includes(r.tag) {
			t.Errorf("%s: %s reads %s for something that outlasts a reload; apply it in a function that a reload calls too, or mark its row with needs",
				r.at, r.in, r.field)
		}
	}
	if checked < 20 {
		t.Errorf("only %d reads of options were found", checked)
	}
}

// wiring is what the functions of gateway and run refer to. They are known by their full names, without "internal/".
type wiring struct {
	callers map[string][]string // of each function that is declared there
	reads   []optionRead
}

type optionRead struct {
	in, field string
	tag       reflect.StructTag
	at        token.Position
}

// lastingFunctions returns the functions of [lasting], and those that nothing else refers to.
func (w *wiring) lastingFunctions(t *testing.T) map[string]conf.ReloadClass {
	classes := maps.Clone(lasting)
	for _, name := range slices.AppendSeq(later, maps.Keys(lasting)) {
		if _, ok := w.callers[name]; !ok {
			t.Errorf("there is no function %s any more; name its successor", name)
		}
	}
	classes[lookup] = conf.NewProcess
	for grown := true; grown; {
		grown = false
		for name, callers := range w.callers {
			shared := len(callers) == 0 || slices.ContainsFunc(callers, func(c string) bool { return classes[c] == 0 })
			if shared || classes[name] != 0 || slices.Contains(later, name) {
				continue
			}
			for _, c := range callers {
				classes[name] |= classes[c]
			}
			grown = true
		}
	}
	return classes
}

func readWiring(t *testing.T) *wiring {
	w := &wiring{callers: make(map[string][]string)}
	patterns := []string{"./internal/testutil/clustertest"}
	for _, folder := range gatewayFolders {
		patterns = append(patterns, "./"+folder+"/...")
	}
	typeCheck(t, patterns, func(p *checkedPackage) {
		for _, f := range p.files {
			for _, d := range f.Decls {
				in := "a variable"
				if fn, ok := d.(*ast.FuncDecl); ok {
					in = nameOf(p.info.Defs[fn.Name])
					w.callers[in] = slices.Clip(w.callers[in]) // declared, even if nothing refers to it
				}
				w.scan(p.set, p.info, in, d)
			}
		}
	})
	return w
}

// scan notes the functions and options that a part of the function in refers to.
func (w *wiring) scan(set *token.FileSet, info *types.Info, in string, part ast.Node) {
	ast.Inspect(part, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			if fn, ok := n.Fun.(*ast.SelectorExpr); ok && nameOf(info.Uses[fn.Sel]) == lookup {
				w.scan(set, info, lookup, n.Args[len(n.Args)-1])
			}
		case *ast.Ident:
			if name := nameOf(info.Uses[n]); name != "" && name != in {
				w.callers[name] = append(w.callers[name], in)
			}
		case *ast.SelectorExpr:
			if tag, ok := optionTag(info.Selections[n]); ok {
				w.reads = append(w.reads, optionRead{in, n.Sel.Name, tag, set.Position(n.Pos())})
			}
		}
		return true
	})
}

// nameOf returns the name of a function, and "" for anything else.
func nameOf(o types.Object) string {
	if fn, ok := o.(*types.Func); ok {
		return strings.ReplaceAll(fn.Origin().FullName(), module+"internal/", "")
	}
	return ""
}

// optionTag returns the tag of a selected field, and whether the field holds the value of an option: it belongs to a struct
// of options, and is neither a position nor a further such struct. A field that the loader computes may lack a tag.
func optionTag(s *types.Selection) (reflect.StructTag, bool) {
	if s == nil || s.Kind() != types.FieldVal || len(s.Index()) > 1 {
		return "", false
	}
	owner := optionsIn(s.Recv())
	if owner == nil || optionsIn(s.Type()) != nil || strings.HasSuffix(s.Type().String(), "conf.Pos") || strings.HasSuffix(s.Type().String(), "conf.Service") {
		return "", false
	}
	return reflect.StructTag(owner.Tag(s.Index()[0])), true
}

// optionsIn returns the struct that t is, points to or lists, if its fields name options.
func optionsIn(t types.Type) *types.Struct {
	switch t := t.Underlying().(type) {
	case *types.Pointer:
		return optionsIn(t.Elem())
	case *types.Slice:
		return optionsIn(t.Elem())
	case *types.Struct:
		for i := range t.NumFields() {
			if reflect.StructTag(t.Tag(i)).Get("conf") != "" {
				return t
			}
		}
	}
	return nil
}
