package front

import (
	"net/http"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// A waitProbe is a response that streams a sign of life each second while this member holds the handshake with its token.
// It belongs to no service and passes no admission: it reveals nothing to a client without the token, and each handshake,
// which does pass admission, keeps only one probe open. A binary upgrade closes it, and the client sends another.
type waitProbe struct {
	t     session.Transport
	index *PendingHandshakes
	token string
}

var (
	waitProbeFields = fieldsOf([]byte("Cache-Control:no-store\nAccess-Control-Allow-Origin:*\nAccess-Control-Expose-Headers:" + waitHeader + "\n"))
	// waitComment is an empty comment of an event stream, the type that proxies are least likely to buffer.
	waitComment = []byte(":\n\n")
)

const waitStreamHead = "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nX-Accel-Buffering: no\r\nConnection: close\r\n"

// serveWaitProbe responds 204 if the handshake is not here: it may be under way, or at another member behind the same load balancer.
func (x *exchange) serveWaitProbe(req *request) outcome {
	w, token := x.w, req.target.WaitToken()
	r := &w.res
	r.Fields = append(r.Fields, waitProbeFields...)
	r.Add([]byte(waitHeader), token)
	p := &waitProbe{t: x.t, index: w.options.Pending, token: string(token)}
	if !p.index.attach(p) {
		r.Status, r.by = http.StatusNoContent, byNobody
		return answered
	}
	w.Out = append(w.Out[:0], waitStreamHead...)
	for _, f := range r.Fields {
		w.Out = http1.AppendField(w.Out, string(f.Name), f.Value)
	}
	x.t.Write(append(w.Out, "\r\n"...))
	x.served(req.delivery, http.StatusOK, 0, false)
	x.t.SetHandler(p)
	x.recycle()
	p.Timeout()
	return ended
}

// Timeout implements [session.Handler], as the following methods do.
func (p *waitProbe) Timeout() {
	if !p.index.isAttached(p) {
		p.t.Close()
		return
	}
	p.t.Write(waitComment)
	p.t.SetTimeout(waitInterval)
}

func (p *waitProbe) Data([]byte)  { p.t.Abort() }
func (p *waitProbe) EOF()         { p.t.Close() }
func (p *waitProbe) Drained()     {}
func (p *waitProbe) Closed(error) {}
