package proxy

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

// drainAfter lets d pass, and then has the schedule of a drain reach one client.
func (r *rig) drainAfter(d time.Duration) {
	r.l.Advance(d)
	r.w.CloseSome(1, wsproto.CodeGoingAway)
	r.l.Settle()
}

// The steps of a stream's history, beside pauses.
type (
	clientSends  int // bytes
	backendSends int
	clientCloses struct{}
	clientSays   string
	backendSays  string
)

func (r *rig) playStream(near, far *looptest.Conn, steps []any) {
	for _, step := range steps {
		switch step := step.(type) {
		case clientSends:
			near.Says(strings.Repeat("x", int(step)))
		case backendSends:
			far.Says(strings.Repeat("x", int(step)))
		case clientSays:
			near.Says(string(step))
		case backendSays:
			far.Says(string(step))
		case clientCloses:
			near.Handler.EOF()
		case time.Duration:
			r.l.Advance(step)
		}
		near.Drain()
		far.Drain()
	}
}

func TestDrainEndsAStreamByItsTraffic(t *testing.T) {
	const (
		s                = time.Second
		query, row       = clientSends(100), backendSends(100)
		upload, download = clientSends(transferBytes), backendSends(transferBytes)
	)
	for name, tt := range map[string]struct {
		history []any
		want    string
	}{
		"a download":                   {[]any{query, download, s}, "open"},
		"an upload":                    {[]any{upload, s}, "open"},
		"an unanswered upload":         {[]any{upload, 4 * s}, "open"},
		"the tail of an upload":        {[]any{upload, s, query, 4 * s}, "open"},
		"a reply to an upload":         {[]any{upload, 4 * s, row, s}, "open"},
		"an upload that gets no reply": {[]any{upload, replyTime}, "reset"},
		"a trickle after an upload":    {[]any{upload, s, query, 2 * s, query, 2 * s, query, s}, "reset"},
		"a slow download":              {[]any{query, row, s, row}, "reset"},
		"a slow upload":                {[]any{query, s, query}, "reset"},
		"a stalled download":           {[]any{download, s, download, transferPause}, "reset"},
		"a slow download in a pause":   {[]any{row, s, row, idleTime - s}, "reset"},
		"a half-closed client":         {[]any{query, clientCloses{}}, "reset"},
		"a long half-closed client":    {[]any{query, clientCloses{}, 2 * idleTime}, "reset"},
		"a paused upload":              {[]any{upload, time.Hour}, "reset"},
		"a paused upload with a login": {[]any{query, row, upload, time.Hour}, "reset"},
		"uploads in batches":           {[]any{upload, 3 * s, upload, transferPause}, "reset"},
		"one burst of a logger":        {[]any{query, s}, "reset"},
		"idle after one burst":         {[]any{query, idleTime}, "reset"},
		"a download after one piece":   {[]any{query, row, s}, "reset"},
		"a filter between two lines":   {[]any{query, row, s, query, row}, "reset"},
		"a filter with a greeting":     {[]any{row, query, row, s, query, row}, "reset"},
		"after an answered upload":     {[]any{upload, row, transferPause}, "reset"},
		"MySQL between two queries":    {[]any{mysqlGreeting, query, row, s, query, row}, "FIN"},
		"PostgreSQL in a query":        {[]any{postgresStartup, row, s, query}, "FIN"},
		"a database in a large result": {[]any{mysqlGreeting, query, download, s}, "open"},
		"a database after that result": {[]any{mysqlGreeting, query, download, transferPause}, "FIN"},
		"a greeting within a download": {[]any{query, mysqlGreeting}, "reset"},
	} {
		t.Run(name, func(t *testing.T) {
			r, near, far := connectedStream(t)
			r.playStream(near, far, tt.history)
			hasPassedFIN := far.SaidAll
			r.drainAfter(0)
			wantEnd(t, "client", near, tt.want)
			if hasPassedFIN {
				tt.want = "FIN, " + tt.want
			}
			wantEnd(t, "backend", far, tt.want)
			if session.AwaitsBackend(far.Handler) {
				t.Error("a shutdown waits for the backend")
			}
		})
	}
}

func TestCutOfASilentStream(t *testing.T) {
	const (
		query, row       = clientSends(100), backendSends(100)
		upload, download = clientSends(transferBytes), backendSends(transferBytes)
		dismissed        = "FIN, reset"
	)
	cuts := map[string]func(session.Session){
		"a drain":           func(c session.Session) { c.Worker().CloseSome(1, wsproto.CodeGoingAway) },
		"a deadline":        func(c session.Session) { session.CloseNow(c, wsproto.CodeGoingAway) },
		"a kick":            func(c session.Session) { c.Worker().Kill(c, wsproto.CodeNormal) },
		"a removed service": func(c session.Session) { session.Revoke(c, session.ByServer, wsproto.CodeGoingAway, "") },
	}
	for name, tt := range map[string]struct {
		history         []any
		client, backend string
	}{
		"half of a file":           {[]any{query}, "reset", "reset"},
		"an unused stream":         {nil, dismissed, dismissed},
		"a feed":                   {[]any{row}, dismissed, dismissed},
		"a one-way download":       {[]any{download, time.Second, download}, "reset", dismissed},
		"an answered query":        {[]any{query, row}, "FIN", "FIN"},
		"a download":               {[]any{query, download, time.Second, download}, "FIN", dismissed},
		"an answered upload":       {[]any{upload, row}, "FIN", "FIN"},
		"a query after a download": {[]any{query, download, query, row}, "FIN", "FIN"},
		"a publisher with a login": {[]any{query, row, query}, dismissed, "FIN"},
		"a database":               {[]any{mysqlGreeting, query, row}, "FIN", "FIN"},
	} {
		for cause, cut := range cuts {
			t.Run(name+"/"+cause, func(t *testing.T) {
				r, near, far := connectedStream(t)
				r.playStream(near, far, append(tt.history, idleTime))
				cut(near.Handler.(*session.Stream))
				r.l.Settle()
				wantEnd(t, "client", near, tt.client)
				if cause == "a kick" {
					wantEnd(t, "backend", far, "reset")
				} else {
					wantEnd(t, "backend", far, tt.backend)
				}
			})
		}
	}
}

func TestPausedUploadIsResetAcrossAWebSocket(t *testing.T) {
	r, near, far := outerEnd(t, "half of a file")
	r.playStream(near, far.Conn, []any{time.Minute})
	far.send(wsproto.OpClose, goingAwayClose)
	wantEnd(t, "client", near, "reset")

	r, outer, backend := innerEndOf(t, "half of a file")
	r.playStream(outer.Conn, backend, []any{time.Minute})
	outer.send(wsproto.OpClose, goingAwayClose)
	wantEnd(t, "backend", backend, "reset")
}

func TestDrainResetsAClientThatWaitsForItsBackend(t *testing.T) {
	r := newRig(t, Options{})
	near := r.acceptTCP("")
	r.drainAfter(time.Second)
	wantEnd(t, "client", near, "reset")
}

func TestDrainWaitsForABacklogAndItsReply(t *testing.T) {
	r, near, far := connectedStream(t)
	near.Says("request")
	far.Queued = 1
	r.drainAfter(time.Minute)
	far.Queued = 0
	r.drainAfter(replyTime - time.Second)
	wantEnd(t, "client", near, "open")
	r.drainAfter(time.Second)
	wantEnd(t, "client", near, "reset")
}

func TestDeadlineResetsAnUnansweredUpload(t *testing.T) {
	r, near, far := connectedStream(t)
	r.playStream(near, far, []any{clientSends(transferBytes), 3 * time.Second})
	session.CloseNow(near.Handler.(*session.Stream), wsproto.CodeGoingAway)
	wantEnd(t, "client", near, "reset")
	wantEnd(t, "backend", far, "reset")
}

// outerEnd returns the two sides of a gateway whose backend is another gateway with a TCP backend.
func outerEnd(t *testing.T, first string) (r *rig, near *looptest.Conn, far frameWire) {
	r = newWebSocketRig(t)
	near, far = r.acceptTCP(first), frameWire{r.last(1), t, false}
	far.acceptHandshake()
	far.send(wsproto.OpPong, streamPong)
	return r, near, far
}

func TestDrainWaitsForTheAnswerToACloseAcrossAWebSocket(t *testing.T) {
	for name, tt := range map[string]struct {
		first          string        // the first bytes of the stream
		pause, silence time.Duration // before and after the close
		want           string
	}{
		"at once":                     {"request", 0, time.Minute, "open"},
		"after a pause":               {"request", time.Minute, time.Minute, "open"},
		"of a database client, soon":  {string(postgresStartup), time.Second, replyTime - 2*time.Second, "open"},
		"of a database client, later": {string(postgresStartup), time.Second, replyTime, "reset"},
	} {
		t.Run(name+"/outer", func(t *testing.T) {
			r, near, far := outerEnd(t, tt.first)
			r.playStream(near, far.Conn, []any{tt.pause, clientCloses{}})
			r.drainAfter(tt.silence)
			wantEnd(t, "client", near, tt.want)
			if got := far.take(); slices.Contains(got, "close:"+goingAwayClose) != (tt.want == "reset") {
				t.Errorf("the inner gateway gets %q", got)
			}
		})
		t.Run(name+"/inner", func(t *testing.T) {
			r, near, far := innerEndOf(t, tt.first)
			far.Drain()
			r.l.Advance(tt.pause)
			near.send(wsproto.OpClose, normalClose)
			r.drainAfter(tt.silence)
			wantEnd(t, "backend", far, map[string]string{"open": "FIN", "reset": "FIN, reset"}[tt.want])
		})
	}
}

func TestDrainDoesNotWaitForAFeedWhoseClientHasOnlyHalfClosed(t *testing.T) {
	r := newWebSocketRig(t)
	near, far := r.acceptTCP(""), frameWire{r.last(1), t, false}
	far.acceptHandshake()
	far.send(wsproto.OpPong, streamPong)
	near.Handler.EOF()
	far.send(wsproto.OpBinary, "tick")
	near.Drain()
	r.drainAfter(0)
	wantEnd(t, "client", near, "reset")
}

func TestDrainOfTheInnerGatewayEndsTheClientByItsTraffic(t *testing.T) {
	for want, first := range map[string]string{"FIN": string(postgresStartup), "reset": "request"} {
		_, near, far := outerEnd(t, first)
		far.send(wsproto.OpBinary, "reply")
		near.Drain()
		far.send(wsproto.OpClose, goingAwayClose)
		wantEnd(t, "client", near, want)
	}
}

func TestSnapshotKeepsTheStateOfAStream(t *testing.T) {
	for _, tt := range []struct {
		want    streamState
		history []any
	}{
		{streamBusy, []any{clientSends(transferBytes), 3 * time.Second}},
		{streamActive, []any{clientSends(1), backendSends(1)}},
		{streamActive, []any{clientSends(1), time.Minute}},
		{streamActive, []any{backendSends(1), clientSends(transferBytes), time.Minute}},
		{streamSilentDownload, []any{backendSends(transferBytes), time.Minute}},
		{streamIdle, []any{backendSends(1), time.Minute}},
		{streamIdle, []any{clientSends(1), backendSends(transferBytes), time.Minute}},
		{streamAtRest, []any{mysqlGreeting, clientSends(1)}},
	} {
		r, near, far := connectedStream(t)
		r.playStream(near, far, tt.history)
		p := session.PairOf(near.Handler.(*session.Stream)).(*pair)
		p.end.stream.snapshot().restore(p)
		if got := p.end.stream.checkState(); got != tt.want {
			t.Errorf("after %v: state %d, want %d", tt.history, got, tt.want)
		}
	}
}
