package admin

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/util/profiles"
)

// profileMargin is how long, beyond a profile's duration, to wait for another member's response.
const profileMargin = 12 * time.Second

var (
	errProfilesOff = &api.Problem{Status: http.StatusNotFound, Title: "profiling is disabled", Detail: "enable it with <kz:admin.pprof>enabled</kz:admin.pprof>"}
	errProfileBusy = &api.Problem{Status: http.StatusConflict, Title: "another profile of this kind is being taken", Detail: "try again when it has ended"}
)

// pprof serves the standard paths of net/http/pprof. Members fetch each other's profiles from these paths.
func (s *Server) pprof(r *http.Request) (any, error) {
	if !s.current.Load().Profiles {
		return nil, errProfilesOff
	}
	if _, err := profileSeconds(r, 0); err != nil {
		return nil, err
	}
	return http.HandlerFunc(profiles.Serve), nil
}

// profile takes a profile of one member. It requires kz:admin.pprof, unless the caller uses that member's own admin
// socket.
func (s *Server) profile(r *http.Request) (any, error) {
	kind, ok := profiles.Lookup(r.PathValue("kind"))
	if !ok {
		return nil, &api.Problem{Status: http.StatusNotFound, Title: "there is no profile " + strconv.Quote(r.PathValue("kind"))}
	}
	seconds, err := profileSeconds(r, kind.Seconds)
	if err != nil {
		return nil, err
	}
	if r.URL.Query().Get("member") == "all" {
		return nil, &api.Problem{Status: http.StatusBadRequest, Title: "a request profiles one member", Detail: "'kzfast profile' asks each member and merges the results"}
	}
	self, others, err := s.scope(r, "self")
	switch {
	case err != nil:
		return nil, err
	case !self:
		return s.memberProfile(others[0], kind, seconds), nil
	case access.Operator(r.Context()).Via != "socket" && !s.current.Load().Profiles:
		return nil, errProfilesOff
	}
	q, err := http.NewRequestWithContext(r.Context(), http.MethodGet, kind.Target(seconds), nil)
	if err != nil {
		return nil, err
	}
	return http.HandlerFunc(func(rw http.ResponseWriter, _ *http.Request) {
		rw.Header().Set("Cache-Control", "no-store")
		profiles.Serve(&busyWriter{ResponseWriter: rw, kind: kind}, q)
	}), nil
}

func profileSeconds(r *http.Request, fallback int) (int, error) {
	text := r.FormValue("seconds")
	if text == "" {
		return fallback, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > profiles.MaxSeconds {
		return 0, &api.Problem{Status: http.StatusBadRequest, Title: fmt.Sprintf("seconds must be a number up to %d", profiles.MaxSeconds)}
	}
	return n, nil
}

// memberProfile returns a handler that proxies the profile of another member. If the caller disconnects, the profile is
// canceled there too.
func (s *others) memberProfile(m api.Member, kind profiles.Kind, seconds int) http.HandlerFunc {
	return func(rw http.ResponseWriter, r *http.Request) {
		ctx, watchdog := profiles.Watch(r.Context(), time.Duration(seconds)*time.Second+profileMargin)
		defer watchdog.Stop()
		body, err := s.openProfile(ctx, m, kind, seconds)
		if err != nil {
			api.Refuse(rw, err)
			return
		}
		defer body.Close()
		rw.Header().Set("Content-Type", "application/octet-stream")
		rw.Header().Set("Cache-Control", "no-store")
		if _, err := io.Copy(rw, watchdog.Reader(body)); err != nil {
			panic(http.ErrAbortHandler) // so that the caller does not mistake a truncated profile for a complete one
		}
	}
}

func (s *others) openProfile(ctx context.Context, m api.Member, kind profiles.Kind, seconds int) (io.ReadCloser, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+hex.EncodeToString([]byte(m.ID))+kind.Target(seconds), nil)
	if err != nil {
		return nil, err
	}
	s.speaker(ctx).Introduce(q.Header)
	transport := newTransport(s.o.Members)
	transport.DisableKeepAlives, transport.ResponseHeaderTimeout = true, 0 // the header comes when the profile is complete
	resp, err := transport.RoundTrip(q)
	if err != nil {
		return nil, &api.Problem{
			Status: http.StatusBadGateway, Title: "member " + m.Title() + " sent no profile",
			Detail: fmt.Sprintf("it is unreachable, or was stopped or upgraded meanwhile (%v)", err),
		}
	}
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	if isBusy(kind, resp.StatusCode, resp.Header) {
		return nil, errProfileBusy
	}
	text, _ := io.ReadAll(io.LimitReader(resp.Body, maxAnswerBytes))
	return nil, problemIn(resp.StatusCode, text)
}

// isBusy reports whether net/http/pprof has refused a profile because the runtime is taking another one.
func isBusy(kind profiles.Kind, status int, h http.Header) bool {
	return kind.Exclusive && status == http.StatusInternalServerError && h.Get("X-Go-Pprof") != ""
}

// A busyWriter replaces the error response that isBusy detects with errProfileBusy.
type busyWriter struct {
	http.ResponseWriter
	kind    profiles.Kind
	refused bool
}

// WriteHeader implements [http.ResponseWriter].
func (w *busyWriter) WriteHeader(status int) {
	if w.refused = isBusy(w.kind, status, w.Header()); w.refused {
		api.Refuse(w.ResponseWriter, errProfileBusy)
		return
	}
	w.ResponseWriter.WriteHeader(status)
}

// Write implements [http.ResponseWriter].
func (w *busyWriter) Write(p []byte) (int, error) {
	if w.refused {
		return len(p), nil
	}
	return w.ResponseWriter.Write(p)
}
