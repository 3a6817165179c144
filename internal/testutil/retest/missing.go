package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"path/filepath"
	"slices"
	"strings"
)

// checkComplete fails if a test of the listed packages has no result, or if a test or subtest was only ever left to
// make slow. A test that was skipped for another reason counts, because the report names it. packages is the output of go list -json.
func checkComplete(all []*result, packages io.Reader) error {
	wanted, err := declaredTests(packages)
	if err != nil {
		return err
	}
	if len(wanted) == 0 {
		return errors.New("the listed packages have no tests")
	}
	ran := make(map[test]bool)
	for _, r := range all {
		if r.isDeferred() {
			wanted = append(wanted, r.test)
		} else if r.action != "" {
			ran[r.test] = true
		}
	}
	var missing []string
	for _, t := range wanted {
		if !ran[t] {
			missing = append(missing, t.String())
		}
	}
	if len(missing) > 0 {
		slices.Sort(missing)
		return fmt.Errorf("these tests have not run:\n%s", strings.Join(slices.Compact(missing), "\n"))
	}
	return nil
}

// declaredTests returns the tests and fuzz targets in the source of the listed packages.
func declaredTests(packages io.Reader) ([]test, error) {
	var tests []test
	for dec := json.NewDecoder(packages); dec.More(); {
		var p struct {
			Dir, ImportPath           string
			TestGoFiles, XTestGoFiles []string
		}
		if err := dec.Decode(&p); err != nil {
			return nil, fmt.Errorf("list of packages: %w", err)
		}
		for _, name := range slices.Concat(p.TestGoFiles, p.XTestGoFiles) {
			file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			for _, decl := range file.Decls {
				if f, ok := decl.(*ast.FuncDecl); ok && f.Recv == nil && isTestName(f.Name.Name) {
					tests = append(tests, test{p.ImportPath, f.Name.Name})
				}
			}
		}
	}
	return tests, nil
}

func isTestName(name string) bool {
	return name != "TestMain" && (strings.HasPrefix(name, "Test") || strings.HasPrefix(name, "Fuzz"))
}
