package takeover

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestPathToTheBinary(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	binary, current := filepath.Join(dir, "1", "kzfast"), filepath.Join(dir, "current")
	err = errors.Join(os.Mkdir(filepath.Dir(binary), 0o700), os.Symlink("1", current),
		os.WriteFile(binary, nil, 0o700), os.WriteFile(filepath.Join(current, "other"), nil, 0o700))
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(current)
	t.Setenv("PATH", filepath.Join(dir, "nowhere")+":"+current)
	linked := filepath.Join(current, "kzfast")
	for command, want := range map[string]string{
		binary: binary, linked: linked, "kzfast": linked, "./kzfast": linked, "../current/kzfast": linked,
		"other": "", "gateway: main": "", "": "",
	} {
		if got := pathTo(binary, command); got != want {
			t.Errorf("started as %q: got %q, want %q", command, got, want)
		}
	}
}
