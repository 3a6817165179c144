//go:build linux

package soak

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

const chaosFeedInterval = 40 * time.Millisecond

// serveChaosFeed sends the same numbered lines to all members, and returns its address. Unlike a [backend.Feed], it
// stops counting while the pacer holds it back.
func serveChaosFeed(t *testing.T, ip string, pacer *chaosPacer) (addr string) {
	var members sync.Map // of net.Conn
	s := harness.NewServer(t, ip, func(c net.Conn) {
		defer c.Close()
		members.Store(c, nil)
		defer members.Delete(c)
		_, _ = io.Copy(io.Discard, c)
	})
	var sender sync.WaitGroup
	t.Cleanup(sender.Wait)
	sender.Go(func() {
		ticks := time.Tick(chaosFeedInterval)
		for line := 1; t.Context().Err() == nil; line++ {
			<-ticks
			pacer.awaitTurn()
			for c := range members.Range {
				fmt.Fprintln(c.(net.Conn), line)
			}
		}
	})
	return s.Addr
}

// subscribe hears the feed for a while, from where the subscriber has left it at any member. A member may tell it of a
// gap before the first message, and at no other time.
func (f *chaosFlow) subscribe(s *backend.FeedClient) error {
	if s.Place == "" { // it has no position to resume from
		s.Latest.Store(0)
	}
	if err := s.Come(f.entry.Addr(), f.entry.Addr()); err != nil {
		return err
	}
	defer s.Leave()
	f.accepted, s.Tally = true, backend.FeedTally{}
	for end := time.Now().Add(time.Duration(500+f.random.IntN(2500)) * time.Millisecond); time.Now().Before(end); {
		before := s.Tally
		err := s.Hear()
		switch t := s.Tally; {
		case t.Lost+t.Doubled+t.Strange > 0, t.Gaps > before.Gaps && before.Heard > 0:
			return fmt.Errorf("%w: %v, %d strange", endCorrupted, t, t.Strange)
		case s.Events && errors.Is(err, io.EOF) && t.Heard == 0: // as a 503 would stop an EventSource for good
			return endRefused
		case s.Events && errors.Is(err, io.EOF):
			return endTruncated
		case err != nil:
			return err
		}
	}
	return nil
}
