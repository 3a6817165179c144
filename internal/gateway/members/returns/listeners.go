package returns

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

// A request that opens the GET stream of an MCP session does not say which member may hold an earlier stream, so all
// members are queried. Queries are sent in batches, which bounds the number of connections that clients can cause.
const (
	maxQueries   = 256 // the most queries that can wait for the next batch
	roundGap     = 50 * time.Millisecond
	roundTimeout = time.Second
)

// A query asks the other members to end the GET stream of an MCP session if the stream's client is disconnected.
type query struct {
	session resume.MCPSession
	done    func(hasEnded bool)
}

// DisplaceListener implements [front.SessionOwners].
func (o *Owners) DisplaceListener(s resume.MCPSession, done func(hasEnded bool)) bool {
	m := o.membership.Load()
	if m == nil || len(m.cluster.Members()) < 2 {
		return false
	}
	select {
	case m.queries <- query{s, done}:
		return true
	default:
		return false
	}
}

// Run sends the queries of [Owners.DisplaceListener] to the other members until ctx ends. Call Start first.
func (o *Owners) Run(ctx context.Context) {
	m := o.membership.Load()
	for {
		select {
		case <-ctx.Done():
			return
		case first := <-m.queries:
			round := []query{first}
			for range len(m.queries) {
				round = append(round, <-m.queries)
			}
			hasEnded := m.askAll(ctx, round)
			for _, q := range round {
				q.done(hasEnded)
			}
			time.Sleep(roundGap)
		}
	}
}

// askAll sends a batch of queries to all other members, and reports whether any of them ended a stream. A member that
// does not respond is assumed to have none.
func (m *membership) askAll(ctx context.Context, round []query) bool {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	var sessions []string
	for _, q := range round {
		sessions = append(sessions, strconv.FormatUint(uint64(q.session), 16))
	}
	var hasEnded atomic.Bool
	var requests sync.WaitGroup
	for _, member := range m.cluster.Members() {
		if member.Self {
			continue
		}
		requests.Go(func() {
			if status, err := m.ask(ctx, member, strings.Join(sessions, " ")); err == nil && status == http.StatusNoContent {
				hasEnded.Store(true)
			}
		})
	}
	requests.Wait()
	return hasEnded.Load()
}

// ask sends the list of sessions to a member's cluster port over a relay connection, and returns the response's status.
func (m *membership) ask(ctx context.Context, member cluster.Member, sessions string) (status int, err error) {
	conn, err := dialer.DialContext(ctx, m.loop, session.DialInfo{Addr: member.Addr, Path: m.pathTo(member), IsProbe: true})
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if _, err := fmt.Fprintf(conn, "DELETE / HTTP/1.1\r\nHost: member\r\n%s: %s\r\n\r\n", front.DisplaceHeader, sessions); err != nil {
		return 0, err
	}
	res, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return 0, err
	}
	return res.StatusCode, res.Body.Close()
}
