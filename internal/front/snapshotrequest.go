package front

import (
	"bytes"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/wsproto"
)

// snapshotRequest returns the snapshot of the current request and of d, its response settings. It reports false if the
// connection cannot be handed over.
func (x *exchange) snapshotRequest(d *delivery, p session.Passage) (k session.RequestSnapshot, ok bool) {
	k = session.RequestSnapshot{
		Via: d.wrapping.Via, Legacy: d.wrapping.Legacy, Upgrade: d.upgrade, Close: d.close, Head: d.isHead, Carrier: d.carrier, CORS: LinesOf(d.cors),
		Renewed: LinesOf(d.renewed.cookies()), Took: time.Since(x.requestStart),
	}
	k.Held = slices.Clone(x.in.bytes())
	if r := x.record; r != nil {
		k.Recorded, k.Method, k.Path, k.Agent, k.User = true, string(r.Method), string(r.Path), string(r.Agent), r.User
		k.Access = r.access()
	}
	k.Access.RequestID = x.requestID // A retry needs the ID even if there is no access log.
	k.Stream, ok = p.Save(x.t)
	return k, ok
}

// restoreExchange returns an exchange on t whose current request is restored from k.
func (w *Worker) restoreExchange(k *session.RequestSnapshot, t session.Transport, port *Port) *exchange {
	x := w.takeExchange()
	x.t, x.w, x.port, x.requestStart = t, w, port, time.Now().Add(-k.Took)
	x.requestID = k.Access.RequestID
	x.isTuned = true // The socket keeps the rate that the previous process may have set.
	if k.Recorded {
		x.beginRecord([]byte(k.Method), []byte(k.Path), []byte(k.Agent), []byte(k.Access.Host), []byte(k.Access.Referrer))
		x.record.User, x.record.Backend = k.User, k.Access.Backend
	}
	if len(k.Held) > 0 {
		x.in.set(k.Held)
	}
	return x
}

func restoreDelivery(k *session.RequestSnapshot, r *Route) delivery {
	return delivery{
		route: r, wrapping: resolve.Wrapping{Via: k.Via, Legacy: k.Legacy}, upgrade: k.Upgrade, close: k.Close, isHead: k.Head,
		carrier: k.Carrier, cors: FieldsOf(k.CORS), renewed: newRenewal(FieldsOf(k.Renewed)), cookieLogin: hasCookieLogin(r),
	}
}

// LinesOf encodes fields as header lines for a snapshot.
func LinesOf(fields []http1.Field) (lines []byte) {
	for _, f := range fields {
		lines = append(append(append(append(lines, f.Name...), ':'), f.Value...), '\n')
	}
	return lines
}

// FieldsOf decodes the result of [LinesOf].
func FieldsOf(lines []byte) (fields []http1.Field) {
	for line := range bytes.Lines(lines) {
		name, value, _ := bytes.Cut(bytes.TrimSuffix(line, []byte{'\n'}), []byte{':'})
		fields = append(fields, http1.Field{Name: name, Value: value})
	}
	return fields
}

// restoreStream restores a resumable HTTP response on route r after a binary upgrade, with its client's connection if
// it has one.
func (w *Worker) restoreStream(k *resume.StreamSnapshot, about *session.Snapshot, r *Route, p Passage) {
	s := w.resumable.RestoreStream(k, about, &r.Route, r.Handler, r.Resumption, p, func(link loophttp.RequestHandler) (restored resume.ClientRequest) {
		snapshot, ok := k.Visit.(*RequestContextSnapshot)
		if !ok {
			return nil
		}
		p.Continue(snapshot.Request.Stream, func(t session.Transport) session.Handler {
			rc := snapshot.restore(w, t, p.Port(snapshot.Request.Stream, t), r)
			rc.Entry, rc.user, rc.handler, restored = w.Unlisted(&r.Route), about.User, link, rc
			rc.restartHalfCloseTimer()
			rc.wakeIn(0)
			return rc.x
		})
		return restored
	})
	if _, ends := r.Service.(interface{ CloseCause() (wsproto.Code, string) }); ends {
		s.Close(wsproto.CodeServiceRestart, "")
	}
}
