package nethttp

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// Requests are those that net/http serves. The lock is a leaf, held to count one request
// or to look through those under way.
type Requests struct {
	Mu     sync.Mutex
	open   map[*Request]struct{}           // that count as sessions
	Counts map[*front.Route]*session.Tally // of all; nil for none found
}

// A Request writes the answer to one, and counts both.
type Request struct {
	http.ResponseWriter
	pages  *Pages
	r      *http.Request
	route  *front.Route
	cancel context.CancelFunc
	began  time.Time

	ID      uint32
	user    string
	status  int
	in, out atomic.Uint64 // bytes of content

	Killed  bool // guarded by requests.mu
	relayed bool // by another member, which answers the client
	over    bool // the client has its answer, whatever the service still says

	downloading bool                  // see IsDownload; guarded by Requests.Mu, as is the next
	recall      func(*front.Download) // see Recall
	recalled    bool                  // a loop completes the response, counts its end and logs it
}

type requestKey struct{}

// follow serves r, a request for route, with next, and counts it.
func (p *Pages) follow(rw http.ResponseWriter, r *http.Request, route *front.Route, next func(http.ResponseWriter, *http.Request)) {
	q := &Request{ResponseWriter: rw, pages: p, route: route, began: time.Now()}
	q.relayed = r.Header.Get(front.RelayedClient) != ""
	r.Header.Del(front.RelayedClient) // no back end may speak for our clients
	ctx, cancel := context.WithCancel(context.WithValue(r.Context(), requestKey{}, q))
	defer cancel()
	q.cancel, q.r = cancel, r
	r = r.WithContext(ctx)
	if r.Body != nil && r.Body != http.NoBody {
		r.Body = &countedBody{r.Body, &q.in}
	}
	defer q.done()
	next(q, r)
}

// ClientOf is a [dial.clientOfRequest].
func ClientOf(ctx context.Context) (client, local netip.AddrPort, user string, ok bool) {
	q, ok := ctx.Value(requestKey{}).(*Request)
	if !ok {
		return client, local, "", false
	}
	if a, ok := q.r.Context().Value(http.LocalAddrContextKey).(net.Addr); ok {
		local, _ = netip.ParseAddrPort(a.String())
	}
	return webClient{q.r}.RemoteAddr(), local, q.user, true
}

// tally is where requests for a route are counted. requests.mu is held.
func (l *Requests) tally(route *front.Route) *session.Tally {
	t := l.Counts[route]
	if t == nil {
		if l.Counts == nil {
			l.Counts, l.open = make(map[*front.Route]*session.Tally), make(map[*Request]struct{})
		}
		t = &session.Tally{Route: &route.Route, Carrier: session.Requests}
		l.Counts[route] = t
	}
	return t
}

// begin makes the request of r a session of that user, until it is answered.
func (l *Requests) begin(r *http.Request, user string) {
	q, ok := r.Context().Value(requestKey{}).(*Request)
	if !ok {
		return
	}
	q.ID, q.user = session.NewID(), user
	l.Mu.Lock()
	defer l.Mu.Unlock()
	q.route.Latest().Sessions.Add(1)
	l.tally(q.route).Opened++
	l.open[q] = struct{}{}
}

// done counts a request that has been answered.
func (q *Request) done() {
	q.answers(http.StatusOK)
	lasted := time.Since(q.began)
	q.pages.Requests.end(q, lasted)
	if q.pages.Access.Logger != nil && !q.recalled {
		s := q.served(lasted)
		q.pages.Access.Request(&s)
	}
}

// served describes the request for the access log.
func (q *Request) served(lasted time.Duration) front.Served {
	return front.Served{
		Method: q.r.Method, Path: q.r.URL.Path, Agent: q.r.UserAgent(), User: q.user, Client: webClient{q.r},
		Route: q.route, Status: q.status, Bytes: int(q.out.Load()), Duration: lasted,
	}
}

func (l *Requests) end(q *Request, lasted time.Duration) {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	t := l.tally(q.route)
	t.In.Bytes += q.in.Load()
	t.Out.Bytes += q.out.Load()
	if _, counts := l.open[q]; !counts {
		return
	}
	delete(l.open, q)
	q.route.Latest().Sessions.Add(-1)
	if q.recalled {
		t.Opened--
		return
	}
	why := session.ByServer
	if q.Killed {
		why = session.ByOperator
	}
	t.End(why, lasted)
}

// answers notes the status of the answer, whose head leaves now.
func (q *Request) answers(status int) {
	if q.status != 0 {
		return
	}
	http1.Spell(q.ResponseWriter.Header())
	if status < 200 && status != http.StatusSwitchingProtocols {
		return
	}
	q.status = status
	q.setPhrase(status)
	l := q.pages.Requests
	l.Mu.Lock()
	defer l.Mu.Unlock()
	t := l.tally(q.route)
	t.Statuses.Count(status, 1)
	t.Answers.Observe(time.Since(q.began))
}

// setPhrase has the status line say what the back end said, or what our other answers say.
func (q *Request) setPhrase(status int) {
	lent := lentOf(q.r)
	if lent == nil || status == http.StatusSwitchingProtocols { // written by whoever has the connection
		return
	}
	if reason := cmp.Or(http1.ReasonPhrase(status), http.StatusText(status)); reason != http.StatusText(status) {
		lent.SetStatus(q.r.ProtoMinor, status, reason)
	}
}

// Header implements [http.ResponseWriter]. Behind Hijack whoever has the connection writes the
// head, with the names that he finds here.
func (q *Request) Header() http.Header {
	head := q.ResponseWriter.Header()
	if q.status != 0 {
		http1.Spell(head)
	}
	return head
}

// WriteHeader implements [http.ResponseWriter].
func (q *Request) WriteHeader(status int) {
	if q.over || q.comesBack(status) {
		return
	}
	q.answers(status)
	q.ResponseWriter.WriteHeader(status)
}

// Write implements [http.ResponseWriter].
func (q *Request) Write(p []byte) (int, error) {
	if q.over {
		return len(p), nil
	}
	q.answers(http.StatusOK)
	n, err := q.ResponseWriter.Write(p)
	q.out.Add(uint64(n))
	return n, err
}

// ReadFrom keeps sendfile for directories.
func (q *Request) ReadFrom(r io.Reader) (int64, error) {
	if q.over {
		return io.Copy(io.Discard, r)
	}
	if f, part := fileOf(r); f != nil {
		return q.sendFile(f, part.N, nil)
	}
	q.answers(http.StatusOK)
	n, err := io.Copy(q.ResponseWriter, r)
	q.out.Add(uint64(n))
	return n, err
}

// Unwrap is for [http.ResponseController].
func (q *Request) Unwrap() http.ResponseWriter { return q.ResponseWriter }

// Hijack implements [http.Hijacker]: what goes through a tunnel is counted too.
func (q *Request) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c, b, err := http.NewResponseController(q.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	q.answers(http.StatusSwitchingProtocols)
	return &countedConn{c, q}, b, nil
}

// Kill ends the request. requests.mu is held, so that it is still under way.
func (q *Request) Kill() {
	q.Killed = true
	q.cancel()
	_ = http.NewResponseController(q.ResponseWriter).SetWriteDeadline(time.Now())
}

// About describes the session that the request is.
func (q *Request) About() session.About {
	return session.About{
		ID: q.ID, Route: &q.route.Route, Carrier: session.Requests, Client: webClient{q.r}.RemoteAddr(), User: q.user, Opened: q.began,
		In: session.Volume{Bytes: q.in.Load()}, Out: session.Volume{Bytes: q.out.Load()}, Closing: q.Killed,
	}
}

// Each lists the sessions among the requests.
func (l *Requests) Each(fn func(q *Request)) {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	for q := range l.open {
		fn(q)
	}
}

// Tallies appends copies of the counts to list, with what those under way have carried.
func (l *Requests) Tallies(list []session.Tally) []session.Tally {
	l.Mu.Lock()
	defer l.Mu.Unlock()
	for route, t := range l.Counts {
		c := *t
		for q := range l.open {
			if q.route == route {
				c.In.Bytes += q.in.Load()
				c.Out.Bytes += q.out.Load()
			}
		}
		list = append(list, c)
	}
	return list
}

type countedBody struct {
	io.ReadCloser
	n *atomic.Uint64
}

func (b *countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.n.Add(uint64(n))
	return n, err
}

// A countedConn is the client's end of a tunnel.
type countedConn struct {
	net.Conn
	q *Request
}

func (c *countedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.q.in.Add(uint64(n))
	return n, err
}

func (c *countedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.q.out.Add(uint64(n))
	return n, err
}
