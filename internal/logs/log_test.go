package logs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestLevelsOfComponents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		l, err := New(&out, "text", slog.LevelInfo)
		if err != nil {
			t.Fatal(err)
		}
		cluster := l.Logger().With("component", "cluster")
		say := func(when string) {
			cluster.Debug("cluster " + when)
			l.Logger().Debug("engine "+when, "component", "engine")
			l.Logger().Debug("other " + when)
		}
		set := func(part, level string, ttl time.Duration) {
			t.Helper()
			if err := l.SetLevel(part, level, ttl); err != nil {
				t.Fatal(err)
			}
		}
		say("first")
		set("cluster", "debug", time.Minute)
		set("engine", "debug", time.Hour)
		say("one")
		time.Sleep(2 * time.Minute)
		say("two")
		set("engine", "error", 0)
		time.Sleep(2 * time.Hour)
		say("three")
		set("", "debug", time.Second)
		set("engine", "default", 0)
		say("four")
		if got := l.Levels(); got[""] != "debug" || got["engine"] != "debug" {
			t.Errorf("levels %v", got)
		}
		time.Sleep(time.Minute)
		say("five")
		l.Close()
		want := "cluster one engine one engine two cluster four engine four other four "
		got := strings.Join(regexp.MustCompile(`(cluster|engine|other) \w+`).FindAllString(out.String(), -1), " ") + " "
		if got != want {
			t.Errorf("logged %q, want %q", got, want)
		}
		for _, bad := range [][2]string{{"engin", "debug"}, {"engine", "loud"}, {"", "default"}} {
			if l.SetLevel(bad[0], bad[1], 0) == nil {
				t.Errorf("level %q of %q was accepted", bad[1], bad[0])
			}
		}
	})
}

// Every component that some package names can have a level.
func TestComponentsAreThoseOfTheCode(t *testing.T) {
	found := make(map[string]bool)
	err := filepath.WalkDir("../..", func(path string, d os.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, m := range regexp.MustCompile(`"component", "(\w+)"`).FindAllSubmatch(text, -1) {
			found[string(m[1])] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range components {
		if !found[c] {
			t.Errorf("nothing logs as %s", c)
		}
	}
	for c := range found {
		if !slices.Contains(components, c) {
			t.Errorf("%s is missing in components", c)
		}
	}
}

// Programs find time and component under each of their names.
func TestJSONNames(t *testing.T) {
	var out bytes.Buffer
	l, _ := New(&out, "json", slog.LevelInfo)
	l.Logger().Warn("done", "event", "server.started", "component", "engine")
	l.Logger().With("component", "cluster").Info("joined")
	l.Close()
	for i, want := range []map[string]any{
		{"level": "WARN", "msg": "done", "event": "server.started", "logger": "engine", "component": "engine"},
		{"level": "INFO", "msg": "joined", "logger": "cluster", "component": "cluster"},
	} {
		line := bytes.Split(out.Bytes(), []byte("\n"))[i]
		var got map[string]any
		if err := json.Unmarshal(line, &got); err != nil {
			t.Fatal(err)
		}
		if _, err := time.Parse("2006-01-02T15:04:05.000Z", fmt.Sprint(got["ts"])); err != nil || got["time"] != got["ts"] {
			t.Errorf("%v in %s", err, line)
		}
		delete(got, "ts")
		delete(got, "time")
		if !maps.Equal(got, want) {
			t.Errorf("got %s, want %v", line, want)
		}
	}
}

// The last lines are there, and go on, although nobody reads the output.
func TestTail(t *testing.T) {
	out := &gate{open: make(chan struct{})}
	l, _ := New(out, "text", slog.LevelInfo)
	for i := range 5 {
		l.Logger().Info("line", "event", "for programs", "n", i)
	}
	last, next, stop := l.Tail(2)
	if want := "INFO  line  n=3\nINFO  line  n=4\n"; string(last) != want {
		t.Errorf("last %q, want %q", last, want)
	}
	l.Logger().Info("another")
	if line := <-next; string(line) != "INFO  another\n" {
		t.Errorf("next %q", line)
	}
	stop()
	if _, ok := <-next; ok {
		t.Error("next goes on after stop")
	}
	_, slow, stop := l.Tail(0)
	defer stop()
	for range cap(slow) + 1 {
		l.Logger().Info("nobody listens")
	}
	for range cap(slow) {
		<-slow
	}
	if _, ok := <-slow; ok {
		t.Error("a slow reader was kept")
	}
	close(out.open)
	l.Close()
}

func TestTailIsBounded(t *testing.T) {
	var l Log
	line := []byte(strings.Repeat("x", 999) + "\n")
	for range 10 * tailBytes / len(line) {
		l.tail.Write(line)
	}
	l.tail.Write(make([]byte, 5*tailBytes))
	last, _, stop := l.Tail(1 << 30)
	stop()
	if len(last) < tailBytes || len(last) > 2*tailBytes || cap(l.tail.text) > 4*tailBytes {
		t.Errorf("%d bytes remembered in %d", len(last), cap(l.tail.text))
	}
}

// logrotate moves a file and sends SIGUSR1.
func TestAccessLogIsReopened(t *testing.T) {
	l, _ := New(io.Discard, "text", slog.LevelInfo)
	file := filepath.Join(t.TempDir(), "access.log")
	access, err := l.Access(file, false)
	if err != nil {
		t.Fatal(err)
	}
	r := access.Begin(time.Now(), "request")
	r.Int("status", 200)
	r.End()
	testkit.Eventually(t, "the first line", func() bool { return strings.Contains(read(file), "msg=request status=200\n") })
	if text := read(file); !strings.HasPrefix(text, "ts=") || strings.Contains(text, "level") {
		t.Errorf("got %q", text)
	}
	if err := os.Rename(file, file+".1"); err != nil {
		t.Fatal(err)
	}
	if err := l.Reopen(); err != nil {
		t.Fatal(err)
	}
	r = access.Begin(time.Now(), "session")
	r.Int("bytes", 5)
	r.End()
	l.Close()
	if got := read(file); !strings.HasSuffix(got, "msg=session bytes=5\n") || strings.Contains(got, "request") {
		t.Errorf("got %q", got)
	}
	if _, err := l.Access(filepath.Join(file, "nowhere"), true); err == nil {
		t.Error("an access log where none can be was opened")
	}
}

func read(file string) string {
	text, _ := os.ReadFile(file)
	return string(text)
}

type values map[string]float64

func (v values) Value(m *metrics.Metric, x float64, labels ...string) {
	v[m.Name+strings.Join(labels, ",")] = x
}
func (v values) Histogram(*metrics.Metric, []uint64, float64, ...string) {}

func TestMetrics(t *testing.T) {
	l, _ := New(&full{}, "text", slog.LevelInfo)
	l.Logger().Warn("not taken")
	l.Logger().Debug("left out")
	l.Logger().Error("worse")
	l.Close()
	got := make(values)
	l.Metrics(got)
	if got["gateway_log_messages_totalwarn"] != 1 || got["gateway_log_messages_totalerror"] != 1 ||
		got["gateway_log_messages_totaldebug"] != 0 || got["gateway_log_dropped_total"] != 2 {
		t.Errorf("got %v", got)
	}
}
