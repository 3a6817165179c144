package front

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/loophttp"
)

// A hastySite ends its visits in its method of that name.
type hastySite struct {
	loophttp.NopRequestHandler
	in    string
	end   func(loophttp.RequestContext)
	visit loophttp.RequestContext
	ended bool
	late  []string // the calls that it has got after the end
}

func (s *hastySite) called(method string) {
	if s.ended {
		s.late = append(s.late, method)
	} else if method == s.in {
		s.ended = true
		s.end(s.visit)
	}
}

func (s *hastySite) Serve(v loophttp.RequestContext) loophttp.RequestHandler {
	s.visit, s.ended = v, false
	s.called("Visit")
	return s
}

func (s *hastySite) Body([]byte, bool)       { s.called("Content") }
func (s *hastySite) HalfClosed()             { s.called("HalfClosed") }
func (s *hastySite) OutlastsHalfClose() bool { return true }
func (s *hastySite) Drained()                { s.called("Drained") }
func (s *hastySite) Disconnected()           { s.called("Left") }

// A bodyRecorder is a site that keeps the request body.
type bodyRecorder struct {
	loophttp.NopRequestHandler
	body string
}

func (s *bodyRecorder) Serve(loophttp.RequestContext) loophttp.RequestHandler { return s }
func (s *bodyRecorder) Body(p []byte, _ bool)                                 { s.body += string(p) }

func TestSiteMayEndItsVisitWhileItIsCalled(t *testing.T) {
	for name, end := range map[string]func(loophttp.RequestContext){
		"Answer": func(v loophttp.RequestContext) {
			v.Reply().Fail(503, "")
			v.SendReply()
		},
		"End": func(v loophttp.RequestContext) {
			v.Respond(503, []byte("Busy"), []http1.Field{{Name: nameContentLength, Value: []byte("0")}}, false)
			v.End()
		},
		"Cut": loophttp.RequestContext.Cut,
	} {
		for _, method := range []string{"Visit", "Content", "HalfClosed"} {
			t.Run(name+" in "+method, func(t *testing.T) {
				w, _ := newTestWorker()
				site, requests := &hastySite{in: method, end: end}, 2
				c := connect(w, pageRoute(site, nil))
				c.data([]byte(strings.Repeat(fmt.Sprintf(pageHead, "", ""), requests)))
				if method == "HalfClosed" {
					c.handler.EOF()
				}
				if name == "Cut" {
					requests = 0
				}
				if n := strings.Count(c.text(), "HTTP/1.1 503 "); n != requests || name == "Cut" && !c.closed {
					t.Errorf("%d responses, want %d; closed: %v", n, requests, c.closed)
				}
				if len(site.late) > 0 || w.Count() != 0 {
					t.Errorf("calls after the end: %q; %d visits are left", site.late, w.Count())
				}

				w.Reuse.EndCallback()
				other := new(bodyRecorder)
				connect(w, pageRoute(other, nil)).data([]byte("POST / HTTP/1.1\r\nHost: localhost:8001\r\nContent-Length: 4\r\n\r\nbody"))
				if other.body != "body" {
					t.Errorf("another client's body arrives as %q", other.body)
				}
			})
		}
	}
}
