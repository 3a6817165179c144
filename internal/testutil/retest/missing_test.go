package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMissingNamesTestsThatNoRunSelected(t *testing.T) {
	deferred, passed := subjectEvents(t, "slow", "^TestSubject$"), subjectEvents(t, "pass", "^TestSubject$")
	const subject, missing = "func TestMain() {}\nfunc TestSubject() {}\nfunc helper() {}\n", "these tests have not run:\n"
	for _, tt := range []struct {
		name, source, want string
		runs               [][]byte
	}{
		{"all have run", subject, "<nil>", [][]byte{passed}},
		{"a program is missing", subject, "<nil>", [][]byte{subjectEvents(t, "skip no nginx", "^TestSubject$")}},
		{"a slow test runs later", subject, "<nil>", [][]byte{deferred, passed}},
		{"a slow test ran earlier", subject, "<nil>", [][]byte{passed, deferred}},
		{"a slow subtest never runs", subject, missing + "subject TestSubject/a/b_(c|d)", [][]byte{deferred}},
		{"not selected", subject + "func TestOther() {}\nfunc FuzzOther() {}", missing + "subject FuzzOther\nsubject TestOther", [][]byte{passed}},
		{"nothing is listed", "", "the listed packages have no tests", [][]byte{passed}},
	} {
		dir := t.TempDir()
		os.WriteFile(filepath.Join(dir, "a_test.go"), []byte("package subject\n"+tt.source), 0o600)
		all, err := readResults(bytes.NewReader(bytes.Join(tt.runs, nil)))
		if err != nil {
			t.Fatal(err)
		}
		list := fmt.Sprintf(`{"Dir": %q, "ImportPath": "subject", "XTestGoFiles": ["a_test.go"]}`, dir)
		if got := fmt.Sprint(checkComplete(all, strings.NewReader(list))); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
