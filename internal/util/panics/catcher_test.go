package panics

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		told := 0
		c := Catcher{Logger: slog.New(slog.NewTextHandler(&log, nil)), Tell: func(*Error) { told++ }}
		if err := c.Run("all well", func() error { return io.EOF }); err != io.EOF || log.Len() > 0 {
			t.Errorf("got %v, logged %q", err, &log)
		}
		broken := func() error {
			var none error
			return errors.New(none.Error())
		}
		for range 3 {
			var p *Error
			if err := c.Run("doctor", broken); !errors.As(err, &p) || !strings.HasPrefix(err.Error(), "doctor: internal error") {
				t.Fatalf("got %v", err)
			}
		}
		if text := log.String(); told != 1 || strings.Count(text, "internal error") != 1 || !strings.Contains(text, "TestRun") {
			t.Errorf("told %d times, logged %s: want one line, with the stack", told, text)
		}
		time.Sleep(time.Minute)
		_ = c.Run("doctor", broken)
		_ = c.Run("doctor", func() error { panic("another one") })
		if told != 3 {
			t.Errorf("told %d times, want 3", told)
		}
	})
}

func TestHandler(t *testing.T) {
	var c Catcher
	for path, want := range map[string]string{"/well": "200 well", "/early": "500 sorry", "/late": "cut", "/aborted": "cut"} {
		h := c.Handler(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/early":
				rw.Header().Set("Content-Length", "1000")
				panic("early")
			case "/aborted":
				panic(http.ErrAbortHandler)
			}
			_, _ = io.WriteString(rw, "well")
			if r.URL.Path == "/late" {
				_ = http.NewResponseController(rw).Flush()
				panic("late")
			}
		}), func(rw http.ResponseWriter, _ *Error) { http.Error(rw, "sorry", 500) })
		s := httptest.NewServer(h)
		got := "cut"
		if r, err := http.Get(s.URL + path); err == nil {
			if text, err := io.ReadAll(r.Body); err == nil {
				got = r.Status[:4] + strings.TrimSpace(string(text))
			}
		}
		if s.Close(); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}
