package logs

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
)

func TestTimestampsExceptInTheJournal(t *testing.T) {
	const stamped, plain = `^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z INFO  line  n=1\n$`, `^INFO  line  n=1\n$`
	for name, c := range map[string]struct {
		on, journal bool
		want        string
	}{
		"on":      {on: true, want: stamped},
		"off":     {want: plain},
		"journal": {on: true, journal: true, want: plain},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := os.Create(filepath.Join(t.TempDir(), "log"))
			if err != nil {
				t.Fatal(err)
			}
			defer out.Close()
			var s syscall.Stat_t
			if err := syscall.Stat(out.Name(), &s); err != nil {
				t.Fatal(err)
			}
			if !c.journal {
				s.Ino++ // the stream of a parent process
			}
			t.Setenv("JOURNAL_STREAM", fmt.Sprintf("%d:%d", s.Dev, s.Ino))
			l, err := New(out, "text", slog.LevelInfo)
			if err != nil {
				t.Fatal(err)
			}
			logger := l.Logger().With("n", 1)
			l.SetTimestamps(c.on)
			logger.Info("line")
			l.Close()
			if got, err := os.ReadFile(out.Name()); err != nil || !regexp.MustCompile(c.want).Match(got) {
				t.Errorf("got %q, %v; want %s", got, err, c.want)
			}
		})
	}
}
