package logs

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// openOutput opens an access log, and returns what its queue writes to.
func openOutput(t *testing.T, path string) *accessOutput {
	t.Helper()
	l, _ := newTestLog(t)
	_, err := l.Access(path, false)
	must(t, err)
	return l.files[0].out
}

func writeLine(o *accessOutput, line string) error {
	_, err := io.WriteString(o, line+"\n")
	return err
}

func namesIn(dir string) (names []string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func TestRotationKeepsNamesModeAndTenBackups(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "access.log")
	others := []string{"access-1-2020-01-01T00-00-00.000.log", "access-old.log", "access.log.1"}
	var backups []string
	for day := 10; day < 22; day++ {
		backups = append(backups, fmt.Sprintf("access-2020-01-%dT00-00-00.000.log%s", day, strings.Repeat(".gz", day%2)))
	}
	for _, name := range slices.Concat(others, backups) {
		must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	o := openOutput(t, path)
	must(t, os.Chmod(path, 0o666), os.Truncate(path, 100<<20-len64("last\n")), writeLine(o, "last"), writeLine(o, "first"))
	if info, err := os.Stat(path); err != nil || info.Mode() != 0o666 || read(path) != "first\n" {
		t.Errorf("the new file is %v with %.80q: %v", info, read(path), err)
	}
	kept := slices.Concat(others, backups[3:], []string{"access.log"})
	testkit.Eventually(t, "the pruning", func() bool { return len(namesIn(dir)) == len(kept)+1 })
	added := slices.DeleteFunc(namesIn(dir), func(name string) bool { return slices.Contains(kept, name) })
	if len(added) != 1 || !regexp.MustCompile(`^access-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}\.log$`).MatchString(added[0]) {
		t.Errorf("besides the files to keep, the folder has %q, want one new backup", added)
	}
}

func len64(s string) int64 { return int64(len(s)) }

func TestMembersThatShareAFileRotateItOnce(t *testing.T) {
	const members, lines = 4, 200
	dir := t.TempDir()
	path := filepath.Join(dir, "access.log")
	var outputs []*accessOutput
	for range members {
		outputs = append(outputs, openOutput(t, path))
	}
	// The full file ends with a whole line, or a member that writes before the rotation would add a line feed.
	file, _ := outputs[0].current()
	must(t, file.Truncate(maxAccessBytes-1))
	testkit.Must(file.WriteString("\n"))
	var writers sync.WaitGroup
	for _, o := range outputs {
		writers.Go(func() {
			for range lines {
				_ = writeLine(o, "line")
			}
		})
	}
	writers.Wait()
	var size int64
	for _, name := range namesIn(dir) {
		size += testkit.Must(os.Stat(filepath.Join(dir, name))).Size()
	}
	if want := maxAccessBytes + members*lines*len64("line\n"); size != want || len(namesIn(dir)) != 2 {
		t.Errorf("%q have %d bytes, want two files with %d", namesIn(dir), size, want)
	}
	for i, o := range outputs {
		if must(t, writeLine(o, fmt.Sprint("member ", i))); !strings.Contains(read(path), fmt.Sprint("member ", i)) {
			t.Errorf("member %d stays with the backup", i)
		}
	}
}

func TestTruncatedFileIsNotRotatedEarly(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "access.log")
	must(t, os.WriteFile(path, nil, 0o600), os.Truncate(path, maxAccessBytes-len64("before\n")))
	o := openOutput(t, path)
	must(t, writeLine(o, "before"), os.Truncate(path, 0), writeLine(o, "after"))
	if got := read(path); got != "after\n" || len(namesIn(dir)) != 1 {
		t.Errorf("got %.80q, and the files %q", got, namesIn(dir))
	}
}

func TestFullFileBehindALinkIsReportedOnce(t *testing.T) {
	dir := t.TempDir()
	path, target := filepath.Join(dir, "access.log"), filepath.Join(dir, "target")
	must(t, os.Symlink(target, path))
	var warnings strings.Builder
	o := openOutput(t, path)
	o.log = slog.New(slog.NewTextHandler(&warnings, nil))
	if must(t, writeLine(o, "early")); warnings.Len() > 0 {
		t.Errorf("a small file is reported: %s", &warnings)
	}
	must(t, os.Truncate(target, maxAccessBytes), writeLine(o, "late"), writeLine(o, "later"))
	if strings.Count(warnings.String(), "access log not rotated") != 1 || len(namesIn(dir)) != 2 {
		t.Errorf("the files are %q, and the log has %q; want no backup, and one warning", namesIn(dir), &warnings)
	}
}
