package resume

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
)

// headWith parses a request with a query, if text begins with "?", or else with header lines that "|" separates.
func headWith(t *testing.T, text string) *http1.Request {
	t.Helper()
	request := "GET / HTTP/1.1|Host: h|" + text + "||"
	if strings.HasPrefix(text, "?") {
		request = "GET /" + text + " HTTP/1.1|Host: h||"
	}
	head := new(http1.Request)
	if _, err := head.Parse([]byte(strings.ReplaceAll(request, "|", "\r\n")), http1.Limits{}); err != nil {
		t.Fatal(err)
	}
	return head
}

func TestWhatAReturnMustRepeat(t *testing.T) {
	type list = []string
	listed := mode.Credentials{Explicit: true, Cookies: list{"theme"}, Headers: list{"X-User"}, Params: list{"key"}}
	for name, c := range map[string]struct {
		rule                   mode.Credentials
		user, first, setCookie string
		admitted, refused      list
	}{
		"nothing": {admitted: list{"", "Cookie: sid=bob"}},
		"a login cookie": {
			first:    "Cookie: connect.sid=ann; cart=1; _hjSession=1; XSRF-TOKEN=1",
			admitted: list{"Cookie: connect.sid=ann", "Cookie: cart=2; new_session=1|Cookie: connect.sid=ann"},
			refused:  list{"", "Cookie: connect.sid=bob; cart=1", "Cookie: other=ann", "connect.sid: ann", "?connect.sid=ann"},
		},
		"two login cookies": {first: "Cookie: PHPSESSID=1; jwt=ann", refused: list{"Cookie: PHPSESSID=1; PHPSESSID=1", "Cookie: PHPSESSID=1; jwt=bob"}},
		"an unknown name": {
			first:    "Cookie: who=ann; theme=dark; _ga=1; csrftoken=1; __Host-gwha-aSessXyz=1",
			admitted: list{"Cookie: who=ann; theme=light; more=1"},
			refused:  list{"Cookie: who=bob; theme=dark; _ga=1; csrftoken=1; __Host-gwha-aSessXyz=1"},
		},
		"names that only resemble a preference": {
			first:    "Cookie: langfuse=1; prefect=1; golang_app=1; ui-lang=1; prefs=1; django_language=1",
			admitted: list{"Cookie: langfuse=1; prefect=1; golang_app=1"},
			refused:  list{"Cookie: prefect=1; golang_app=1", "Cookie: langfuse=1; golang_app=1", "Cookie: langfuse=1; prefect=1"},
		},
		"the gateway's sticky cookie": {
			first:    "Cookie: who=ann; route=kz1.0f1e2d3c4b5a69788796a5b4c3d2e1f0",
			admitted: list{"Cookie: who=ann; route=kz1.f01e2d3c4b5a69788796a5b4c3d2e10f"},
			refused:  list{"Cookie: route=kz1.0f1e2d3c4b5a69788796a5b4c3d2e1f0"},
		},
		"a renamed cookie": {
			first: "Cookie: sid=1; jwt=ann", setCookie: "sid=; Max-Age=0|session.0=2|session.1=3|cart=1",
			admitted: list{"Cookie: session.0=2; session.1=3; jwt=ann"},
			refused:  list{"Cookie: jwt=ann", "Cookie: session.0=2; session.1=4; jwt=ann", "Cookie: session.0=2; session.1=3; jwt=bob"},
		},
		"a logout":          {first: "Cookie: sid=1", setCookie: "sid=deleted; expires=Thu, 01-Jan-1970 00:00:01 GMT|cart=1", refused: list{"Cookie: cart=1", "Cookie: sid=deleted"}},
		"a rolling session": {first: "Cookie: sid=1", setCookie: "sid=2; Path=/", admitted: list{"Cookie: sid=1", "Cookie: sid=2"}, refused: list{"Cookie: sid=3"}},
		"a new cookie":      {first: "Cookie: sid=1", setCookie: "auth=2", admitted: list{"Cookie: sid=1"}, refused: list{"Cookie: auth=2"}},
		"a token":           {first: "Authorization: Bearer 1|Cookie: cart=1", admitted: list{"authorization: Bearer 1"}, refused: list{"Cookie: cart=1", "Authorization: Bearer 2"}},
		"an API key":        {first: "x-api-key: 1", admitted: list{"X-API-Key: 1"}, refused: list{"", "x-api-key: 2"}},
		"a realm":           {user: "ann", first: "Authorization: Bearer 1", admitted: list{"Authorization: Bearer 2"}},
		"none":              {rule: mode.Credentials{Explicit: true}, first: "Authorization: Bearer 1|Cookie: sid=1", admitted: list{""}},
		"a list":            {rule: listed, user: "ann", first: "X-User: 1|Cookie: sid=1; theme=1", admitted: list{"X-User: 1|Cookie: theme=1"}, refused: list{"X-User: 1", "Cookie: theme=1"}},
		"a listed query":    {rule: listed, first: "?a=1&key=1", admitted: list{"?key=1&a=2"}, refused: list{"?a=1&key=2"}},
	} {
		response := parseHeader("set-cookie:" + strings.ReplaceAll(c.setCookie, "|", "\nset-cookie:") + "\n")
		bound := Credentials{}.Append(headWith(t, c.first), c.user, &c.rule).WithCookiesOf(response)
		for want, returns := range map[bool]list{true: append(c.admitted, c.first), false: c.refused} {
			for _, text := range returns {
				if got := bound.areIn(headWith(t, text)); got != want {
					t.Errorf("%s: %q is admitted: %v, want %v", name, text, got, want)
				}
			}
		}
	}
}

func TestSocketKeepsItsCredentialsUntilItEnds(t *testing.T) {
	o := newOwner(t)
	p := o.begin()
	p.socket.Bind(Credentials{}.Append(headWith(t, "Cookie: sid=ann"), "", new(mode.Credentials)))
	r := &Request{Intent: ResumeSocket, ID: p.socket.id()}
	p.cut()
	o.upgrade(func(about *session.Snapshot, p session.Passage) {
		o.RestoreSocket(about.What.(*SocketSnapshot), about, o.route, o.options, p)
	})
	for line, want := range map[string]Result{"Cookie: sid=ann": Resumed, "Cookie: sid=bob": Denied} {
		if got := Authorize(o.Find(r.ID), r, headWith(t, line), "joe"); got != want {
			t.Errorf("%s: %v, want %v", line, got, want)
		}
	}
	if o.wantNothingLeft(); len(o.credentials) > 0 {
		t.Error("the credentials are left")
	}
}

func TestTermsAreReadWithoutAllocation(t *testing.T) {
	head := headWith(t, "Accept: text/html, text/event-stream|Mcp-Protocol-Version: 2025-11-25|Authorization: Bearer 1|Cookie: a=1; sid=2; theme=3")
	terms, o := new(Terms), &Options{EventIDs: mode.IDsByAccept}
	if n := testing.AllocsPerRun(10, func() { terms.Read(head, None, "", o) }); n > 0 || len(terms.Credentials) != 2*digestLen {
		t.Errorf("%v allocations for %d bytes of digests", n, len(terms.Credentials))
	}
}
