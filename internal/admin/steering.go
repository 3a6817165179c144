package admin

import (
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// steering changes members, services and targets.
type steering struct{ *others }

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
	what := "drain"
	if deadline > 0 {
		what = fmt.Sprintf("drain within %v", deadline)
	}
	letsFinish := s.o.Steering.LetsCallsFinish()
	done := api.Done{Text: "the member gets no new clients; " + describeDrain(deadline, letsFinish), LetsCallsFinish: letsFinish}
	if letsFinish {
		done.LingerMs = s.o.Steering.Linger(deadline).Milliseconds()
	}
	return s.steer(r, how, what, done, func() error { return s.o.Steering.Drain(deadline, how.Force) })
}

// describeDrain says what becomes of the clients of a draining member.
func describeDrain(deadline time.Duration, letsFinish bool) string {
	switch {
	case deadline == 0 && letsFinish:
		return "its current clients move if they can, except resumable sessions"
	case deadline == 0:
		return "its current clients move if they can"
	case letsFinish:
		return fmt.Sprintf("its clients move or finish, and the rest are closed shortly before the deadline of %v", deadline)
	}
	return fmt.Sprintf("its sessions are closed after %v at the latest, starting now", deadline) // scripts match its beginning
}

func (s steering) undrain(r *http.Request) (any, error) {
	return s.steer(r, nil, "undrain", api.Done{Text: "the member gets new clients again"}, s.o.Steering.Undrain)
}

func (s steering) shutdown(r *http.Request) (any, error) {
	return s.steer(r, nil, "shut down", api.Done{Text: "the member is draining and will stop"}, func() error { s.o.Steering.Quit(); return nil })
}

// steer changes the member that the path names.
func (s steering) steer(r *http.Request, body any, what string, done api.Done, do func() error) (any, error) {
	self, others, err := s.find(r, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	return s.changeOn(r, self, others, body, what, func() (api.Done, error) { return done, do() })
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
		case !m.Is(r.PathValue("id")):
		case m.Alive():
			return nil, &api.Problem{Status: http.StatusConflict, Title: "member " + m.Title() + " is running: only a member that has failed or left can be forgotten"}
		default:
			id = m.ID
		}
	}
	if id == "" {
		return nil, &api.Problem{Status: http.StatusNotFound, Title: "there is no member " + r.PathValue("id")}
	}
	return s.changeOn(r, true, others, nil, "forget member "+id, func() (api.Done, error) {
		return api.Done{Text: "member " + id + " is forgotten"}, s.o.Steering.Forget(id)
	})
}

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
	return s.changeOn(r, self, others, nil, what+" service "+name, func() (api.Done, error) {
		return api.Done{Text: "service " + name + " is " + did}, do(name)
	})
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
	return s.changeOn(r, self, others, which, fmt.Sprintf("%s target %s of %s", what, which.Target, which.Balancer), func() (api.Done, error) {
		return api.Done{Text: fmt.Sprintf("%s %s %s", which.Target, text, which.Balancer)}, s.o.Steering.Enable(which.Balancer, which.Target, enabled)
	})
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

func (s steering) drainSelf(r *http.Request) (any, error) {
	deadline, err := duration("deadline", r.FormValue("deadline"))
	if err != nil {
		return nil, err
	}
	force, _ := strconv.ParseBool(r.FormValue("force"))
	return s.change(r, "drain", func() (api.Done, error) {
		return api.Done{Text: "the member gets no new clients"}, s.o.Steering.Drain(deadline, force)
	})
}

func (s steering) undrainSelf(r *http.Request) (any, error) {
	return s.change(r, "undrain", func() (api.Done, error) {
		return api.Done{Text: "the member gets new clients again"}, s.o.Steering.Undrain()
	})
}

func (s steering) quit(r *http.Request) (any, error) {
	return s.change(r, "quit", func() (api.Done, error) {
		s.o.Steering.Quit()
		return api.Done{Text: "the member is draining and will stop"}, nil
	})
}
