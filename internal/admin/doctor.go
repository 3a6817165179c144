package admin

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/alarms"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// A Doctor looks for what is wrong with a set-up, and takes a second for it at most.
type Doctor interface {
	Examine(ctx context.Context) []api.Finding
	// ExplainRequest says what the member would do with a request, and changes nothing.
	ExplainRequest(q api.Inquiry) (*api.Explanation, error)
}

// doctor is the endpoint: what each member finds, with the alarms that are raised or are
// about to be.
func (s *Server) doctor(r *http.Request) (any, error) {
	l, err := gather(s.others, r, func(r *http.Request) ([]api.Finding, error) { return s.examine(r.Context()), nil })
	l.Items = withoutContradicted(l.Items)
	slices.SortStableFunc(l.Items, func(a, b api.Finding) int { return strings.Compare(a.Check, b.Check) })
	return l, err
}

// contradictions has, for a check, the beginnings of the names of the faults beside which it must not be shown as passed.
// Such checks skip what has an alarm already, or look at only a part of the subject.
var contradictions = map[string][]string{
	"back ends":    {"back end", "tunnel missing"},
	"certificates": {"certificate "},
	"open files":   {"files scarce"},
}

func withoutContradicted(list []api.Finding) []api.Finding {
	contradicted := make(map[string]bool)
	for _, f := range list {
		for check, faults := range contradictions {
			if f.Severity != "" && slices.ContainsFunc(faults, func(name string) bool { return strings.HasPrefix(f.Check, name) }) {
				contradicted[check] = true
			}
		}
	}
	return slices.DeleteFunc(list, func(f api.Finding) bool { return f.Severity == "" && contradicted[f.Check] })
}

func (s *Server) examine(ctx context.Context) []api.Finding {
	list := s.o.Doctor.Examine(ctx)
	for _, a := range s.alarms.Pending() {
		if a.Name == "member_address" && a.Severity == api.Critical { // the others are not to blame for being out of reach
			list = slices.DeleteFunc(list, func(f api.Finding) bool { return f.Check == "seeds" || f.Check == "multicast" })
		}
		if a.Name == api.MemberMissing { // the check of the seeds has the cause
			continue
		}
		if a.Name == alarms.ConfigurationsDiffer && !s.stillDiffer(ctx) {
			continue
		}
		list = append(list, api.Finding{Member: a.Member, Check: strings.ReplaceAll(a.Name, "_", " "), Severity: a.Severity, Text: a.Text, Remedy: a.Remedy})
	}
	return list
}

// stillDiffer asks the members anew whether they have different configurations: what they have told may
// be half a minute old, and a reload has gone round since.
func (s *Server) stillDiffer(ctx context.Context) bool {
	s.refresh(ctx, patience)
	self := s.o.Members.Self()
	return alarms.Differ(s.overview(&self).Members)
}

// alarmList is the endpoint: the alarms of all members, each once.
func (s *Server) alarmList(r *http.Request) (any, error) {
	l, err := gather(s.others, r, func(*http.Request) ([]api.Alarm, error) { return s.alarms.Raised(), nil })
	l.Items = api.Distinct(l.Items)
	return l, err
}
