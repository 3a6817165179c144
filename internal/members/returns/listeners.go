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
	"github.com/kzfast/kzfast/internal/dialer"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
)

// A request that opens the GET stream of an MCP session does not say which member may hold an earlier one, so all are
// asked. The questions go out in rounds, which bounds the connections that clients can cause.
const (
	maxQuestions = 256 // that wait for the next round
	roundGap     = 50 * time.Millisecond
	roundTimeout = time.Second
)

// A question asks the other members to end the GET stream of a session if its client is absent.
type question struct {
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
	case m.questions <- question{s, done}:
		return true
	default:
		return false
	}
}

// Run asks the other members for [Owners.DisplaceListener] until ctx ends. It must follow Start.
func (o *Owners) Run(ctx context.Context) {
	m := o.membership.Load()
	for {
		select {
		case <-ctx.Done():
			return
		case first := <-m.questions:
			round := []question{first}
			for range len(m.questions) {
				round = append(round, <-m.questions)
			}
			hasEnded := m.askAll(ctx, round)
			for _, q := range round {
				q.done(hasEnded)
			}
			time.Sleep(roundGap)
		}
	}
}

// askAll reports whether any member has ended a stream. One that does not respond is taken to have none.
func (m *membership) askAll(ctx context.Context, round []question) bool {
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

// ask sends the list of sessions to the cluster port of a member, as a relay.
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
