package admin

import (
	"context"
	"encoding/json"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	gatherTime    = 200 * time.Millisecond // from an event until operators hear of it, with all that follows
	patience      = 500 * time.Millisecond // that a look at all members takes at most
	unwatchedTime = 30 * time.Second       // between two looks when nobody wants to see them
)

// Run keeps the history, raises alarms and feeds the streams until ctx ends.
func (s *Server) Run(ctx context.Context) {
	defer s.end()
	seconds := tasks.AfterAligned(time.Second)
	var self api.Member
	s.remember(time.Now(), &self)
	for {
		s.lookAround(ctx, time.Now(), &self)
		select {
		case <-ctx.Done():
			return
		case <-seconds:
			seconds = tasks.AfterAligned(time.Second)
			s.remember(time.Now(), &self)
		case <-s.happened:
			select {
			case <-ctx.Done():
				return
			case <-time.After(gatherTime):
			}
			s.safely("this member's figures", func() { self = s.o.Members.Self() })
		}
	}
}

// end closes the streams and ends the questions to other members.
func (s *Server) end() {
	s.news.Close()
	s.others.end()
}

// remember finds out how this member is, and adds the figures of this second to the history.
func (s *Server) remember(now time.Time, self *api.Member) {
	s.safely("this member's figures", func() {
		if *self = s.o.Members.Self(); self.Figures != nil {
			s.history.Add(now, self.Figures)
		}
	})
}

// lookAround finds out how all are, once a second and when something has happened.
func (s *Server) lookAround(ctx context.Context, now time.Time, self *api.Member) {
	watched := s.news.Readers() > 0
	if watched {
		s.refresh(ctx, patience)
	} else { // a few at a time: in a large cluster all at once would keep everybody busy
		s.askSome(1+len(s.o.Members.Others())/int(unwatchedTime/time.Second), unwatchedTime)
	}
	s.EndForbidden()
	s.audit.TellRest(now)
	s.safely("alarms", func() { s.alarms.Judge(now, s.overview(self).Members) })
	if watched {
		s.safely("news for operators", func() {
			overview, _ := json.Marshal(s.overview(self))
			s.news.Publish(overview)
		})
	}
}

// safely does something on the goroutine of [Server.Run], which goes on after a panic.
func (s *Server) safely(task string, fn func()) {
	_ = s.o.Panics.Run(task, func() error { fn(); return nil })
}
