package cli

import (
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func newDrain(o Options) *cobra.Command {
	var target backendTarget
	var deadline time.Duration
	var wait, force bool
	c := command(o, &cobra.Command{
		Use:   "drain",
		Short: "Stop sending new clients to a member or a backend",
		Long: `Remove a member from every balancer, for example before maintenance. Clients that
support moves (docs/clients.md) switch to other members without a gap. Other sessions stay
until they disconnect. With --deadline they are closed: gradually from the start, or with
kz:drain.mode finish as late as possible. HTTP requests have until the deadline. The
process keeps running, and 'kzfast undrain' puts the member back into service.

In a cluster without a balancer, the member also closes its ports, so that clients try
the next DNS address. If /ready is polled, a gradual drain leaves them open, and the mode
finish first gives the load balancer the time for three of its checks (kz:drain.linger,
KZFAST_DRAIN_LINGER). With --force they stay open.

With --backend, drain a backend server before you restart it. All members, or only the one
named by --member, send new clients to their other backends. A backend on localhost is
drained only on this host. Connected clients stay. With --deadline they are closed
gradually with code 1012 and reconnect. This also applies with kz:handover, because the
backend has not acknowledged their messages: to keep such clients connected, omit
--deadline and restart the backend, which then hands them over.

A host and port, such as 10.0.0.7:3000 or http://10.0.0.7:3000/, is drained in every service
that uses it, also if it is one address of a DNS name. A URI with a longer path is drained
only where it is a backend, and the output names the services that still use the server.

The drain of a backend checks the backends that are left, and warns if none is known to work.
To check first, use --dry-run, which fails if the drain would need --force.

Members with a cluster key pass a drain on to those that start later. With
kz:connect.drain.sessions keep, sticky sessions stay until --deadline; without one, --wait
ends once they are idle for a minute.`,
		Args: cobra.NoArgs,
	}, func(t *talk, _ []string) error {
		if deadline < 0 {
			return fail(Usage, "--deadline %v: want a duration, such as 5m", deadline)
		}
		if err := target.validate(); err != nil {
			return err
		}
		wait = wait && !t.isDryRun()
		if target.uri != "" {
			return t.drainBackend(&target, deadline, force, wait)
		}
		noteMember(t, target.member)
		m, err := t.member(target.member)
		if err != nil {
			return err
		}
		how := struct {
			Deadline string `json:"deadline,omitempty"`
			Force    bool   `json:"force"`
		}{Force: force}
		if deadline > 0 {
			how.Deadline = deadline.String()
		}
		done, err := t.act("members/"+url.PathEscape(m.ID)+"/drain", nil, how)
		if err != nil {
			return err
		}
		if err := t.printDone(done); err != nil || !wait {
			return err
		}
		if !done.LetsCallsFinish { // wait without a deadline, because scripts take success to mean that no session is left
			return t.waitEmpty(m, 0, 0)
		}
		return t.waitEmpty(m, time.Duration(done.LingerMs)*time.Millisecond, deadline)
	})
	f := c.Flags()
	f.DurationVar(&deadline, "deadline", 0, "close the remaining sessions within this `duration`; 0 leaves them open")
	f.BoolVar(&wait, "wait", false, "wait until no session is left; with kz:drain.mode finish, at most until just after the deadline")
	f.BoolVar(&force, "force", false, "drain even the last member or backend that accepts clients")
	c.dryRunFlag()
	c.memberFlag(&target.member, "`member` to drain (default: the local one); with --backend: apply to this member only, or all")
	c.backendFlags(&target, "drain this `backend`: a host and port in every service, or a URI with a path")
	return c.Command
}

// closingTime is how long after the deadline of a drain its last sessions may take to close.
const closingTime = 6 * time.Second

// waitEmpty waits until a member has no sessions, or until shortly after the deadline, unless that is 0. A member that
// still gets requests may never become empty. During the linger period clients still arrive, so being empty does not
// end the wait.
func (t *talk) waitEmpty(m api.Member, linger, deadline time.Duration) error {
	last, began := -1, time.Now()
	for tick := time.NewTicker(pollPause); ; {
		now, err := t.memberNow(m.ID)
		if err != nil {
			return err
		}
		switch {
		case now == nil || now.State == api.Left || now.State == api.Failed:
			return fail(No, "%s is gone", clean(m.Name))
		case now.State == api.Up:
			return fail(No, "%s accepts clients again", clean(m.Name))
		case now.Sessions == 0 && time.Since(began) >= linger:
			t.note("%s has no sessions left", clean(m.Name))
			return nil
		case deadline > 0 && time.Since(began) > deadline+closingTime:
			t.note("the deadline has passed; %s still has %s, such as requests that came during the drain", clean(m.Name), count(now.Sessions, "session"))
			return nil
		case now.Sessions != last:
			last = now.Sessions
			t.note("%s left", count(last, "session"))
		}
		select {
		case <-tick.C:
		case <-t.ctx.Done():
			return t.ctx.Err()
		}
	}
}

// memberNow returns the current state of the member with that ID, or nil if it is no longer known.
func (g *gateway) memberNow(id string) (*api.Member, error) {
	c, err := get[api.Cluster](g, "cluster", nil)
	for i := range c.Members {
		if c.Members[i].ID == id {
			return &c.Members[i], err
		}
	}
	return nil, err
}

func newUndrain(o Options) *cobra.Command {
	var target backendTarget
	c := command(o, &cobra.Command{
		Use:   "undrain",
		Short: "Put a drained member or backend back into service",
		Args:  cobra.NoArgs,
	}, func(t *talk, _ []string) error {
		if err := target.validate(); err != nil {
			return err
		}
		if target.uri != "" {
			_, err := t.changeBackend(&target, "undrain", backendChange{})
			return err
		}
		noteMember(t, target.member)
		m, err := t.member(target.member)
		if err != nil {
			return err
		}
		return t.do("members/"+url.PathEscape(m.ID)+"/undrain", nil, nil)
	})
	c.dryRunFlag()
	c.memberFlag(&target.member, "`member` to undrain (default: the local one); with --backend: apply to this member only, or all")
	c.backendFlags(&target, "undrain this `backend`: a host and port in every service, or a URI with a path")
	return c.Command
}
