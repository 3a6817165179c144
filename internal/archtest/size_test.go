package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

// What somebody can keep in his head. Beyond it a type or a folder has two subjects.
const (
	maxFields  = 25 // of a struct; an embedded one counts as one
	maxMethods = 50 // of a type, without those of embedded ones
	maxFiles   = 45 // of a folder, without tests
)

// ceilings are the sizes of what exceeds those limits. They may only shrink.
var ceilings = map[string]int{
	"internal/kaazing/wseclient.Conn fields":              26,
	"internal/kaazing/wseclient.Conn methods":             58,
	"internal/front files":                                63,
	"internal/front.RequestContextSnapshot fields":        26,
	"internal/front.Route fields":                         45,
	"internal/front.exchange methods":                     91,
	"internal/front.relay fields":                         26,
	"internal/front.requestContext fields":                32,
	"internal/front.requestContext methods":               119,
	"internal/front/h2server.Conn fields":                 43,
	"internal/front/h2server.Conn methods":                56,
	"internal/front/h2server.Stream fields":               35,
	"internal/front/h2server.Stream methods":              63,
	"internal/front/resolve.Target fields":                32,
	"internal/service/proxy.pair methods":                 102,
	"internal/session.Request fields":                     26,
	"internal/session.Stream methods":                     55,
	"internal/session.Worker fields":                      31,
	"internal/session.Worker methods":                     66,
	"internal/session/resume.Socket methods":              74,
	"internal/session/resume.Stream methods":              56,
	"internal/session/websocket.Conn methods":             144,
	"internal/session/websocket.WebSocketSnapshot fields": 27,
	"internal/upstream.Endpoint methods":                  55,
	"internal/upstream.Lease methods":                     60,
	"internal/upstream.Pool methods":                      98,
}

// A size is that of a type.
type size struct {
	fields  int
	methods map[string]bool // by name: files for several systems have the same
}

// TestSizes holds the types and folders of the gateway, its sessions, its upstreams and its administration to the
// limits above.
func TestSizes(t *testing.T) {
	check := func(name, what string, n, most int) {
		t.Helper()
		most = max(most, ceilings[name+" "+what])
		if n > most {
			t.Errorf("%s has %d %s; %d are the most: cut it by subject", name, n, what, most)
		}
	}
	roots := append([]string{"internal/admin", "internal/command/cli", "internal/kaazing", "internal/session", "internal/front", "internal/service/proxy", "internal/upstream"}, gatewayFolders...)
	for _, folder := range foldersBelow(t, roots...) {
		files, types := measure(t, folder)
		check(folder, "files", files, maxFiles)
		for name, s := range types {
			check(folder+"."+name, "fields", s.fields, maxFields)
			check(folder+"."+name, "methods", len(s.methods), maxMethods)
		}
	}
}

func foldersBelow(t *testing.T, roots ...string) (list []string) {
	t.Helper()
	for _, root := range roots {
		err := filepath.WalkDir(filepath.Join("..", "..", root), func(path string, e fs.DirEntry, err error) error {
			if err == nil && e.IsDir() {
				name, _ := filepath.Rel(filepath.Join("..", ".."), path)
				list = append(list, filepath.ToSlash(name))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return list
}

// measure counts the files of a folder and what its types have.
func measure(t *testing.T, folder string) (files int, types map[string]*size) {
	t.Helper()
	types = make(map[string]*size)
	of := func(name string) *size {
		if types[name] == nil {
			types[name] = &size{methods: make(map[string]bool)}
		}
		return types[name]
	}
	paths, err := filepath.Glob(filepath.Join("..", "..", folder, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		files++
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				if d.Recv != nil {
					of(receiver(d.Recv.List[0].Type)).methods[d.Name.Name] = true
				}
			case *ast.GenDecl:
				for _, s := range d.Specs {
					if s, ok := s.(*ast.TypeSpec); ok {
						if body, ok := s.Type.(*ast.StructType); ok {
							of(s.Name.Name).fields = fieldsOf(body)
						}
					}
				}
			}
		}
	}
	return files, types
}

// receiver is the name of a method's type.
func receiver(e ast.Expr) string {
	for {
		switch x := e.(type) {
		case *ast.StarExpr:
			e = x.X
		case *ast.IndexExpr:
			e = x.X
		case *ast.IndexListExpr:
			e = x.X
		case *ast.Ident:
			return x.Name
		default:
			return ""
		}
	}
}

func fieldsOf(s *ast.StructType) (n int) {
	for _, f := range s.Fields.List {
		n += max(1, len(f.Names))
	}
	return n
}
