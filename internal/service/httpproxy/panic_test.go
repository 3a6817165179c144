package httpproxy

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A faultySite panics once, at a named step of the request for /a/victim.
type faultySite struct {
	loophttp.Handler
	step        string
	hasPanicked bool
	before      map[loophttp.RequestContext]bool // the visits from before the panic
	reused      int                              // of these, afterwards
}

func (s *faultySite) reach(step string) {
	if step == s.step && !s.hasPanicked {
		s.hasPanicked = true
		panic("planted")
	}
}

func (s *faultySite) Serve(v loophttp.RequestContext) loophttp.RequestHandler {
	if !s.hasPanicked {
		s.before[v] = true
	} else if s.before[v] {
		s.reused++
	}
	if string(v.Request().Path) != "/a/victim" {
		return s.Handler.Serve(v)
	}
	s.reach("before Visit")
	visitor := s.Handler.Serve(faultyVisit{v, s})
	s.reach("after Visit")
	return faultyVisitor{visitor, s}
}

type faultyVisitor struct {
	loophttp.RequestHandler
	site *faultySite
}

func (v faultyVisitor) Body(p []byte, whole bool) {
	v.site.reach("before Content")
	v.RequestHandler.Body(p, whole)
	v.site.reach("after Content")
}

type faultyVisit struct {
	loophttp.RequestContext
	site *faultySite
}

func (v faultyVisit) Respond(status int, reason []byte, fields []http1.Field, isUnframed bool) {
	v.site.reach("before Respond")
	v.RequestContext.Respond(status, reason, fields, isUnframed)
	v.site.reach("after Respond")
}

func (v faultyVisit) End() {
	v.RequestContext.End()
	v.site.reach("after End")
}

// A panicRig is a faultySite in front of a backend that echoes bodies, with an idle connection.
type panicRig struct {
	*rig
	t    *testing.T
	addr string
	site *faultySite

	mu      sync.Mutex
	sockets map[string]string // the address from which each body has come
}

func newPanicRig(t *testing.T, step string) *panicRig {
	r := &panicRig{t: t, sockets: make(map[string]string)}
	r.rig, r.addr = serve(t, startBackend(t, func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		r.mu.Lock()
		r.sockets[string(body)] = req.RemoteAddr
		r.mu.Unlock()
		_, _ = w.Write(body)
	}), Options{})
	r.on(func() {
		r.site = &faultySite{Handler: r.route.Handler, step: step, before: make(map[loophttp.RequestContext]bool)}
		r.route.Handler = r.site
	})
	r.wantEcho("first")
	return r
}

func postTo(path string) string {
	return fmt.Sprintf("POST /a/%s HTTP/1.1\r\nHost: g\r\nContent-Length: %d\r\n\r\n%[1]s", path, len(path))
}

func (r *panicRig) wantEcho(text string) {
	r.t.Helper()
	c, in := dial(r.t, r.addr)
	_, _ = io.WriteString(c, postTo(text))
	resp, err := http.ReadResponse(in, nil)
	check(r.t, err)
	if got := bodyOf(r.t, resp); got != text {
		r.t.Fatalf("the client %s gets %q", text, got)
	}
}

// wantNothingReused checks the clients that come after the panic.
func (r *panicRig) wantNothingReused() {
	r.t.Helper()
	wait(r.t, func() bool { return r.engine().Stats().Panics > 0 && r.Pool().Usage() == upstream.Usage{} })
	r.wantEcho("second")
	r.wantEcho("third")
	r.on(func() {
		if r.site.reused > 0 || r.worker.Count() > 0 {
			r.t.Errorf("%d visits were reused, and %d are left", r.site.reused, r.worker.Count())
		}
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.sockets; s["second"] == s["first"] || s["second"] == s["victim"] {
		r.t.Errorf("a backend connection is reused: %v", s)
	}
}

func TestNothingIsReusedAfterAPanic(t *testing.T) {
	for _, step := range []string{"before Visit", "after Visit", "before Content", "after Content", "before Respond", "after Respond", "after End"} {
		// A pipelined request is served in an event of the backend's connection, and not of its own.
		for name, earlier := range map[string]string{"alone": "", "pipelined": postTo("earlier")} {
			t.Run(step+"/"+name, func(t *testing.T) {
				t.Parallel()
				r := newPanicRig(t, step)
				raw(t, r.addr, earlier+strings.Replace(postTo("victim"), "Host:", "Connection: close\r\nHost:", 1))
				r.wantNothingReused()
			})
		}
	}
}

func TestNothingIsReusedAfterAPanicInATask(t *testing.T) {
	r := newPanicRig(t, "task")
	r.worker.Loop.Post(func() { r.site.reach("task") })
	r.wantNothingReused()
}
