package wseclient

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A requester is an HTTP connection of an [Conn], which carries one request after the other.
type requester struct {
	e         *Conn
	t         session.Transport
	connected bool // what is written leaves
	asked     request
	held      []byte // the head of the answer until it is whole, then the content of that to a create
	begun     bool   // the head has come
	heard     bool   // and some content
	lasts     bool   // the connection can carry another request behind this one
	body      http1.Body
}

// A request is what a requester waits to be answered.
type request uint8

const (
	nothing  request = iota
	connects         // nothing yet: what we say waits for the connection
	creates          // the conversation
	sends            // what we say
	receives         // what the back end says
	ignores          // the same, when that has broken the protocol
)

// idleRequester is how long a connection waits for the next upstream request. That is less than
// HTTP servers wait, who could otherwise close it in the moment in which a request leaves.
const idleRequester = 2 * time.Second

// maxCreated bounds the content of the answer to a create.
const maxCreated = 8 << 10

// ask sends a request on the connection q, or on a new one if that is nil. How long a back end takes for what
// we say is its own affair.
func (e *Conn) ask(q *requester, what request, text []byte) *requester {
	if q != nil {
		q.t.SetTimeout(0)
	} else {
		q = &requester{e: e}
		e.Worker().Loop.Dial(e.to, func(t session.Transport) session.Handler {
			q.t = t
			t.SetLimit(3 * maxEmulated)
			t.SetTimeout(session.DialTimeout + e.Worker().ResponseTimeout)
			return q
		})
		e.to = e.to.WithoutPacing()
	}
	q.asked, q.begun, q.heard = what, false, false
	q.t.Write(text)
	return q
}

// Connected is called by the transport.
func (q *requester) Connected() {
	q.connected, q.e.reached = true, true
	if q.asked == connects {
		q.asked = nothing
		q.e.flush()
	}
}

// free gives q for the next request, or ends it and gives nil when it cannot carry one.
func (q *requester) free() *requester {
	if q.lasts && q.body.Done() {
		q.asked = nothing
		return q
	}
	q.leave(session.Transport.Close)
	return nil
}

// leave ends the connection, of which nobody wants to hear any more.
func (q *requester) leave(how func(session.Transport)) {
	q.asked = nothing
	q.t.SetHandler(session.Ignore{})
	how(q.t)
}

// Data implements [session.Handler].
func (q *requester) Data(p []byte) {
	if q.asked == nothing { // such as a 408, before the server closes
		q.unused()
		return
	}
	if err := q.answer(p); err != nil {
		q.e.fail(q, err)
	}
}

func (q *requester) answer(p []byte) error {
	if !q.begun && q.asked != ignores {
		q.held = append(q.held, p...)
		var r http1.Response
		n, err := r.ParseFinal(&q.held, http1.Limits{})
		if n == 0 || err != nil {
			return err
		}
		p = q.held[n:]
		if q.asked == creates && q.e.redirected(&r) {
			return nil
		}
		if err := q.head(&r); err != nil {
			return err
		}
		q.held = nil
	}
	return q.content(p)
}

// head judges the head of the answer.
func (q *requester) head(r *http1.Response) error {
	q.begun, q.body, q.lasts = true, r.Body(), r.Minor > 0 && !r.HasToken("Connection", "close")
	switch {
	case q.asked == creates:
		return wse.CheckCreated(r, q.e.protocol)
	case r.Status != 200:
		return fmt.Errorf("data request refused: %d %.64s", r.Status, r.Reason)
	case q.asked == receives && !wse.IsDownstream(r):
		return protocolError(errors.New("a downstream of another content type"))
	case q.asked == receives:
		q.e.promised(r)
	}
	return nil
}

// content handles what follows the head, which may be nothing.
func (q *requester) content(p []byte) error {
	for len(p) > 0 && !q.body.Done() {
		data, n, err := q.body.Next(p)
		if err != nil {
			return err
		}
		p = p[n:]
		switch q.asked {
		case creates:
			if q.held = append(q.held, data...); len(q.held) > maxCreated {
				return errors.New("the answer to a create does not end")
			}
		case receives:
			q.heard = true
			ended, err := q.e.receive(q, data)
			if ended {
				q.e.reconnect(q)
			}
			if ended || err != nil {
				return err
			}
		}
	}
	switch {
	case q.asked == sends:
		q.e.up = q.free()
		q.rest()
		q.e.taken()
	case q.asked == creates && (q.body.Done() || bytes.Count(q.held, []byte{'\n'}) > 1):
		content := q.held
		q.held = nil
		q.e.up = q.free()
		q.rest()
		return q.e.created(content)
	case q.asked == receives && q.body.Done():
		return io.ErrUnexpectedEOF
	}
	return nil
}

// rest keeps the connection for a while.
func (q *requester) rest() {
	if q.e.up != nil {
		q.t.SetTimeout(idleRequester)
	}
}

// unused ends a connection that carries no request.
func (q *requester) unused() {
	if q.e.up == q {
		q.e.up = nil
	}
	q.leave(session.Transport.Close)
}

// EOF implements [session.Handler].
func (q *requester) EOF() { q.Closed(nil) }

// Drained implements [session.Handler].
func (q *requester) Drained() {}

// Timeout implements [session.Handler].
func (q *requester) Timeout() {
	switch {
	case q.asked == nothing:
		q.unused()
	case q == q.e.down:
		q.e.quiet()
	default:
		q.e.lose(os.ErrDeadlineExceeded)
	}
}

// Closed implements [session.Handler].
func (q *requester) Closed(err error) {
	switch {
	case q.asked == nothing:
		q.unused()
	case q.asked == ignores:
		q.leave(session.Transport.Close)
		q.e.down = nil
		q.e.settle()
	case err == nil:
		q.e.lose(io.ErrUnexpectedEOF)
	default:
		q.e.lose(err)
	}
}
