package admin

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// steering changes members, services and targets.
type steering struct{ *others }

func (s steering) startService(r *http.Request) (any, error) {
	return s.steerService(r, "start", "started", s.o.Steering.StartService)
}

func (s steering) stopService(r *http.Request) (any, error) {
	return s.steerService(r, "stop", "stopped", s.o.Steering.StopService)
}

func (s steering) restartService(r *http.Request) (any, error) {
	return s.steerService(r, "restart", "restarted", func(name string) error {
		_ = s.o.Steering.StopService(name) // it may be stopped already; another fault shows at the start
		return s.o.Steering.StartService(name)
	})
}

// steerService changes a service of this member, unless the parameter member names others.
func (s steering) steerService(r *http.Request, what, did string, do func(string) error) (any, error) {
	self, others, err := s.scope(r, "self")
	if err != nil {
		return nil, err
	}
	name := r.PathValue("name")
	var settled []string
	if what != "restart" && self && len(others) > 0 {
		self, others, settled = s.withoutSettled(r, others, name, what == "stop")
	}
	result, err := s.changeOn(r, self, others, nil, described(what+" service "+name, func() (api.Done, error) {
		done, err := s.describeServiceChange(what, name)
		done.Text = "service " + name + tense(r, " will be ", " is ") + did
		return done, err
	}, func() error { return do(name) }))
	if done, ok := result.(api.Done); ok && len(settled) > 0 {
		done.Details = append(done.Details, "it is already "+did+" on "+s.nameMembers(settled))
		result = done
	}
	return warnOfSkipped(result, s.skipped(r, "self"), api.RepeatLater), err
}

// withoutSettled narrows the start or stop of a service on all members to those on which it changes something, and
// returns the IDs of the rest. If it changes nothing anywhere, all members stay, so that they refuse it.
func (s steering) withoutSettled(r *http.Request, members []api.Member, name string, isStop bool) (self bool, rest []api.Member, settled []string) {
	isSettled := func(v api.Service) bool {
		return v.Name == name && v.State != "skipped" && (v.State == "stopped") == isStop
	}
	if self = !slices.ContainsFunc(s.o.Services.Services(), isSettled); !self {
		settled = append(settled, s.ownID())
	}
	for i, a := range s.surveyServices(r, members) {
		if slices.ContainsFunc(a.value.Items, isSettled) {
			settled = append(settled, a.member)
		} else {
			rest = append(rest, members[i])
		}
	}
	if !self && len(rest) == 0 {
		return true, members, nil
	}
	return self, rest, settled
}

// surveyTime limits a question that only prepares an action, which may itself have to end within answerTime.
const surveyTime = 700 * time.Millisecond

// surveyServices is askServices within surveyTime.
func (s steering) surveyServices(r *http.Request, members []api.Member) []reply[api.List[api.Service]] {
	ctx, cancel := context.WithTimeout(r.Context(), surveyTime)
	defer cancel()
	return s.askServices(r.WithContext(ctx), members)
}

// describeServiceChange says what it means for the clients of a service to "start", "stop" or "restart" it.
func (s steering) describeServiceChange(what, name string) (done api.Done, err error) {
	services := api.WithoutPools(slices.Clone(s.o.Services.Services()))
	i := slices.IndexFunc(services, func(v api.Service) bool { return v.Name == name && v.State != "skipped" && v.Type != "reverse" })
	if i < 0 {
		return done, fmt.Errorf("no service %q that can be stopped or started is running here", name)
	}
	service, self := services[i], s.o.Members.Self()
	switch isStopped := service.State == "stopped"; {
	case what == "stop" && isStopped:
		return done, fmt.Errorf("service %q is already stopped", name)
	case what == "start" && !isStopped:
		return done, fmt.Errorf("service %q is already started", name)
	case what == "start":
		return done, nil
	case isStopped:
		done.Warnings = []string{"an operator had stopped the service, and a restart starts it again"}
	}
	if n := int(service.Sessions.Total()); n > 0 {
		done.Details = append(done.Details, self.Title()+" closes "+count(n))
	}
	if what == "restart" {
		return done, nil
	}
	done.Details = append(done.Details, "the service takes no clients until it is started again")
	if len(service.Balances) > 0 {
		done.Details = append(done.Details, "balancers send its clients to the members that still run it, if there are any")
	}
	if service.ServesConsole {
		done.Warnings = []string{fmt.Sprintf("this service serves the Command Center, so operators who connect through it are locked out "+
			"until you run 'kzfast services start %s' on the member's host", name)}
	}
	return done, nil
}

func (s steering) enableTarget(r *http.Request) (any, error)  { return s.steerTarget(r, true) }
func (s steering) disableTarget(r *http.Request) (any, error) { return s.steerTarget(r, false) }

// steerTarget changes a target at the member that offers it.
func (s steering) steerTarget(r *http.Request, enabled bool) (any, error) {
	var which struct {
		Balancer string `json:"balancer"`
		Target   string `json:"target"`
	}
	if err := api.ReadBody(r, &which); err != nil {
		return nil, err
	}
	self, others, err := s.ownerOf(r, which.Balancer, which.Target)
	if err != nil {
		return nil, err
	}
	what, text := "disable", "gets no new clients from"
	if enabled {
		what, text = "enable", "gets clients from"
	}
	return s.changeOn(r, self, others, which, described(fmt.Sprintf("%s target %s of %s", what, which.Target, which.Balancer), func() (done api.Done, err error) {
		if !enabled {
			done, err = s.describeDisabling(which.Balancer, which.Target)
		}
		done.Text = fmt.Sprintf("%s %s %s", which.Target, text, which.Balancer)
		return done, err
	}, func() error { return s.o.Steering.Enable(which.Balancer, which.Target, enabled) }))
}

// describeDisabling says what is left to a balancer without one of its targets.
func (s steering) describeDisabling(balancer, target string) (done api.Done, err error) {
	var active, others []string
	for _, b := range s.o.Balancer.Balancers() {
		for _, t := range b.Targets {
			switch {
			case b.URI != balancer:
			case t.URI == target && t.State == "disabled":
				err = fmt.Errorf("target %s is already disabled", target)
			case t.URI == target:
			case t.State == "active":
				active = append(active, t.URI)
			default:
				others = append(others, t.URI+" ("+t.State+")")
			}
		}
	}
	done.Details = []string{"open sessions are not affected"}
	switch {
	case len(active) > 0:
		done.Details = append(done.Details, "new clients go to "+api.Enumerate(active))
	case len(others) > 0:
		done.Warnings = []string{"the balancer has no other active target, only " + api.Enumerate(others)}
	default:
		done.Warnings = []string{"the balancer has no other target, so its new clients are refused"}
	}
	return done, err
}

// ownerOf finds the member that offers a target.
func (s steering) ownerOf(r *http.Request, balancer, target string) (self bool, others []api.Member, err error) {
	for _, b := range s.o.Balancer.Balancers() {
		for _, t := range b.Targets {
			if b.URI == balancer && t.URI == target {
				return s.find(r, t.Member)
			}
		}
	}
	return false, nil, &api.Problem{
		Status: http.StatusNotFound, Title: fmt.Sprintf("balancer %q has no target %q; 'kzfast balancer' lists them", balancer, target),
	}
}
