package backends

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
)

// drainedOut returns an alarm if s has a drained backend, and no other backend accepts clients. The drain command
// checks for an alternative only once, and the alternative may later fail, or be removed from the configuration or the
// DNS.
func (s *Service) drainedOut(member string) (t api.Trouble, ok bool) {
	drained := s.drainedURIs()
	if len(drained) == 0 || slices.ContainsFunc(s.servers(), server.takesClients) {
		return t, false
	}
	t.Name, t.About, t.Lasts = "back_end_drained", s.Config.Name, report.MishapTime
	if !slices.ContainsFunc(s.List, func(b *BackEnd) bool { return !b.isLocal() }) {
		t.About += " of " + member
	}
	names := strings.Join(drained[:min(len(drained), maxNamedBackends)], ", ")
	if more := len(drained) - maxNamedBackends; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	var consequence string
	t.Severity, consequence = s.outageEffect()
	t.Text = fmt.Sprintf("%s has no working backend besides %s, which an operator has drained; %s", s.Config.Label(), names, consequence)
	t.Remedy = fmt.Sprintf("end the drain with 'kzfast undrain --backend %s', or start another backend", drained[0])
	return t, true
}

// drainedURIs lists the drained backends and addresses of s, in the form that 'kzfast undrain --backend' accepts.
func (s *Service) drainedURIs() (list []string) {
	for _, b := range s.List {
		if b.Drained() {
			list = append(list, b.ListedAs())
			continue
		}
		current, _ := b.Addresses()
		for _, e := range current {
			if e.Drained() {
				list = append(list, cmp.Or(b.AddressURI(e.Addr), b.ListedAs()))
			}
		}
	}
	return list
}

func (s *Service) allDrained() bool {
	return !slices.ContainsFunc(s.servers(), func(v server) bool { return !v.drained })
}
