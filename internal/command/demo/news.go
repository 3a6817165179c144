package demo

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
)

// lostFile is a file beside the page: the names of the members that do not answer, and back-end when there is none.
const lostFile = "lost.json"

// followLost tells the page when that has changed. A member that was started again answers as soon
// as the cluster has formed.
func (s *show) followLost() {
	lost := []string{}
	for _, m := range s.members {
		missed := slices.Contains(s.lost, m.Name)
		if s.formed.IsZero() {
			missed = slices.ContainsFunc(s.members, func(o *member) bool { return o.alive() && !slices.Contains(o.view.targets, m.URI()) })
		}
		if missed || !m.alive() {
			lost = append(lost, m.Name)
		}
	}
	if !s.backEnd.alive() {
		lost = append(lost, "back-end")
	}
	if !slices.Equal(lost, s.lost) {
		s.lost = lost
		s.tellPage(lostFile, lost)
	}
}

func (s *show) tellPage(name string, news any) {
	if err := s.room.write(name, news); err != nil {
		s.screen.say("could not notify the page: %v", err)
	}
}

// write puts news beside the page, as a whole.
func (r *room) write(name string, news any) error {
	b, err := json.Marshal(news)
	name = r.page(name)
	return errors.Join(err, os.WriteFile(name+".new", b, 0o644), os.Rename(name+".new", name))
}
