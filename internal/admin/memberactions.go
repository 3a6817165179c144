package admin

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
)

func (s steering) drain(r *http.Request) (any, error) {
	var how struct {
		Deadline string `json:"deadline,omitempty"`
		Force    bool   `json:"force,omitempty"`
	}
	if err := api.ReadBody(r, &how); err != nil {
		return nil, err
	}
	deadline, err := duration("deadline", how.Deadline)
	if err != nil {
		return nil, err
	}
	return s.steer(r, how, s.drainAction(r, deadline, how.Force))
}

func (s steering) drainSelf(r *http.Request) (any, error) {
	deadline, err := duration("deadline", r.FormValue("deadline"))
	if err != nil {
		return nil, err
	}
	force, _ := strconv.ParseBool(r.FormValue("force"))
	return s.perform(r, s.drainAction(r, deadline, force))
}

func (s steering) undrain(r *http.Request) (any, error)     { return s.steer(r, nil, s.undrainAction()) }
func (s steering) undrainSelf(r *http.Request) (any, error) { return s.perform(r, s.undrainAction()) }

func (s steering) shutdown(r *http.Request) (any, error) {
	return s.steer(r, nil, s.shutdownAction(r, "shut down"))
}

func (s steering) quit(r *http.Request) (any, error) {
	return s.perform(r, s.shutdownAction(r, "quit"))
}

// steer changes the member that the path names.
func (s steering) steer(r *http.Request, body any, a action) (any, error) {
	self, others, err := s.find(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	return s.changeOn(r, self, others, body, a)
}

func (s steering) drainAction(r *http.Request, deadline time.Duration, force bool) action {
	name := "drain"
	if deadline > 0 {
		name = fmt.Sprintf("drain within %v", deadline)
	}
	return described(name, func() (api.Done, error) {
		plan, err := s.o.Steering.PlanDrain(deadline)
		done := s.describeDeparture(r, plan)
		done.Text = "the member gets no new clients; " + describeDrain(deadline, plan.Finishes)
		done.LetsCallsFinish, done.NeedsForce = plan.Finishes, plan.Objection != ""
		if plan.Finishes {
			done.LingerMs = plan.Linger.Milliseconds()
		}
		if deadline == 0 {
			done.Details = append(done.Details, "without a deadline, sessions that do not move stay until they end")
		}
		if plan.Linger > 0 {
			done.Details = append(done.Details, fmt.Sprintf("clients that still arrive are served for another %s, so that load balancers can notice the drain",
				plan.Linger.Round(time.Second/10)))
		}
		return done, err
	}, func() error { return s.o.Steering.Drain(deadline, force) })
}

// describeDrain says what becomes of the clients of a draining member.
func describeDrain(deadline time.Duration, letsFinish bool) string {
	switch {
	case deadline == 0 && letsFinish:
		return "its current clients move if they can, except resumable sessions"
	case deadline == 0:
		return "its current clients move if they can"
	case letsFinish:
		return "its clients move or finish, and the rest are closed shortly before the deadline of " + deadline.String()
	}
	return fmt.Sprintf("its sessions are closed after %s at the latest, starting now", deadline) // scripts match its beginning
}

// describeDeparture says how many clients this member has, and who can take them.
func (s steering) describeDeparture(r *http.Request, plan api.DrainPlan) (done api.Done) {
	done.Details = []string{"the member has " + count(s.o.Members.Self().Sessions)}
	if plan.Objection != "" {
		done.Warnings = []string{plan.Objection}
		return done
	}
	stranded, hasTakers, silent := s.strandedServices(r)
	switch ids := s.availablePeers(); {
	case len(ids) == 0:
	case len(stranded) == 0:
		done.Details = append(done.Details, "clients can go to "+s.nameMembers(ids))
	case hasTakers:
		done.Details = append(done.Details, "the clients of other services can go to "+s.nameMembers(ids))
	}
	for _, name := range stranded {
		if len(silent) > 0 {
			done.Warnings = append(done.Warnings, "no other available member is known to run service "+name+", as "+s.nameMembers(silent)+" did not list any services")
		} else {
			done.Warnings = append(done.Warnings, "no other available member runs service "+name+", so its clients have nowhere to go")
		}
	}
	done.Warnings = firstSentences(done.Warnings)
	return done
}

// strandedServices returns the services that are up on this member and on no other available one, and reports whether
// any other service is. A service that shares a balancer with another counts as the same. silent has the IDs of the
// members that did not list their services.
func (s steering) strandedServices(r *http.Request) (stranded []string, hasTakers bool, silent []string) {
	names, balancers := make(map[string]bool), make(map[string]bool)
	for _, a := range s.surveyServices(r, slices.DeleteFunc(s.o.Members.Others(), func(m api.Member) bool { return !isAvailable(m) })) {
		if a.err != nil {
			silent = append(silent, a.member)
		}
		for _, v := range a.value.Items {
			if v.State == "up" {
				names[v.Name] = true
				for _, uri := range v.Balances {
					balancers[uri] = true
				}
			}
		}
	}
	for _, v := range s.o.Services.Services() {
		switch {
		case v.State != "up" || v.IsPool() || v.Parent != "":
		case names[v.Name] || slices.ContainsFunc(v.Balances, func(uri string) bool { return balancers[uri] }):
			hasTakers = true
		default:
			stranded = append(stranded, v.Name)
		}
	}
	return stranded, hasTakers, silent
}

func isAvailable(m api.Member) bool { return m.State == api.Up && m.Linked }

// availablePeers returns the IDs of the other members that are up and linked and, if there are balancers, have an
// active target.
func (s steering) availablePeers() (ids []string) {
	balancers, hasTarget := s.o.Balancer.Balancers(), make(map[string]bool)
	for _, b := range balancers {
		for _, t := range b.Targets {
			hasTarget[t.Member] = hasTarget[t.Member] || t.State == "active"
		}
	}
	for _, m := range s.o.Members.Others() {
		if isAvailable(m) && (len(balancers) == 0 || hasTarget[m.ID]) {
			ids = append(ids, m.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

func (s steering) undrainAction() action {
	return described("undrain", func() (done api.Done, err error) {
		if self := s.o.Members.Self(); self.ShuttingDown {
			err = errors.New("the gateway is shutting down")
		} else if self.State != api.Draining {
			err = errors.New("the member is not draining")
		}
		return api.Done{Text: "the member gets new clients again"}, err
	}, s.o.Steering.Undrain)
}

func (s steering) shutdownAction(r *http.Request, name string) action {
	return described(name, func() (api.Done, error) {
		plan, _ := s.o.Steering.PlanDrain(0) // a member that is draining can be shut down
		done := s.describeDeparture(r, plan)
		done.Text = tense(r, "the member will drain and stop", "the member is draining and will stop")
		done.Details = append(done.Details,
			"its sessions are closed within the kz:drain.timeout of "+plan.Timeout.String(),
			"it can be started again only on its host, by hand or by a supervisor")
		if access.Operator(r.Context()).Via != api.ViaMember {
			done.Warnings = append(done.Warnings, "you are connected to this member, and lose that connection when it stops")
		}
		return done, nil
	}, func() error { s.o.Steering.Quit(); return nil })
}

// forget drops a failed member from every member's list.
func (s steering) forget(r *http.Request) (any, error) {
	_, others, err := s.scope(r, "all")
	if err != nil {
		return nil, err
	}
	id := ""
	for _, m := range append(s.o.Members.Others(), s.o.Members.Self()) {
		switch {
		case !isNamed(m, r.PathValue("id")):
		case m.Alive():
			return nil, &api.Problem{Status: http.StatusConflict, Title: "member " + m.Title() + " is running: only a member that has failed or left can be forgotten"}
		default:
			id = m.ID
		}
	}
	if id == "" {
		return nil, &api.Problem{Status: http.StatusNotFound, Title: "there is no member " + r.PathValue("id")}
	}
	r = r.Clone(r.Context()) // pass the whole ID on, which members of every release know
	base := tense(r, previewPath, "/api/v1/") + "members/"
	r.URL.Path, r.URL.RawPath = base+id+"/forget", base+url.PathEscape(id)+"/forget"
	skipped := slices.DeleteFunc(s.skipped(r, "all"), func(m api.Member) bool { return m.ID == id })
	result, err := s.changeOn(r, true, others, nil, described("forget member "+id, func() (api.Done, error) {
		return api.Done{
			Text:    "member " + id + tense(r, " will be", " is") + " forgotten",
			Details: []string{"it leaves the list of members together with its alarm, and reappears if it rejoins"},
		}, nil
	}, func() error { return s.o.Steering.Forget(id) }))
	return warnOfSkipped(result, skipped, "such a member may still list it when it is back"), err
}
