package proxy

import (
	"bytes"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// A question is what the back end is asked for a client, until it has agreed.
type question struct {
	*clientRequest                       // nil if the handshake has nothing of the client's
	protocols      []string              // offered to the back end; nil once the client has been told one
	client         netip.AddrPort        // who waits for the answer
	then           func(*session.Answer) // waits for the answer; nil when the client has one already
	since          time.Duration         // by clock, when that wait began
	answer         *session.Answer       // that has come
	backend        session.BackendUse    // for the access log

	rewrite func(*upstream.Lease, *http1.Response) []http1.Field // see Site.ResponseRewriter; nil without

	forwards bool // the client's request, and the answer is the client's
}

var _ session.Asker = (*Service)(nil)
var _ session.Hearer = (*pair)(nil)

// CanAsk reports whether every backend has a WebSocket handshake, whose response [Service.Ask] can wait for.
func (s *Service) CanAsk() bool {
	return !slices.ContainsFunc(s.o.Targets, func(t Target) bool { return t.WebSocket == nil || t.WebSocket.Emulated })
}

// Ask implements [session.Asker]: each back end is tried until one answers. Where the request is not
// forwarded, that is only asked for the subprotocol. A refusal is then none for the client, who is
// let in and told by a close code, as all others are.
func (s *Service) Ask(w *session.Worker, r *session.Request, then func(*session.Answer)) (leave func()) {
	q := &question{clientRequest: s.clientRequestOf(r.Client.RemoteAddr(), r), protocols: r.Protocols, client: r.Client.RemoteAddr(), then: then, forwards: s.o.Forwarding.Client}
	if q.since = clock(); !r.Asked.IsZero() {
		q.since -= max(time.Since(r.Asked), 0)
	}
	if s.followsSite() {
		q.rewrite = s.o.Site.ResponseRewriter(w, r)
	}
	p := &pair{s: s, w: w, deflate: r.Deflate, question: q}
	if !q.forwards {
		w.Loop.After(choiceTime, p.letIn)
	}
	p.init(q.client, r)
	if s.o.Head == nil {
		p.dial()
		return p.leave
	}
	if head := s.o.Head(q.client, r); head != nil {
		p.head = &head
		p.dial()
	} else {
		p.answerLater(&session.Answer{Status: http.StatusForbidden})
	}
	return p.leave
}

// choiceTime is how long a client waits for a subprotocol where the back end decides on nothing else.
const choiceTime = time.Second

// letIn lets a client in that waits for a subprotocol alone, with the first that it offers.
func (p *pair) letIn() {
	if !p.asks() {
		return
	}
	request := p.question.clientRequest
	p.question.answer = &session.Answer{Status: http.StatusSwitchingProtocols, Protocol: p.question.protocols[0], Begun: p}
	if p.answered() && request != nil {
		p.question = &question{clientRequest: request} // another back end may have to be asked
	}
}

// leave is for a client that does not get its conversation after all.
func (p *pair) leave() {
	p.question = nil
	switch {
	case p.near != nil:
	case p.far != nil:
		p.far.Abort()
	default:
		p.release()
	}
}

// asks reports whether a client waits for the back end's answer.
func (p *pair) asks() bool { return p.question != nil && p.question.then != nil }

// Agreed implements [session.Hearer].
func (p *pair) Agreed(r *http1.Response, protocol string) {
	if p.failover != nil {
		p.failover.onAccepted(r)
	}
	if !p.asks() {
		if protocol != "" && protocol != p.protocol {
			p.state = stateRedialing
		}
		return
	}
	a := &session.Answer{Status: http.StatusSwitchingProtocols, Protocol: protocol, Begun: p}
	if p.question.forwards {
		a.Fields = p.forClient(r)
	} else if protocol == "" {
		a.Protocol = p.question.protocols[0] // browsers leave when they are told of none
	}
	p.question.answer = a
}

// maxRefusal bounds the content of a refusal that reaches the client, in bytes.
const maxRefusal = 64 << 10

// Refused implements [session.Hearer].
func (p *pair) Refused(r *http1.Response, content []byte, ended bool) (waits bool) {
	if p.failover != nil {
		p.failover.onRejected(r)
	}
	if !p.asks() || !p.question.forwards || p.failover != nil && isShutdownStatus(r.Status) {
		return false
	}
	body, whole := contentOf(r, content)
	if !whole && !ended && len(body) <= maxRefusal {
		return true
	}
	a := &session.Answer{Status: r.Status, Reason: string(r.Reason), Fields: p.forClient(r)}
	if len(body) <= maxRefusal {
		a.Body = body
	}
	p.question.answer = a
	return false
}

// contentOf decodes the content of r as far as it is there.
func contentOf(r *http1.Response, p []byte) (content []byte, whole bool) {
	body := r.Body()
	for len(p) > 0 && !body.Done() {
		data, n, err := body.Next(p)
		if err != nil {
			return content, true
		}
		content, p = append(content, data...), p[n:]
	}
	return content, body.Done()
}

// forClient copies those header lines of an answer that are for the client. Date and Server are ours.
func (p *pair) forClient(r *http1.Response) (fields []http1.Field) {
	listed := http1.ConnectionOptions(r.Headers())
	received, sticky := r.Headers(), p.s.o.Upstream.Sticky
	if rewrite := p.question.rewrite; rewrite != nil {
		received, sticky = rewrite(&p.lease, r), upstream.Sticky{} // the site has pinned the session
	}
	for _, f := range received {
		switch {
		case http1.HasPrefix(f.Name, "Sec-WebSocket-") && !http1.EqualFold(f.Name, "Sec-WebSocket-Version"), http1.EqualFold(f.Name, resumeHeader):
		case headers.HandshakeResponseHop.Ends(f.Name, listed), http1.IsOneOf(f.Name, "Date", "Server"):
		default:
			value := sticky.ForClient(f, p.lease.Endpoint().Addr)
			fields = append(fields, http1.Field{Name: bytes.Clone(f.Name), Value: bytes.Clone(value)})
		}
	}
	return fields
}

// answered gives the client the back end's answer. It reports whether the conversation begins.
func (p *pair) answered() (begins bool) {
	then := p.question.then
	p.question.then = nil
	p.question.answer.Backend = p.question.backend
	then(p.question.answer)
	begins = p.question == nil
	p.question = nil
	return begins
}

// answerLater gives an answer of ours, once Ask has returned.
func (p *pair) answerLater(a *session.Answer) {
	p.question.answer = a
	p.w.Loop.Post(func() {
		if p.asks() {
			p.answered()
		}
	})
}

// refused notes an answer that begins no conversation. The back end works.
func (p *pair) refused() {
	p.state = stateIdle
	p.logAttempt(nil)
	p.lease.Connected(clock() - p.began)
	p.lease.Release()
	p.answered()
}

// unreached answers for back ends of which none could be asked.
func (p *pair) unreached(err error) {
	if !p.question.forwards {
		p.w.Loop.Post(p.letIn)
		return
	}
	p.countUnserved(err)
	p.logBackend(upstream.Unserved(err))
	a := &session.Answer{Status: outage.Status(err)}
	if a.Status == http.StatusServiceUnavailable {
		a.Fields = []http1.Field{{Name: []byte("Retry-After"), Value: []byte("1")}}
	}
	p.answerLater(a)
}

// begin gives p its client, whose back end has agreed, has yet to answer, or is gone.
func (p *pair) begin(ch session.Channel, o *session.Request) {
	if p.question != nil {
		p.w.LogBackend(ch, p.question.backend)
	}
	p.near, p.vendor, p.protocol, p.question = ch, o.Vendor, o.Protocol, nil
	ch.SetHighWater(p.s.o.MaxPending)
	switch {
	case p.state == stateQueued: // it goes on to wait
	case p.far == nil:
		p.lost(p.lease.Err(), p.isConnected())
	case p.isConnected():
		session.Serves(p.far, ch)
		session.PassDeflated(ch, p.far)
	}
}
