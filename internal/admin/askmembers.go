package admin

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
)

// others are the other members of the cluster. Each is asked for its part of an answer when an operator
// wants to know, and how it is once a second while somebody looks on.
type others struct {
	o           *Options
	id          atomic.Pointer[string] // see ownID
	audit       *record.Audit
	news        *record.News
	hearLogouts func(*access.Logouts)
	transport   *http.Transport
	fresh       *http.Transport // for changes: they are not retried, and a member that reloads closes idle connections

	ended   context.Context // a question outlives the request that wanted to know
	endAsks func()
	asks    sync.WaitGroup

	mu         sync.Mutex // taken before those of the news and of the journal
	neighbours map[string]*neighbour
}

func newOthers(o *Options, audit *record.Audit, news *record.News) *others {
	s := &others{o: o, audit: audit, news: news, transport: newTransport(o.Members), fresh: newTransport(o.Members)}
	s.fresh.DisableKeepAlives = true
	s.ended, s.endAsks = context.WithCancel(context.Background())
	s.resume(o.Before.Neighbours)
	return s
}

// end ends the questions that are under way.
func (s *others) end() {
	s.mu.Lock()
	s.endAsks()
	s.mu.Unlock()
	s.asks.Wait()
	s.transport.CloseIdleConnections()
}

// answerTime is how long another member may take for an answer.
const answerTime = 2 * time.Second

// What is read of another member's answer. Few bytes can describe many empty values,
// and each of those takes memory here: so the values are bounded as well.
const (
	maxAnswerBytes  = 4 << 20
	maxAnswerValues = 200_000
)

// newTransport reaches other members by their id, which is the host name in hex. One
// connection to each is kept.
func newTransport(m Members) *http.Transport {
	return &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			host, _, _ := net.SplitHostPort(address)
			id, err := hex.DecodeString(host)
			if err != nil {
				return nil, err
			}
			ctx, cancel := context.WithTimeout(ctx, answerTime)
			defer cancel()
			return m.Dial(ctx, string(id))
		},
		DisableCompression: true, MaxIdleConnsPerHost: 1, IdleConnTimeout: time.Minute, MaxResponseHeaderBytes: 16 << 10,
		ResponseHeaderTimeout: answerTime,
	}
}

// A question goes to the same path of other members.
type question struct {
	method string
	path   string // escaped
	query  url.Values
	body   any
}

// asked is the question that a client's request puts to other members.
func asked(r *http.Request, body any) question {
	return question{r.Method, r.URL.EscapedPath(), r.URL.Query(), body}
}

// A reply is what one member said.
type reply[T any] struct {
	member string
	value  T
	err    error
}

// ask puts a question to members, all at once, and gives their replies in order.
func ask[T any](ctx context.Context, s *others, members []api.Member, q question) []reply[T] {
	replies := make([]reply[T], len(members))
	var all sync.WaitGroup
	for i, m := range members {
		all.Go(func() {
			replies[i].member = m.ID
			replies[i].err = s.askSafely(ctx, m.ID, q, &replies[i].value)
		})
	}
	all.Wait()
	return replies
}

// askSafely is askOne for a goroutine that nobody else looks after.
func (s *others) askSafely(ctx context.Context, member string, q question, answer any) error {
	return s.o.Panics.Run("question to "+member, func() error { return s.askOne(ctx, member, q, answer) })
}

func (s *others) askOne(ctx context.Context, member string, q question, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	body, err := json.Marshal(q.body)
	if err != nil {
		return err
	}
	u := "http://" + hex.EncodeToString([]byte(member)) + q.path + "?" + q.query.Encode()
	r, err := http.NewRequestWithContext(ctx, q.method, u, bytes.NewReader(body))
	if err != nil {
		return err
	}
	s.speaker(ctx).Introduce(r.Header)
	transport := s.transport
	if q.method != http.MethodGet {
		transport = s.fresh
	}
	resp, err := transport.RoundTrip(r)
	if err != nil {
		return silence(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswerBytes+1))
	switch {
	case err != nil:
		return silence(err)
	case len(text) > maxAnswerBytes || bytes.Count(text, []byte{','}) > maxAnswerValues:
		return errors.New("its response is too long")
	case resp.StatusCode >= 300:
		return problemIn(resp.StatusCode, text)
	}
	if err := json.Unmarshal(text, answer); err != nil {
		return fmt.Errorf("its response is invalid; does it run another version? %w", err)
	}
	return nil
}

// speaker is the operator that other members hear of: none in a cluster without a key, where
// they may be strangers who would like to know whose password to guess.
func (s *others) speaker(ctx context.Context) (o api.Operator) {
	if len(s.o.Keys) > 0 {
		o = access.Operator(ctx)
	}
	return o
}

// errOldRelease is the error of a member that does not know the path of a request.
var errOldRelease error = &api.Problem{Status: http.StatusBadGateway, Title: "its release cannot do this: upgrade it first"}

// problemIn is the error that another member answered with.
func problemIn(status int, text []byte) error {
	p := api.Problem{}
	if json.Unmarshal(text, &p) != nil || p.Title == "" || status < 400 || status > 599 {
		if status == http.StatusNotFound {
			return errOldRelease
		}
		return &api.Problem{Status: http.StatusBadGateway, Title: fmt.Sprintf("it responded with status %d", status)}
	}
	p.Status = status
	return &p
}

// silence says in an operator's words why there is no answer.
func silence(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("no response within %v", answerTime)
	}
	return err
}

// list makes an endpoint for the cluster of what one member answers about itself.
func list[T any](s *others, own func(*http.Request) ([]T, error)) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) { return gather(s, r, own) }
}

// gather joins this member's items and those of the others. A request that is wrong
// fails here, before others are asked.
func gather[T any](s *others, r *http.Request, own func(*http.Request) ([]T, error)) (l api.List[T], err error) {
	self, others, err := s.scope(r, "all")
	if err != nil {
		return l, err
	}
	l.Items, l.Missing = []T{}, s.absent(r)
	if self {
		items, err := own(r)
		if err != nil {
			return l, err
		}
		l.Items = append(l.Items, items...)
	}
	for _, a := range ask[api.List[T]](r.Context(), s, others, asked(r, nil)) {
		l.Items = append(l.Items, a.value.Items...)
		l.Missing = a.missing(l.Missing)
	}
	return l, nil
}

// missing adds the member to a list if it did not answer.
func (a reply[T]) missing(list []api.Missing) []api.Missing {
	if a.err == nil {
		return list
	}
	return append(list, api.Missing{Member: a.member, Reason: a.err.Error()})
}
