package admin

import (
	"context"
	"errors"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/admin/record"
)

const (
	freshTime = 900 * time.Millisecond // an answer younger than this is not asked for again
	staleTime = 3 * time.Second        // an older one says nothing about the present
)

// A pulse is what a member tells another one that asks how it is.
type pulse struct {
	Member   api.Member    `json:"member"`
	Alarms   []api.Alarm   `json:"alarms,omitempty"`
	Events   []api.Event   `json:"events,omitempty"`
	Refusals []api.Refusal `json:"refusals,omitempty"`

	Logouts *access.Logouts `json:"logouts,omitempty"`
}

// pulse answers another member, which names the last event and refusal that it has.
func (s *Server) pulse(r *http.Request) (any, error) {
	p := pulse{Member: s.o.Members.Self()}
	if proven(r.Context()) {
		p.Alarms = s.alarms.Raised()
		p.Events = s.o.Journal.Events(number(r.FormValue("events")))
		p.Refusals = s.o.Journal.RefusedSince(number(r.FormValue("refusals")))
		p.Logouts = s.Control.Logouts()
	}
	return p, nil
}

func number(text string) uint64 {
	n, _ := strconv.ParseUint(text, 10, 64)
	return n
}

// A neighbour is another member.
type neighbour struct {
	told     pulse
	at       time.Time // of the last answer
	err      error     // instead of one
	asked    time.Time
	asking   chan struct{} // closed when the question is answered; nil: there is none
	events   uint64        // the last that it told of
	refusals uint64
}

// refresh asks the members whose last answer is not fresh, and waits for all answers,
// but not longer than patience.
func (s *others) refresh(ctx context.Context, patience time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for _, answered := range s.askSome(math.MaxInt, freshTime) {
		select {
		case <-answered:
		case <-ctx.Done():
			return
		}
	}
}

// askSome asks members whose last answer is older than age, so that up to most questions are
// under way: members that are slow to answer get fewer. It gives what is closed with each answer that is
// awaited.
func (s *others) askSome(most int, age time.Duration) (answers []chan struct{}) {
	others := s.o.Members.Others()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.neighbours {
		if n.asking != nil {
			most--
		}
	}
	slices.SortStableFunc(others, func(a, b api.Member) int { return s.askedAt(a.ID).Compare(s.askedAt(b.ID)) })
	present := make(map[string]bool)
	for _, m := range others {
		if !m.Alive() || s.ended.Err() != nil {
			continue
		}
		present[m.ID] = true
		n := s.neighbours[m.ID]
		if n == nil {
			n = &neighbour{}
			s.neighbours[m.ID] = n
		}
		if n.asking == nil && time.Since(n.asked) >= age && most > 0 {
			most--
			n.asking, n.asked = make(chan struct{}), time.Now()
			q := question{http.MethodGet, pathOf("pulse"), url.Values{
				"events": {strconv.FormatUint(n.events, 10)}, "refusals": {strconv.FormatUint(n.refusals, 10)},
			}, nil}
			s.asks.Go(func() { s.askPulse(m.ID, n, q) })
		}
		if n.asking != nil {
			answers = append(answers, n.asking)
		}
	}
	maps.DeleteFunc(s.neighbours, func(id string, n *neighbour) bool { return !present[id] && n.asking == nil })
	return answers
}

// askedAt is when a member was asked last. The caller holds mu.
func (s *others) askedAt(member string) (at time.Time) {
	if n := s.neighbours[member]; n != nil {
		at = n.asked
	}
	return at
}

func (s *others) askPulse(member string, n *neighbour, q question) {
	var told pulse
	err := s.askSafely(s.ended, member, q, &told)
	if len(s.o.Keys) == 0 { // anybody may be a member, and operators do what a remedy says
		told.Alarms, told.Events, told.Refusals, told.Logouts = nil, nil, nil, nil
	}
	if err == nil {
		s.hearLogouts(told.Logouts)
	}
	if err == nil && record.Long(told.Member) {
		err = errors.New("its status is too large")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	close(n.asking)
	n.asking = nil
	if n.err = err; err != nil {
		return
	}
	if n.told.Member.Instance != told.Member.Instance { // its numbers begin anew
		n.events, n.refusals = 0, 0
	}
	told.Events = slices.DeleteFunc(told.Events, func(e api.Event) bool { return e.Seq <= n.events })
	told.Refusals = slices.DeleteFunc(told.Refusals, func(r api.Refusal) bool { return r.Seq <= n.refusals })
	s.news.Hear(told.Events, told.Refusals)
	for _, e := range told.Events {
		n.events = max(n.events, e.Seq)
	}
	for _, r := range told.Refusals {
		n.refusals = max(n.refusals, r.Seq)
	}
	told.Events, told.Refusals, told.Logouts = nil, nil, nil
	n.told, n.at = told, time.Now()
}

// describe adds to m what the member told itself.
func (n *neighbour) describe(m *api.Member) {
	switch {
	case m.Silent != "":
	case n.err != nil:
		m.Silent = n.err.Error()
	case n.at.IsZero():
		m.Silent = "it has not responded yet"
	case time.Since(n.at) > staleTime && n.asking != nil:
		m.Silent = "no response for " + time.Since(n.at).Round(time.Second).String()
	default:
		m.Process, m.Figures = n.told.Member.Process, n.told.Member.Figures
		m.Sessions, m.MeetingPlaces = n.told.Member.Sessions, n.told.Member.MeetingPlaces
		m.ShuttingDown = n.told.Member.ShuttingDown && m.State == api.Draining
	}
}

// A KeptNeighbour is what another member has told of itself.
type KeptNeighbour struct {
	Member           api.Member
	Alarms           []api.Alarm
	At               time.Time
	Events, Refusals uint64 // the last that it told of
}

func (s *others) keep() (list []KeptNeighbour) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.neighbours {
		if !o.at.IsZero() {
			list = append(list, KeptNeighbour{o.told.Member, o.told.Alarms, o.at, o.events, o.refusals})
		}
	}
	return list
}

func (s *others) resume(list []KeptNeighbour) {
	s.neighbours = make(map[string]*neighbour)
	for _, o := range list {
		s.neighbours[o.Member.ID] = &neighbour{told: pulse{Member: o.Member, Alarms: o.Alarms}, at: o.At, events: o.Events, refusals: o.Refusals}
	}
}
