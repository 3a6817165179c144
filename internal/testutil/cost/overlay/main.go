// Overlay writes OUT/overlay.json, with which Go builds the product so that it counts its steps for package cost. It
// instruments the named packages (by default all) and those of this module that they import, and changes none of their
// files. Line numbers stay as they are.
//
//	go run ./internal/testutil/cost/overlay bin/cost
//	go test -overlay bin/cost/overlay.json -run '^FuzzCost' ./internal/front/h2server
//
// The overlay holds copies, so write it again after each change to the product.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: overlay OUT [PACKAGE...]")
		os.Exit(2)
	}
	patterns := os.Args[2:]
	if len(patterns) == 0 {
		patterns = []string{"./..."}
	}
	if err := write(os.Args[1], patterns); err != nil {
		fmt.Fprintln(os.Stderr, "overlay:", err)
		os.Exit(1)
	}
}

// A listedPackage is a package as "go list -json" describes it.
type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
	Module                  struct{ Main bool }
}

func (p listedPackage) isProduct() bool {
	return p.Module.Main && !strings.Contains(p.ImportPath, "/testutil/") || strings.Contains(p.ImportPath, "/testdata/")
}

func write(out string, patterns []string) error {
	out, err := filepath.Abs(out)
	if err != nil {
		return err
	}
	packages, err := list(append(patterns, stepsPackage))
	if err != nil {
		return err
	}
	files := token.NewFileSet()
	imports := importer.ForCompiler(files, "gc", func(path string) (io.ReadCloser, error) { return os.Open(packages[path].Export) })
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for _, p := range packages {
		if !p.isProduct() {
			continue
		}
		sources, err := instrumentPackage(p, files, imports)
		if err != nil {
			return fmt.Errorf("%s: %w", p.ImportPath, err)
		}
		for i, source := range sources {
			name := filepath.Join(out, p.ImportPath, p.GoFiles[i]+".txt") // which the go command takes for no package
			if err := writeFile(name, source); err != nil {
				return err
			}
			overlay.Replace[filepath.Join(p.Dir, p.GoFiles[i])] = name
		}
	}
	enable := filepath.Join(out, "enable.go.txt")
	if err := writeFile(enable, []byte("package steps\n\nfunc init() { Enabled = true }\n")); err != nil {
		return err
	}
	overlay.Replace[filepath.Join(packages[stepsPackage].Dir, "enable.go")] = enable
	text, err := json.MarshalIndent(overlay, "", "\t")
	if err != nil {
		return err
	}
	return writeFile(filepath.Join(out, "overlay.json"), text)
}

// list compiles the packages and their dependencies, and returns them by import path.
func list(patterns []string) (map[string]listedPackage, error) {
	cmd := exec.Command("go", append([]string{"list", "-deps", "-export", "-json=ImportPath,Dir,Export,GoFiles,Module"}, patterns...)...)
	cmd.Stderr = os.Stderr
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	packages := map[string]listedPackage{}
	for decoder := json.NewDecoder(bytes.NewReader(text)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		packages[p.ImportPath] = p
	}
	return packages, nil
}

// instrumentPackage returns the new source of each of p.GoFiles.
func instrumentPackage(p listedPackage, files *token.FileSet, imports types.Importer) ([][]byte, error) {
	sources, trees := make([][]byte, len(p.GoFiles)), make([]*ast.File, len(p.GoFiles))
	for i, name := range p.GoFiles {
		var err error
		if sources[i], err = os.ReadFile(filepath.Join(p.Dir, name)); err != nil {
			return nil, err
		}
		if trees[i], err = parser.ParseFile(files, name, sources[i], parser.SkipObjectResolution); err != nil {
			return nil, err
		}
	}
	info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}}
	if _, err := (&types.Config{Importer: imports}).Check(p.ImportPath, files, trees, info); err != nil {
		return nil, err
	}
	for i, tree := range trees {
		sources[i] = instrument(sources[i], tree, info)
	}
	return sources, nil
}

func writeFile(name string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, content, 0o644)
}
