package api

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// A Severity says how soon somebody should look.
type Severity string

// The severities.
const (
	Info     Severity = "info"
	Warning  Severity = "warning"
	Critical Severity = "critical"
)

// An Alarm is raised as long as its cause is there.
type Alarm struct {
	Name     string    `json:"name"` // member_failed, certificate_expires, ...
	Severity Severity  `json:"severity"`
	Member   string    `json:"member"`
	About    string    `json:"about,omitempty"` // the balancer URI, certificate or member concerned
	Text     string    `json:"text"`
	Remedy   string    `json:"remedy"`
	Since    time.Time `json:"since"`
}

// MemberMissing is the name of the alarm for a configured member that has never joined.
const MemberMissing = "member_missing"

// ownAlarms are about the member that raises them. Any other is about the cluster, and
// the same whoever raises it.
var ownAlarms = map[string]bool{
	"certificate_expires": true, "certificate_refused": true, "files_scarce": true, "memory_scarce": true, "handshakes_fail": true, "gossip_slow": true,
	"member_left_out": true, "ports_scarce": true, "tls_overloaded": true, "reload_failed": true, "back_end_relayed": true, "certificate_missing": true,
	"clients_relayed": true, "back_end_overloaded": true, "resource_missing": true, "member_not_admitted": true,
}

// An Identity tells alarms apart. What several members see is one alarm: then the member
// that raised it is not part of it.
type Identity struct{ name, about, member string }

// Identity is the same for all that members tell of one alarm.
func (a *Alarm) Identity() Identity {
	if ownAlarms[a.Name] {
		return Identity{a.Name, a.About, a.Member}
	}
	return Identity{a.Name, a.About, ""}
}

// Distinct has each alarm once, as the member tells it for which it is gravest, or that saw it first. The
// gravest come first.
func Distinct(list []Alarm) []Alarm {
	rank := map[Severity]int{Critical: 0, Warning: 1, Info: 2}
	slices.SortFunc(list, func(a, b Alarm) int {
		return cmp.Or(rank[a.Severity]-rank[b.Severity], a.Since.Compare(b.Since), strings.Compare(a.Member, b.Member))
	})
	seen := make(map[Identity]bool)
	out := []Alarm{}
	for _, a := range list {
		if id := a.Identity(); !seen[id] {
			seen[id] = true
			out = append(out, a)
		}
	}
	slices.SortStableFunc(out, func(a, b Alarm) int {
		return cmp.Or(rank[a.Severity]-rank[b.Severity], strings.Compare(a.Name, b.Name), strings.Compare(a.About, b.About))
	})
	return out
}

// A Finding is what one check of one member has found.
type Finding struct {
	Member   string   `json:"member"`
	Check    string   `json:"check"`              // clock, udp, ports, names, ...
	Severity Severity `json:"severity,omitempty"` // none: all is well
	Text     string   `json:"text"`
	Remedy   string   `json:"remedy,omitempty"`
}

// A Trouble is something that a gateway finds wrong: with its back ends, with the way that clients come,
// or whatever else it alone can see. It becomes an alarm, and a finding of the doctor at once.
type Trouble struct {
	Alarm               // without Member; Since is when it began, as far as that is known
	Lasts time.Duration // for which it has to be there until the alarm is raised, so that a mishap is none
}
