package front

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session"
)

// A sinceRecorder notes where each client wants to resume.
type sinceRecorder struct{ since []string }

func (s *sinceRecorder) Open(_ session.Channel, o *session.Request) session.Receiver {
	s.since = append(s.since, string(o.Since))
	return session.Discard{}
}

func feedRoute(s session.Service) *Route {
	return &Route{
		Route: session.Route{Accept: "sse://localhost:8001/sse", Path: "/sse", Service: s}, Events: true,
		Origins: &origin.Policy{Accept: "http://localhost:8001", Constraints: []origin.Constraint{{Origin: "http://page.example:80", Methods: []string{"GET", "POST"}}}},
	}
}

func TestWaysToReturnToAnEventStream(t *testing.T) {
	for name, c := range map[string]struct{ query, lines string }{
		"a browser":                 {"", "Last-Event-ID: abc\r\n"},
		"event-source-polyfill":     {"?topic=a&lastEventId=abc", ""},
		"eventsource-polyfill":      {"?evs_last_event_id=abc", ""},
		"a new EventSource":         {"?.kpos=abc", ""},
		"the same, reconnecting":    {"?.kpos=old", "Last-Event-ID: abc\r\n"},
		"a polyfill after the page": {"?.kpos=old&lastEventId=abc", ""},
	} {
		w, _ := newTestWorker()
		feed := new(sinceRecorder)
		got := httpRequest(w, feedRoute(feed), "GET /sse"+c.query+" HTTP/1.1\r\n"+host+"Accept: text/event-stream\r\n"+c.lines+"\r\n").text()
		if len(feed.since) != 1 || feed.since[0] != "abc" || !strings.Contains(got, "retry:") {
			t.Errorf("%s resumes at %q, and gets %q", name, feed.since, got)
		}
	}
}

// A reader built on fetch sets Last-Event-ID itself, so from another origin it needs a preflight.
func TestPreflightAllowsLastEventID(t *testing.T) {
	for page, allowed := range map[string]bool{"http://page.example": true, "http://stranger.example": false} {
		w, _ := newTestWorker()
		got := httpRequest(w, feedRoute(new(sinceRecorder)), "OPTIONS /sse HTTP/1.1\r\n"+host+"Origin: "+page+
			"\r\nAccess-Control-Request-Method: GET\r\nAccess-Control-Request-Headers: cache-control,last-event-id\r\n\r\n").text()
		for _, name := range []string{"last-event-id", "cache-control"} {
			if strings.Contains(got, "Access-Control-Allow-Headers: "+name+"\r\n") != allowed {
				t.Errorf("%s, %s: %q", page, name, got)
			}
		}
	}
}
