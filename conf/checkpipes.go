package conf

import (
	"slices"
	"strings"
)

// checkPipes finds connects that lead nowhere, or back to their own service. All accepts of a
// pipe are in this file.
func (l *loader) checkPipes() {
	behind := make(map[string]*Service) // pipe by name
	for s, a := range l.cfg.Accepts {
		if s.Tolerated == "" && a.Bind.Pipe != "" {
			behind[a.Bind.Pipe] = s
		}
	}
	for _, s := range l.cfg.Services {
		for _, pipe := range s.pipes() {
			if behind[pipe] == nil && !l.unsure {
				l.warnf(s.Pos, "KZ-22", "service %q connects to pipe://%s, which no service accepts: its clients will be rejected; add <accept>pipe://%s</accept> to the intended service", shown(s.Name), pipe, pipe)
			}
		}
		if way := s.wayBack(behind, s, nil); way != nil {
			l.errorf(s.Pos, "KZ-22", "service %q connects to itself through pipe://%s: clients would loop forever; connect to a backend", shown(s.Name), strings.Join(way, ", pipe://"))
		}
	}
}

// pipes are those that the service connects to.
func (s *Service) pipes() (names []string) {
	for _, u := range s.Connects {
		if c := s.Carrier(u); s.Tolerated == "" && c.URI.Scheme == "pipe" && !c.Reversed {
			names = append(names, c.URI.Host)
		}
	}
	return names
}

// wayBack lists pipes through which connections of s reach the service to, nil if none do.
func (s *Service) wayBack(behind map[string]*Service, to *Service, way []string) []string {
	for _, pipe := range s.pipes() {
		next := behind[pipe]
		if next == nil || slices.Contains(way, pipe) {
			continue
		}
		longer := append(slices.Clone(way), pipe)
		if next == to {
			return longer
		}
		if back := next.wayBack(behind, to, longer); back != nil {
			return back
		}
	}
	return nil
}
