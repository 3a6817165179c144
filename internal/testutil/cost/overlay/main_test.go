package main

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestEachKindOfWorkIsCounted(t *testing.T) {
	testkit.Slow(t)
	out := t.TempDir()
	if err := write(out, []string{"./testdata/sample"}); err != nil {
		t.Fatal(err)
	}
	printed, err := exec.Command("go", "run", "-overlay", filepath.Join(out, "overlay.json"), "./testdata/sample").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, printed)
	}
	got := strings.Split(strings.TrimSpace(string(printed)), "\n")
	slices.Sort(got)
	want := []string{ // The call of each operation is a step too.
		"append: 1001", "compare short: 1", "compare: 1001", "copy: 1001", "cut: 501", "delete: 1001", "enabled: true", "fold: 16001",
		"loop: 16001", "lower: 16001", "map: 1001", "search early: 1", "search: 1001", "trim: 8001",
	}
	if !slices.Equal(got, want) {
		t.Errorf("steps:\n got %q\nwant %q", got, want)
	}
}
