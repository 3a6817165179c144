package logs

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Levels and the last lines are the same in the new process.
func TestLogOutlivesTheImage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		open := func() (*Log, *bytes.Buffer) {
			out := new(bytes.Buffer)
			l, err := New(out, "text", slog.LevelInfo)
			if err != nil {
				t.Fatal(err)
			}
			return l, out
		}
		before, out := open()
		for part, ttl := range map[string]time.Duration{"cluster": 0, "engine": time.Hour, "": time.Minute} {
			if err := before.SetLevel(part, "debug", ttl); err != nil {
				t.Fatal(err)
			}
		}
		before.Logger().Info("the last line")
		before.Flush()
		if !strings.Contains(out.String(), "the last line") {
			t.Error("not written")
		}
		after, _ := open()
		after.Logger().Info("the next line")
		after.Resume(before.Keep())
		for _, l := range []*Log{before, after} {
			if got := l.Levels(); got["cluster"] != "debug" || got["engine"] != "debug" || got[""] != "debug" {
				t.Errorf("at first %v", got)
			}
		}
		time.Sleep(2 * time.Minute)
		if got := after.Levels(); got["cluster"] != "debug" || got["engine"] != "debug" || got[""] != "info" {
			t.Errorf("after two minutes %v", got)
		}
		time.Sleep(time.Hour)
		if got := after.Levels(); got["cluster"] != "debug" || got["engine"] != "info" {
			t.Errorf("after an hour %v", got)
		}
		if last, _, stop := after.Tail(2); strings.Index(string(last), "the last line") > strings.Index(string(last), "the next line") || !strings.Contains(string(last), "the last line") {
			t.Errorf("last lines %s", last)
		} else {
			stop()
		}
		before.Close()
		after.Close()
	})
}
