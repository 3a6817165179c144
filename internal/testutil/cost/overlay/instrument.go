package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"runtime"
	"slices"
	"strings"
)

const stepsPackage = "github.com/kzfast/kzfast/internal/testutil/cost/steps"

// linearLibraries are the packages whose functions are taken to read all of their text and slice arguments, unless
// [rewriter.libraryCall] knows better. The work of other libraries shows only in what they allocate.
var linearLibraries = []string{
	"bytes", "strings", "slices", "strconv", "path", "regexp", "unicode/utf8",
	"net/netip", "net/textproto", "net/url", "encoding/base64", "encoding/hex", "hash/crc32", "hash/maphash", "crypto/sha256",
}

// A rewriter collects the text to insert into one file.
type rewriter struct {
	info       *types.Info
	insertions []insertion
}

type insertion struct {
	at   token.Pos
	text string
}

// instrument returns source with calls of package steps.
func instrument(source []byte, file *ast.File, info *types.Info) []byte {
	r := rewriter{info: info}
	ast.Inspect(file, r.visit)
	if len(r.insertions) == 0 {
		return source
	}
	r.insert(file.Name.End(), fmt.Sprintf("; import _steps %q", stepsPackage))
	slices.SortStableFunc(r.insertions, func(a, b insertion) int { return cmp.Compare(a.at, b.at) })
	var out []byte
	done := 0
	for _, in := range r.insertions {
		offset := int(in.at - file.FileStart)
		out, done = append(append(out, source[done:offset]...), in.text...), offset
	}
	return append(out, source[done:]...)
}

func (r *rewriter) visit(n ast.Node) bool {
	if e, ok := n.(ast.Expr); ok && r.isConstant(e) {
		return false
	}
	switch n := n.(type) {
	case *ast.FuncDecl:
		r.countEntry(n.Body)
	case *ast.FuncLit:
		r.countEntry(n.Body)
	case *ast.ForStmt:
		r.countEntry(n.Body)
	case *ast.RangeStmt:
		r.countEntry(n.Body)
	case *ast.CallExpr:
		r.call(n)
	case *ast.BinaryExpr:
		if n.Op.Precedence() == token.EQL.Precedence() && r.isText(n.X) && r.isText(n.Y) && !r.isConstant(n.X) && !r.isConstant(n.Y) {
			r.wrapText(n.X, "Subject")
			r.wrapText(n.Y, "Compared")
		}
	case *ast.IndexExpr:
		if _, isMap := r.info.TypeOf(n.X).Underlying().(*types.Map); isMap && !r.isConstant(n.Index) {
			r.wrapText(n.Index, "Bulk")
		}
	}
	return true
}

func (r *rewriter) countEntry(body *ast.BlockStmt) {
	if body != nil {
		r.insert(body.Lbrace+1, "_steps.Add(1);")
	}
}

func (r *rewriter) call(call *ast.CallExpr) {
	name, _ := call.Fun.(*ast.Ident)
	if selector, ok := call.Fun.(*ast.SelectorExpr); ok {
		name = selector.Sel
	}
	switch callee := r.info.Uses[name].(type) {
	case *types.Builtin:
		r.builtinCall(call, callee.Name())
	case *types.Func:
		if callee.Pkg() != nil && slices.Contains(linearLibraries, callee.Pkg().Path()) {
			r.libraryCall(call, callee)
		}
	}
}

func (r *rewriter) builtinCall(call *ast.CallExpr, name string) {
	switch {
	case name == "copy":
		size := int64(1)
		if s, ok := r.info.TypeOf(call.Args[0]).(*types.Slice); ok {
			if _, isGeneric := s.Elem().(*types.TypeParam); !isGeneric {
				size = types.SizesFor("gc", runtime.GOARCH).Sizeof(s.Elem())
			}
		}
		r.insert(call.Pos(), "_steps.Copied(")
		r.insert(call.Rparen, fmt.Sprintf("), %d", size))
	case name == "append" && call.Ellipsis.IsValid(), name == "clear":
		r.countAll(call.Args[len(call.Args)-1], "Bulk")
	}
}

func (r *rewriter) libraryCall(call *ast.CallExpr, callee *types.Func) {
	name, library := callee.Name(), callee.Pkg().Name()
	begins := func(prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) })
	}
	isSearch := (library == "bytes" || library == "strings") && callee.Signature().Recv() == nil
	switch {
	case begins("New", "Grow", "Clip", "Reset", "BinarySearch", "DecodeRune", "DecodeLastRune", "EncodeRune", "FullRune", "Read"):
	case isSearch && name == "Cut":
		r.wrap(call, "Cut")
	case isSearch && name == "EqualFold":
		r.wrapText(call.Args[0], "Subject")
		r.wrapText(call.Args[1], "Folded")
	case isSearch && (begins("Equal", "Compare") || strings.HasSuffix(name, "Prefix") || strings.HasSuffix(name, "Suffix")):
		r.wrapText(call.Args[0], "Subject")
		r.wrapText(call.Args[1], "Compared")
	case isSearch && begins("Index"):
		r.wrap(call, "Found")
		r.wrapText(call.Args[0], "Subject")
	case isSearch && begins("LastIndex"):
		r.wrap(call, "FoundLast")
		r.wrapText(call.Args[0], "Subject")
	case isSearch && begins("Trim"):
		r.wrap(call, "Trimmed")
		r.wrapText(call.Args[0], "Subject")
	default:
		counter, args := "Each", call.Args
		if library == "slices" || begins("Contains", "Count", "Clone", "Split", "Lines", "Write") {
			counter = "Bulk"
		}
		if begins("Append") {
			args = args[1:]
		}
		for _, arg := range args {
			r.countAll(arg, counter)
		}
	}
}

// countAll counts the whole of e if it is a text or a slice.
func (r *rewriter) countAll(e ast.Expr, textCounter string) {
	if r.isText(e) && !r.isConstant(e) {
		r.wrapText(e, textCounter)
	} else if _, isSlice := r.info.TypeOf(e).Underlying().(*types.Slice); isSlice {
		r.wrap(e, "Slice")
	}
}

// wrapText passes a text through a function of package steps. It goes inside a conversion such as string(b), which the
// compiler can then still perform without a copy.
func (r *rewriter) wrapText(e ast.Expr, counter string) {
	if call, ok := e.(*ast.CallExpr); ok && r.info.Types[call.Fun].IsType() && r.isText(call.Args[0]) {
		e = call.Args[0]
	}
	if r.isText(e) {
		r.wrap(e, counter)
	}
}

func (r *rewriter) wrap(e ast.Expr, counter string) {
	r.insert(e.Pos(), "_steps."+counter+"(")
	r.insert(e.End(), ")")
}

func (r *rewriter) insert(at token.Pos, text string) {
	r.insertions = append(r.insertions, insertion{at, text})
}

func (r *rewriter) isConstant(e ast.Expr) bool { return r.info.Types[e].Value != nil }

// isText reports whether e is a string or a byte slice.
func (r *rewriter) isText(e ast.Expr) bool {
	switch t := r.info.TypeOf(e).Underlying().(type) {
	case *types.Basic:
		return t.Info()&types.IsString != 0
	case *types.Slice:
		return types.Identical(t.Elem(), types.Typ[types.Byte])
	}
	return false
}
