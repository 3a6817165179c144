package admin

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// A reader reads a stream of the first member.
type reader struct {
	t     *testing.T
	lines *bufio.Scanner
	last  string // id
	leave func()
}

// streamWriter is the client's end of a connection without a buffer.
type streamWriter struct {
	*httptest.ResponseRecorder
	w *io.PipeWriter
}

func (s streamWriter) Write(p []byte) (int, error) { return s.w.Write(p) }

func (g *rig) look(t *testing.T, last string) *reader {
	in, out := io.Pipe()
	ctx, cancel := context.WithCancel(access.As(context.Background(), api.Operator{Role: api.Viewer}))
	r := httptest.NewRequestWithContext(ctx, "GET", "/api/v1/stream", nil)
	r.Header.Set("Last-Event-ID", last)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		g.members[0].server.api.ServeHTTP(streamWriter{httptest.NewRecorder(), out}, r)
		out.Close()
	}()
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, 1<<20)
	return &reader{t: t, lines: lines, leave: func() { cancel(); in.Close(); <-ended }}
}

// next reads up to the next message of a kind, into v.
func (r *reader) next(kind string, v any) {
	r.t.Helper()
	found, began := false, time.Now()
	for r.lines.Scan() && time.Since(began) < time.Minute {
		name, text, _ := strings.Cut(r.lines.Text(), ": ")
		switch {
		case name == "id":
			r.last = text
		case name == "event":
			found = text == kind
		case name == "data" && found:
			if err := json.Unmarshal([]byte(text), v); err != nil {
				r.t.Fatal(err)
			}
			return
		}
	}
	r.t.Fatalf("no %s; the stream: %v", kind, r.lines.Err())
}

func TestStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 3)
		g.members[2].journal.Add(api.Event{Kind: "old"})
		one := g.look(t, "")
		var c api.Cluster
		if one.next("cluster", &c); len(c.Members) != 3 || c.Members[2].Figures == nil {
			t.Fatalf("%+v", c.Members)
		}
		began := time.Now()
		g.members[2].journal.Add(api.Event{Kind: "new"})
		for range 1000 {
			g.members[1].journal.Refused(api.Refusal{Reason: "full"})
		}
		var events []api.Event
		if one.next("events", &events); len(events) != 1 || events[0].Kind != "new" {
			t.Errorf("events %+v", events)
		}
		var refusals []api.Refusal
		if one.next("refusals", &refusals); len(refusals) != 1 || refusals[0].Count != 1000 {
			t.Errorf("refusals %+v", refusals)
		}
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("told after %v", took)
		}
		one.next("cluster", &c)
		began = time.Now()
		g.members[0].journal.Add(api.Event{Kind: "own"})
		one.next("events", &events)
		if took := time.Since(began); took > gatherTime || events[0].Kind != "own" {
			t.Errorf("%+v told after %v", events, took)
		}
		one.leave()

		g.members[1].journal.Add(api.Event{Kind: "missed"})
		time.Sleep(time.Minute)
		two := g.look(t, one.last)
		if two.next("events", &events); len(events) != 1 || events[0].Kind != "missed" {
			t.Errorf("after the break: %+v", events)
		}
		two.leave()
	})
}

// A member that is killed shows within two seconds, with an alarm that goes when it is back.
func TestKilledMemberShows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 3)
		r := g.look(t, "")
		defer r.leave()
		until := func(what string, holds func(*api.Cluster) bool) {
			t.Helper()
			began := time.Now()
			for {
				var c api.Cluster
				if r.next("cluster", &c); holds(&c) {
					return
				}
				if time.Since(began) > 2*time.Second {
					t.Fatalf("%s: not after two seconds: %+v", what, c)
				}
			}
		}
		until("up", func(c *api.Cluster) bool { return c.States[api.Up] == 3 && len(c.Alarms) == 0 })
		g.members[1].set(func() { g.members[1].self.State = api.Failed })
		until("failed", func(c *api.Cluster) bool {
			return c.Members[1].State == api.Failed && !c.Members[1].Linked && c.Members[1].Figures == nil && c.Sentence == "Connected to a cluster. Members: 2" &&
				len(c.Alarms) == 1 && c.Alarms[0].Name == "member_failed"
		})
		g.members[1].set(func() { g.members[1].self.State = api.Up })
		until("back", func(c *api.Cluster) bool {
			return c.States[api.Up] == 3 && len(c.Alarms) == 0 && c.Members[1].Figures != nil
		})
		var events api.List[api.Event]
		g.ask("GET events", &events) // both others have raised it
		if n := len(events.Items); n != 2 || events.Items[0].Kind != "alarm.raised" || events.Items[1].Kind != "alarm.cleared" {
			t.Errorf("%+v", events.Items)
		}
	})
}

// However many look on, a member is asked once a second; when nobody does, hardly ever.
func TestOneQuestionForAllLookers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 2)
		count := func(d time.Duration) int32 {
			before := g.members[1].pulses.Load()
			time.Sleep(d)
			return g.members[1].pulses.Load() - before
		}
		if n := count(time.Minute); n > 5 {
			t.Errorf("asked %d times a minute for nobody", n)
		}
		var all []*reader
		for range 20 {
			r := g.look(t, "")
			all = append(all, r)
			go func() {
				for r.lines.Scan() {
				}
			}()
		}
		if n := count(time.Minute); n < 50 || n > 62 {
			t.Errorf("asked %d times a minute for 20", n)
		}
		for _, r := range all {
			r.leave()
		}
	})
}

// A client that does not read is cut off, and nothing waits for it.
func TestSlowReaderIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 2)
		slow, quick := g.look(t, ""), g.look(t, "")
		var c api.Cluster
		for range 10 {
			quick.next("cluster", &c)
		}
		if n := g.members[0].server.news.Readers(); n != 1 {
			t.Errorf("%d are told", n)
		}
		slow.leave()
		quick.leave()
	})
}

func TestSharedEventsAreToldOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 3)
		r := g.look(t, "")
		defer r.leave()
		var c api.Cluster
		r.next("cluster", &c)
		for _, f := range g.members {
			f.journal.Add(api.Event{Member: f.self.ID, Kind: "cluster.member_down", Text: "d has failed"})
			f.journal.Add(api.Event{Member: f.self.ID, Kind: "service.bound", Text: "echo"})
		}
		told := make(map[string]int)
		for range 4 {
			var events []api.Event
			if r.next("events", &events); len(events) == 0 {
				t.Fatal("no events")
			}
			for _, e := range events {
				told[e.Text]++
			}
			if told["echo"] == 3 {
				break
			}
		}
		var l api.List[api.Event]
		if g.ask("GET events", &l); told["d has failed"] != 1 || len(l.Items) != 4 {
			t.Errorf("the stream told %v, the list %+v", told, l.Items)
		}
	})
}

func TestStreamsEndWithTheServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 1)
		r := g.look(t, "")
		var c api.Cluster
		r.next("cluster", &c)
		g.members[0].server.end()
		for r.lines.Scan() {
		}
		r.leave()
		if code := g.ask("GET stream", nil); code != http.StatusServiceUnavailable {
			t.Errorf("status %d", code)
		}
	})
}
