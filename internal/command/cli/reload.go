package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
)

const (
	reloadTime  = time.Minute           // that a member may take
	reloadPause = 20 * time.Millisecond // between two questions whether it is done
)

// faulty is the exit status of 'kzfast check' for a configuration with errors.
const faulty = 255

func newReload(o Options) *cobra.Command {
	var member string
	var dryRun bool
	c := command(o, &cobra.Command{
		Use:   "reload",
		Short: "Reload the configuration, and the binary if it has changed",
		Long: `Apply the configuration on disk, like SIGHUP or 'systemctl reload'. Connections stay open
and requests in flight finish, unless the new configuration removes their service or their
access.

A new binary, and a few settings such as <cluster> and <kz:loops>, make the gateway re-execute
itself. That works on Linux only, and closes HTTP/2 connections once their requests have
had time to finish (docs/zero-downtime.md).

If the configuration or binary is invalid, the gateway keeps running unchanged, the errors
are printed as by 'kzfast check', and the exit status is 255. If the reload is refused for
another reason, such as a port that is in use, the exit status is 1. With --member all,
members are reloaded one at a time, stopping at the first failure.

The warnings and notes of 'kzfast check' go to standard error, also in a dry run. They do
not change the exit status. A reload also lists there the services and addresses that it
has removed, and warns of a service that has only drained backends.

--dry-run changes nothing. It lists the services and addresses that would be added or
removed, how many connections would be closed and why, and whether the gateway would
re-execute itself. It does not list changes to a service's settings.`,
		Args: cobra.NoArgs,
	}, func(t *talk, _ []string) error {
		members, err := t.members(member)
		if err != nil {
			return err
		}
		noteMember(t, member)
		if member == "all" {
			t.warnOfSkipped()
		}
		var done []api.Reload
		for _, m := range members {
			v, err := t.reload(m, dryRun, nil)
			if err != nil {
				return err
			}
			if done = append(done, v); !t.json {
				t.printReload(v, len(members) > 1)
			}
			if v.State == api.Refused {
				break
			}
		}
		if t.json {
			if err := t.printJSON(done); err != nil {
				return err
			}
		}
		return refused(done[len(done)-1])
	})
	c.Flags().BoolVar(&dryRun, "dry-run", false, "show the effect of a reload without reloading")
	c.memberFlag(&member, "`member` to reload, or all (default: the local one)")
	return c.Command
}

// isGone reports whether nobody listens at the socket of a local gateway, which stays open during a reload.
func (g *gateway) isGone() bool {
	if g.socket == "" {
		return false
	}
	err := knock(g.socket)
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED)
}

// members is the one that an operator names, or all that run.
func (g *gateway) members(name string) (list []api.Member, err error) {
	if name != "all" {
		m, err := g.member(name)
		return []api.Member{m}, err
	}
	c, err := get[api.Cluster](g, "cluster", nil)
	for _, m := range c.Members {
		if m.State != api.Failed && m.State != api.Left {
			list = append(list, m)
		}
	}
	return list, err
}

// reload has a member reload, and waits until it tells how that went. The connection to it may
// break meanwhile: only those of its clients stay. ended, if it is not nil, tells whether the process
// is gone.
func (g *gateway) reload(m api.Member, dryRun bool, ended func() bool) (v api.Reload, err error) {
	path := "members/" + url.PathEscape(m.ID) + "/reload"
	if err := g.send(http.MethodPost, path, nil, map[string]bool{"dryRun": dryRun}, &v); err != nil {
		return v, err
	}
	asked := v.Number
	for end := time.Now().Add(reloadTime); ; {
		v, err = get[api.Reload](g, path, nil)
		if err != nil && m.Self {
			// It may have another id now. Another member may answer as well, if the address is that of several.
			if own, e := get[api.Reload](g, "members/self/reload", nil); e == nil && own.Number >= asked {
				v, err = own, nil
			}
		}
		var f *Failure
		switch {
		case err == nil && v.Number < asked:
			return v, fail(No, "the process was restarted before the reload finished; see 'kzfast logs'")
		case err == nil && v.State != api.Reloading, errors.As(err, &f) && f.Status == Refused:
			return v, err
		case ended != nil && ended():
			return v, fail(No, "the process has exited")
		case ended == nil && err != nil && g.isGone():
			return v, fail(No, "the gateway has stopped or moved to another socket; check its log for the result of the reload")
		case time.Now().After(end):
			return v, fail(Unreached, "no response from the member within %v: %v", reloadTime, cmp.Or(err, errors.New("it is still reloading")))
		}
		select {
		case <-time.After(reloadPause):
		case <-g.ctx.Done():
			return v, g.ctx.Err()
		}
	}
}

// refused is the end of the command for a reload.
func refused(v api.Reload) error {
	switch {
	case v.State != api.Refused:
		return nil
	case v.Check != "":
		return &Failure{Status: faulty} // everything has been said
	}
	return errNo
}

func (t *talk) printReload(v api.Reload, named bool) {
	name := ""
	if named {
		name = t.called(v.Member) + ": "
	}
	for _, line := range v.Warnings {
		_, _ = fmt.Fprintln(t.cmd.ErrOrStderr(), name+clean(line))
	}
	switch {
	case v.Check != "":
		for line := range strings.Lines(v.Check) {
			t.println(name + clean(strings.TrimSuffix(line, "\n")))
		}
	case v.State == api.Refused:
		t.println(name + "not reloaded, the old configuration stays active: " + clean(v.Text))
	case v.Forecast != nil:
		if named {
			t.println(name)
		}
		t.printForecast(v.Forecast)
	default:
		t.println(name + clean(v.Text))
		for _, s := range v.Removed {
			t.note("%sremoved service: %s", name, clean(s))
		}
		for _, a := range v.Abandoned {
			t.note("%sno longer served: %s", name, clean(a))
		}
	}
}

func (t *talk) printForecast(f *api.Forecast) {
	l := &table{titles: []string{"SERVICE", "TYPE", "CHANGE", ">KEPT", ">CLOSED", "CODE", "REASON"}}
	for _, s := range f.Services {
		if len(s.Closed) == 0 {
			l.add(s.Name, s.Type, or(s.Change), fmt.Sprint(s.Kept), "0", "-", "-")
		}
		for i, c := range s.Closed {
			if i > 0 {
				s.Name, s.Type, s.Change = "", "", " "
			}
			code := "-"
			if c.Code != 0 {
				code = fmt.Sprint(c.Code)
			}
			l.add(s.Name, s.Type, or(s.Change), fmt.Sprint(s.Kept), fmt.Sprint(c.Count), code, c.Reason)
		}
	}
	t.print(l)
	for _, a := range f.Opened {
		t.println("new address: " + clean(a))
	}
	for _, a := range f.Abandoned {
		t.println("no longer served: " + clean(a))
	}
	for _, w := range f.Warnings {
		t.println("warning: " + clean(w))
	}
	switch f.Method {
	case api.InPlace:
		t.println("The reload would happen in the running process.")
	case api.Exec:
		t.println("The gateway would re-execute itself, because " + clean(f.Reason) + ".")
	}
	t.println("Binary on disk: kzfast " + clean(f.Version) + ". Nothing was changed.")
}
