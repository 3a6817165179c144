package cli

import (
	"fmt"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// printBackends prints a row for each backend of the named services. A backend with a host name is followed by an
// indented row for each of its addresses.
func (t *talk) printBackends(l api.List[api.Service], names []string) error {
	out := &table{titles: []string{"SERVICE", "BACKEND", "STATE", ">CONNECTIONS", ">SERVED", ">LATENCY", ">ERRORS", "MEMBER", "REASON"}}
	services := slices.DeleteFunc(l.Items, func(s api.Service) bool { return !chosen(s.Name, names) })
	for _, s := range services {
		for _, b := range s.BackEnds {
			indent := ""
			for _, a := range b.Rows() {
				latency := "-"
				if a.LastMinute.Served > 0 || a.LastMinute.Latency > 0 {
					latency = fmt.Sprintf("%.1fms", a.LastMinute.Latency*1000)
				}
				out.add(s.Name, indent+a.URI, a.State, fmt.Sprint(a.Sessions), size(a.LastMinute.Served), latency, size(a.LastMinute.Errors), t.called(s.Member), a.Reason)
				indent = "  "
			}
		}
	}
	t.print(out)
	t.missing(l.Missing)
	if len(names) > 0 && len(services) == 0 {
		return fail(No, "no service has this name")
	}
	return nil
}

// printDrained prints a line for each drained backend or address of s.
func (t *talk) printDrained(s *api.Service) {
	for _, b := range s.BackEnds {
		for i, a := range b.Rows() {
			if a.State == "drained" && (i == 0 || b.State != "drained") {
				t.println(clean(fmt.Sprintf("%s on %s: backend %s is drained, %s", s.Name, t.called(s.Member), a.URI, remaining(a.Sessions, a.Pinned))))
			}
		}
	}
}

// remaining describes what still uses a drained backend.
func remaining(connections int, pinned *api.PinnedSessions) string {
	text := count(connections, "connection") + " left"
	if pinned == nil {
		return text
	}
	text += "; its sticky sessions"
	if pinned.Users > 0 {
		text += " (about " + count(pinned.Users, "user") + ")"
	}
	if pinned.Until.IsZero() {
		return text + " go on"
	}
	return text + " go on until " + pinned.Until.Local().Format(time.TimeOnly)
}
