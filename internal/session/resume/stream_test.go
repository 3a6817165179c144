package resume

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A stub yields to the methods of [loophttp.Responded].
type stub struct{ sessiontest.Stub }

// A visit is a request of the client.
type visit struct {
	loophttp.Responded
	stub
	visitor loophttp.RequestHandler
	fields  []http1.Field
	body    bytes.Buffer
	end     string // "complete" or "cut"
}

func (v *visit) Write(p []byte)                                  { v.body.Write(p) }
func (v *visit) SetRequestHandler(other loophttp.RequestHandler) { v.visitor = other }
func (v *visit) TakeTarget() session.Target                      { return "" }
func (v *visit) Congested() bool                                 { return false }
func (v *visit) End()                                            { v.end = "complete" }
func (v *visit) Cut()                                            { v.end = "cut" }
func (v *visit) Kind() session.Kind                              { return session.KindRequest }
func (v *visit) Snapshot(session.Passage) (any, bool)            { return nil, false } // as over HTTP/2
func (v *visit) RespondUnsized(_ int, _ []byte, f []http1.Field) { v.fields = f }

// A source is the site's side of a stream.
type source struct {
	loophttp.NopRequestHandler
	to                    loophttp.RequestContext
	isPaused, isCancelled bool
}

func (s *source) Divert(to loophttp.RequestContext)    { s.to = to }
func (s *source) Drained()                             { s.isPaused = false }
func (s *source) SpliceBody(int, int) int              { return 0 }
func (s *source) Disconnected()                        { s.isCancelled = true }
func (s *source) Snapshot(session.Passage) (any, bool) { return &KeptSource{Some: true}, true }

func (s *source) write(text string) {
	s.to.Write([]byte(text))
	s.isPaused = s.to.Congested()
}

// Serve makes a source the site at which it is restored.
func (s *source) Serve(loophttp.RequestContext) loophttp.RequestHandler { return s }

type KeptSource struct{ Some bool }

func init() { columns.Register("test source", new(KeptSource)) }

func (*KeptSource) Continue(v loophttp.RequestContext, at loophttp.Handler, _ session.Passage) loophttp.RequestHandler {
	at.(*source).to = v
	return at.(*source)
}

func (o *owner) beginStream(countsBytes bool, until time.Time) (*source, *visit) {
	src, v := new(source), new(visit)
	o.w.Add(v, o.route, session.Requests)
	fields := []http1.Field{
		{Name: []byte("Content-Type"), Value: []byte("text/event-stream")}, {Name: []byte("Set-Cookie"), Value: []byte("a=b")},
		{Name: []byte("access-control-allow-origin"), Value: []byte("https://page.test")},
	}
	v.visitor, v.fields = o.BeginStream(v, src, o.options, countsBytes, fields, until)
	return src, v
}

// request makes a return with that header line.
func (o *owner) request(target, line string) (*visit, Result) {
	var head http1.Request
	if _, err := head.Parse(fmt.Appendf(nil, "GET %s HTTP/1.1\r\nHost: h\r\n%s\r\n\r\n", target, line), http1.Limits{}); err != nil {
		o.t.Fatal(err)
	}
	r := ParseRequest(&head)
	s, ok := o.Find(r.ID).(*Stream)
	if !ok {
		return nil, Unknown
	}
	if result := s.Verify(&r, ""); result != Resumed {
		return nil, result
	}
	v := new(visit)
	v.visitor = s.Reattach(v, &r)
	v.visitor.Body(nil, true)
	return v, Resumed
}

func (o *owner) after(e event) (*visit, Result) { return o.request("/", "Last-Event-ID: "+e.id) }

func (o *owner) upgradeStream(src *source) {
	o.upgrade(func(about *session.Snapshot, p session.Passage) {
		o.RestoreStream(about.What.(*StreamSnapshot), about, o.route, src, o.options, p, nil)
	})
}

func TestEventsArriveOnceUnderRandomCuts(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 3))
		o := newOwner(t)
		src, v := o.beginStream(false, time.Time{})
		body := "data: first\n\n" + randomEvents(r, 300) + "\n\ndata: last\n\n"
		src.write(body[:13])
		got, rest := dispatched(v.body.String()), body[13:]
		v.body.Reset()
		for v.end != "complete" {
			for range r.IntN(5) {
				if n := min(r.IntN(20), len(rest)); !src.isPaused && n > 0 {
					src.write(rest[:n])
					if rest = rest[n:]; rest == "" {
						src.to.End()
					}
				}
			}
			if v.end == "complete" && r.IntN(2) == 0 {
				break
			}
			if r.IntN(3) > 0 {
				continue
			}
			got = append(got, dispatched(string(v.body.Next(r.IntN(v.body.Len()+1))))...)
			if n := r.IntN(3); n == 0 && v.end == "" {
				v.visitor.Disconnected()
			} else if n == 1 {
				o.upgradeStream(src)
			}
			var result Result
			if v, result = o.after(got[len(got)-1]); got[len(got)-1].data == "last\n" && result == Unknown {
				v = &visit{end: "complete"}
			} else if result != Resumed {
				t.Fatalf("seed %d: %v after %d events", seed, result, len(got))
			}
		}
		got = append(got, dispatched(v.body.String())...)
		if want := dispatched(body); !slices.EqualFunc(got, want, func(a, b event) bool { return a.kind == b.kind && a.data == b.data }) {
			t.Fatalf(integrity.Marker+"seed %d: got %q, want %q", seed, got, want)
		}
		o.wantNothingLeft()
	}
}

func TestBytesContinueAtEveryOffset(t *testing.T) {
	o := newOwner(t)
	src, first := o.beginStream(true, time.Time{})
	header, _ := http1.Find(first.fields, Header)
	token := strings.Fields(string(header))
	const body = "id: 1\ndata: a\n\n: ping\n\ndata: b"
	for piece := range slices.Chunk([]byte(body), 7) {
		src.write(string(piece))
	}
	src.to.End()
	if first.body.String() != body || first.end != "complete" || o.w.Count() != 0 {
		t.Fatalf("got %q, %s; %d are listed", first.body.String(), first.end, o.w.Count())
	}
	for offset := range len(body) + 1 {
		v, result := o.request("/?"+Param+"="+token[0], fmt.Sprint(Header, ": ", token[1], " ", offset))
		if result != Resumed || v.body.String() != body[offset:] || v.end != "complete" {
			t.Fatalf("at %d: %v", offset, result)
		}
		_, hasCookie := http1.Find(v.fields, "Set-Cookie")
		if _, hasCORS := http1.Find(v.fields, "Access-Control-Allow-Origin"); hasCookie || !hasCORS {
			t.Fatalf("the return has %q", v.fields)
		}
	}
	for line, want := range map[string]Result{
		fmt.Sprint(token[1], " ", len(body)+1): TooOld, token[0] + " 0": Denied, token[1]: Denied, token[1] + " -1": Denied, "": Denied,
	} {
		if _, got := o.request("/?"+Param+"="+token[0], Header+": "+line); got != want {
			t.Errorf("%q: %v, want %v", line, got, want)
		}
	}
	o.wantNothingLeft()
}

func TestAbsentClientPausesTheBackendAtTheWindow(t *testing.T) {
	o := newOwner(t)
	src, v := o.beginStream(false, time.Time{})
	src.write("data: first\n\n")
	v.visitor.Disconnected()
	written := 0
	for ; !src.isPaused && written < testWindow; written++ {
		src.write("data: more\n\n")
	}
	next, _ := o.after(dispatched(v.body.String())[0])
	if got := len(dispatched(next.body.String())); got != written || written == testWindow || src.isPaused {
		t.Errorf("got %d of %d events; paused %v", got, written, src.isPaused)
	}
}

func TestHistoryIsBoundedBySizeAndTime(t *testing.T) {
	o := newOwner(t)
	src, v := o.beginStream(false, time.Time{})
	for range 1000 {
		src.write("data: more\n\n")
	}
	events := dispatched(v.body.String())
	if _, result := o.after(events[0]); result != TooOld || v.end != "" || o.budget.used > 4*testWindow {
		t.Fatalf("%v; the connected client has the end %q; %d bytes are kept", result, v.end, o.budget.used)
	}
	for range 2 {
		o.loop.Advance(testGrace + noticeTime)
	}
	if _, result := o.after(events[999]); result != Resumed || o.budget.used != 0 {
		t.Errorf("%v; an idle stream keeps %d bytes", result, o.budget.used)
	}
}

func TestBackendIsCancelled(t *testing.T) {
	for name, c := range map[string]struct {
		body  string
		login time.Duration
		after time.Duration
	}{
		"at once before the first event": {body: "data: unfinished"},
		"at once if it has IDs":          {body: "id: 1\ndata: a\n\n"},
		"after the grace period":         {body: "data: a\n\n", after: testGrace},
		"when the login expires":         {body: "data: a\n\n", login: 10 * time.Second, after: 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			o, until := newOwner(t), time.Time{}
			if c.login > 0 {
				until = time.Now().Add(c.login)
			}
			src, v := o.beginStream(false, until)
			src.write(c.body)
			v.visitor.Disconnected()
			if o.loop.Advance(c.after / 2); src.isCancelled != (c.after == 0) {
				t.Fatalf("cancelled %v after %v", src.isCancelled, c.after/2)
			}
			if o.loop.Advance(c.after / 2); !src.isCancelled {
				t.Error("not cancelled")
			}
			o.wantNothingLeft()
		})
	}
}

func TestFailureOfTheBackendFollowsItsLastEvent(t *testing.T) {
	o := newOwner(t)
	src, v := o.beginStream(false, time.Time{})
	src.write("data: a\n\n")
	v.visitor.Disconnected()
	src.write("data: b\n\n")
	src.to.Cut()
	v, _ = o.after(dispatched(v.body.String())[0])
	events := dispatched(v.body.String())
	if _, again := o.after(events[0]); events[0].data != "b\n" || v.end != "cut" || again != Unknown {
		t.Errorf("got %q, %s, and then %v", events, v.end, again)
	}
	o.wantNothingLeft()
}

func FuzzRequests(f *testing.F) {
	const token = "AAAAAAAAAAAAAAAAAAAAAA"
	f.Add("stream", "w."+token, "kz."+token+"."+token+".1")
	f.Add(token, token+" cancel", "")
	f.Fuzz(func(t *testing.T, param, header, lastID string) {
		var head http1.Request
		text := fmt.Appendf(nil, "GET /?%s=%s HTTP/1.1\r\nHost: h\r\n%s: %s\r\nLast-Event-ID: %s\r\n\r\n", Param, param, Header, header, lastID)
		if n, err := head.Parse(text, http1.Limits{}); n == 0 || err != nil {
			return
		}
		if r := ParseHandshake(&head); r.Intent != None && !session.IsClientToken(r.Word) {
			t.Errorf("the word is %q", r.Word)
		}
		if r := ParseRequest(&head); r.Intent == ResumeEvents {
			if again := parseEventID(appendEventID(nil, r.ID, &r.secret, r.position, r.ForCall)); again.ID != r.ID || again.secret != r.secret || again.position != r.position {
				t.Errorf("%+v comes back as %+v", r, again)
			}
		}
	})
}
