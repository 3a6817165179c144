package admin

import (
	"cmp"
	"context"
	"encoding/hex"
	"io"
	"net/http"
	"runtime/pprof"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// A Log is what this member writes about itself.
type Log interface {
	Levels
	// Tail gives the last lines and what is logged next, until stop is called. next is
	// closed when its reader falls behind.
	Tail(lines int) (last []byte, next <-chan []byte, stop func())
}

// How many lines of the log are given, how long a reader may take for some, and how many read
// at a time.
const (
	logLines    = 100
	logPatience = 10 * time.Second

	maxFollowers = 64 // each costs whoever logs, event loops among them
)

var errNoLog = &api.Problem{Status: http.StatusNotFound, Title: "this gateway keeps no log buffer"}

// logs has the endpoints for the log.
type logs struct {
	*others
	followers atomic.Int32
}

// lines answers with the last lines of the log and, if asked to follow, with those to come.
func (s *logs) lines(r *http.Request) (any, error) {
	if h, err := s.elsewhere(r); h != nil || err != nil {
		return h, err
	}
	if s.o.Log == nil {
		return nil, errNoLog
	}
	lines := logLines
	if text := r.FormValue("lines"); text != "" {
		var err error
		if lines, err = strconv.Atoi(text); err != nil || lines < 0 {
			return nil, &api.Problem{Status: http.StatusBadRequest, Title: "lines=" + strconv.Quote(text), Detail: "want a number of lines, 0 or more"}
		}
	}
	follow := r.FormValue("follow") != "" && r.FormValue("follow") != "0"
	return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		defer s.followers.Add(-1)
		if s.followers.Add(1) > maxFollowers {
			api.Refuse(rw, &api.Problem{Status: http.StatusServiceUnavailable, Title: "too many clients are following the log", Detail: "stop unused 'kzfast logs --follow' commands"})
			return
		}
		last, next, stop := s.o.Log.Tail(lines)
		defer stop()
		rw.Header().Set("Content-Type", "text/plain; charset=utf-8")
		rw.Header().Set("Cache-Control", "no-store")
		if !follow {
			_, _ = rw.Write(last)
			return
		}
		followLog(r.Context(), rw, last, next)
	}), nil
}

// followLog writes until the client leaves or falls behind.
func followLog(ctx context.Context, rw http.ResponseWriter, text []byte, next <-chan []byte) {
	c := http.NewResponseController(rw)
	for ok := true; ok; {
		_ = c.SetWriteDeadline(time.Now().Add(logPatience))
		if _, err := rw.Write(text); err != nil || c.Flush() != nil {
			return
		}
		select {
		case text, ok = <-next:
		case <-ctx.Done():
			return
		}
	}
}

func (s *logs) levels(r *http.Request) (any, error) {
	if h, err := s.elsewhere(r); h != nil || err != nil {
		return h, err
	}
	if s.o.Levels == nil {
		return nil, errNoLog
	}
	return s.o.Levels.Levels(), nil
}

// setLevel changes how much this member logs, unless the parameter member names others.
func (s *logs) setLevel(r *http.Request) (any, error) {
	var to struct {
		Logger string `json:"logger"`
		Level  string `json:"level"`
		TTL    string `json:"ttl,omitempty"`
	}
	if err := api.ReadBody(r, &to); err != nil {
		return nil, err
	}
	ttl, err := duration("ttl", to.TTL)
	if err != nil {
		return nil, err
	}
	if s.o.Levels == nil {
		return nil, errNoLog
	}
	self, others, err := s.scope(r, "self")
	if err != nil {
		return nil, err
	}
	logger := cmp.Or(to.Logger, "the log")
	result, err := s.changeOn(r, self, others, to, action{name: "set the level of " + logger + " to " + to.Level, do: func() (api.Done, error) {
		return api.Done{Text: "the level of " + logger + " is " + to.Level}, s.o.Levels.SetLevel(to.Logger, to.Level, ttl)
	}})
	return warnOfSkipped(result, s.skipped(r, "self"), api.RepeatLater), err
}

// stacks tells what every goroutine does, as SIGQUIT makes the gateway write.
func (s *logs) stacks(r *http.Request) (any, error) {
	if h, err := s.elsewhere(r); h != nil || err != nil {
		return h, err
	}
	return http.HandlerFunc(func(rw http.ResponseWriter, _ *http.Request) {
		rw.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_ = pprof.Lookup("goroutine").WriteTo(rw, 2)
	}), nil
}

// elsewhere has the member that a request names answer it; nil when that is this one.
func (s *others) elsewhere(r *http.Request) (http.Handler, error) {
	self, others, err := s.scope(r, "self")
	if err != nil || self || len(others) == 0 {
		return nil, err
	}
	u := "http://" + hex.EncodeToString([]byte(others[0].ID)) + r.URL.EscapedPath() + "?" + r.URL.RawQuery
	q, err := http.NewRequestWithContext(r.Context(), http.MethodGet, u, nil)
	if err != nil {
		return nil, err
	}
	s.speaker(r.Context()).Introduce(q.Header)
	answer, err := s.transport.RoundTrip(q)
	if err != nil {
		return nil, &api.Problem{Status: http.StatusBadGateway, Title: "member " + others[0].ID + " did not respond", Detail: silence(err).Error()}
	}
	if answer.StatusCode != http.StatusOK {
		defer answer.Body.Close()
		text, _ := io.ReadAll(io.LimitReader(answer.Body, maxAnswerBytes))
		return nil, problemIn(answer.StatusCode, text)
	}
	kind := "text/plain; charset=utf-8"
	if answer.Header.Get("Content-Type") == "application/json" {
		kind = "application/json"
	}
	return http.HandlerFunc(func(rw http.ResponseWriter, _ *http.Request) {
		defer answer.Body.Close()
		rw.Header().Set("Content-Type", kind) // never a page or a script of the member's, which would run as ours
		rw.Header().Set("Cache-Control", "no-store")
		c, buf := http.NewResponseController(rw), make([]byte, 16<<10)
		for {
			n, err := answer.Body.Read(buf)
			_ = c.SetWriteDeadline(time.Now().Add(logPatience))
			if _, bad := rw.Write(buf[:n]); err != nil || bad != nil || c.Flush() != nil {
				return
			}
		}
	}), nil
}
