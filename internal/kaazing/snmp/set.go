package snmp

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// set does what a SET asks for, in order, until something fails: SNMP's number of the error
// and which binding it was.
func (a *agent) set(bindings []binding, by api.Operator) (status, index int) {
	for i, b := range bindings {
		at, _ := below(b.name)
		n, ok := b.value.(element).number()
		if !ok {
			return wrongValue, i + 1
		}
		if status := a.setOne(at, n, by); status != 0 {
			return status, i + 1
		}
		if len(at) > 0 && at[0] < len(a.parts) {
			a.parts[at[0]] = part{}
		}
	}
	return 0, 0
}

func (a *agent) setOne(at []int, n int, by api.Operator) int {
	for _, i := range a.intervals {
		if slices.Equal(at, i.at) {
			return i.set(n)
		}
	}
	switch {
	case slices.Equal(at, []int{2, 1, 14, 1}), len(at) == 6 && slices.Equal(at[:4], []int{4, 1, 8, 1}):
		return 0 // no version is looked for, and no client's messages are shown
	case len(at) == 5 && slices.Equal(at[:4], []int{3, 1, 2, 1}):
		return a.steer(at[4], n, by)
	case len(at) == 5 && slices.Equal(at[:4], []int{3, 1, 23, 1}) && at[4] >= 1 && at[4] <= len(a.o.Services.Services()):
		a.switched[at[4]] = n != 0
		return 0
	case len(at) == 6 && slices.Equal(at[:4], []int{4, 1, 7, 1}):
		if n != 0 {
			return wrongValue
		}
		return a.change(by, http.MethodDelete, "sessions/self/"+strconv.Itoa(at[5]))
	}
	return notWritable
}

// steer stops or starts the service of an index.
func (a *agent) steer(index, n int, by api.Operator) int {
	list, verbs := a.o.Services.Services(), map[int]string{2: "stop", 3: "start", 4: "restart"}
	switch {
	case index < 1 || index > len(list):
		return notWritable
	case verbs[n] == "":
		return wrongValue
	}
	return a.change(by, http.MethodPost, "services/"+url.PathEscape(list[index-1].Name)+"/"+verbs[n])
}

// change has package admin do something, which checks the operator's role and notes who did
// it: SNMP's number of the error.
func (a *agent) change(by api.Operator, method, path string) int {
	err := a.o.Change(by, method, "/api/v1/"+path)
	var p *api.Problem
	switch {
	case err == nil:
		return 0
	case errors.As(err, &p) && p.Status == http.StatusForbidden:
		return authorizationError
	}
	return genErr
}

// An interval is how often something is read or sent. Clients may change it.
type interval struct {
	at    []int
	every time.Duration
	last  time.Time
}

// The shortest and the longest interval.
const (
	beat         = 500 * time.Millisecond
	longInterval = time.Hour
)

func (i *interval) set(ms int) int {
	d := time.Duration(ms) * time.Millisecond
	if d < beat || d > longInterval {
		return wrongValue
	}
	i.every = d
	return 0
}

// due reports whether it is time again, and takes note of it.
func (i *interval) due(now time.Time) bool {
	if now.Sub(i.last) < i.every-beat/2 {
		return false
	}
	i.last = now
	return true
}
