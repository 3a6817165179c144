package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/util/fileutil"
)

const (
	trialTime  = 10 * time.Second // that a program may take to say its version
	watchPause = time.Second      // between two looks at an upgraded member
	mostFaults = 3                // looks in a row that find it ill
	joinTime   = 10 * time.Second // that it may be without another member that lives

	restartTime = 10 * time.Second // that a service manager may take
)

// An upgrade is how a member got another program.
type upgrade struct {
	Program string     `json:"program"` // path
	Before  string     `json:"before"`  // path of the one before; "" if that is in place again
	From    string     `json:"from"`    // versions
	To      string     `json:"to"`
	Reload  api.Reload `json:"reload"`
	Errors  uint64     `json:"errors"`            // conversations that did not end in order while it was watched
	Failure string     `json:"failure,omitempty"` // why the program before is in place again
}

// A local member runs on this machine.
type local struct{ api.Member }

// ended tells whether its process is gone.
func (m *local) ended() bool { return gone(m.Process.PID) }

func newUpgrade(o Options) *cobra.Command {
	var watch time.Duration
	c := command(o, &cobra.Command{
		Use:   "upgrade BINARY",
		Short: "Upgrade the binary in place, with automatic rollback (Linux only)",
		Long: `Replace the binary of the gateway on this machine with BINARY and reload it; see
'kzfast reload --help' for the effect on connections. The previous binary is kept with the
suffix .before.

The member is then watched for a minute. If the new binary does not start, fails its health
check, or loses sessions or cluster links unexpectedly, the upgrade is rolled back and the
exit status is 1. Interrupting the command only ends the watch.`,
		Args: cobra.ExactArgs(1),
	}, func(t *talk, args []string) error {
		self, err := t.member("")
		if err != nil {
			return err
		}
		if t.token != "" || self.Process == nil || self.Process.Program == "" {
			return fail(Usage, "run this on the machine of the member, without --url")
		}
		noteMember(t, "")
		u := &upgrade{Program: self.Process.Program, Before: self.Process.Program + ".before"}
		if err := (upgrader{t}).upgrade(u, &local{self}, args[0], watch); err != nil {
			return err
		}
		if t.json {
			err = t.printJSON(u)
		}
		if err == nil && u.Failure != "" {
			return errNo
		}
		return err
	})
	c.Flags().DurationVar(&watch, "watch", time.Minute, "`duration` of the watch after the upgrade")
	return c.Command
}

// An upgrader replaces the binary of a local member, watches that member, and rolls back if it fails.
type upgrader struct{ *talk }

func (t upgrader) upgrade(u *upgrade, m *local, binary string, watch time.Duration) (err error) {
	if u.From, err = versionOf(t.ctx, u.Program); err != nil {
		u.From = m.Version // somebody has removed it
	}
	if u.To, err = versionOf(t.ctx, binary); err != nil {
		return fail(No, "nothing was changed: %v", err)
	}
	before, err := t.inventory()
	if err != nil {
		return err
	}
	hadCapabilities := fileutil.HasCapabilities(u.Program)
	if err := replaceFile(binary, u.Program, u.Before); err != nil {
		return fail(No, "nothing was changed: %v", err)
	}
	u.Reload, err = t.reload(m.Member, false, m.ended)
	switch {
	case err != nil:
		return t.goBack(u, m, err.Error())
	case u.Reload.State == api.Refused:
		if !t.json {
			t.printReload(u.Reload, false)
		}
		if err := os.Rename(u.Before, u.Program); err != nil {
			return fail(No, "%v", err)
		}
		u.Before, u.Failure = "", u.Reload.Text
		t.say("%s is restored.", u.From)
		return nil
	}
	if !t.json {
		t.printReload(u.Reload, false)
	}
	t.say("%s has replaced %s, which is kept as %s.", u.To, u.From, u.Before)
	if hadCapabilities && !fileutil.HasCapabilities(u.Program) {
		t.note("only root can copy the file capabilities of %s, so the next start may fail; list them with 'getcap %[1]s', and grant them with 'sudo setcap CAPABILITIES %s'", u.Before, u.Program)
	}
	if err := t.checkNoneLost(&before, u.Reload); err != nil && t.ctx.Err() == nil {
		return t.goBack(u, m, err.Error())
	}
	if why := t.watch(u, m, before.members, watch); why != "" {
		return t.goBack(u, m, why)
	}
	if watch > 0 {
		t.say("Healthy for %v; %s did not close cleanly.", watch, count(int(u.Errors), "session"))
	}
	return nil
}

// say tells a person what happens meanwhile.
func (t *talk) say(format string, args ...any) {
	if !t.json {
		t.println(clean(fmt.Sprintf(format, args...)))
	}
}

// goBack puts the program before in place again, by the same way.
func (t upgrader) goBack(u *upgrade, m *local, why string) error {
	t.say("%s fails: %s", u.To, why)
	if err := os.Rename(u.Before, u.Program); err != nil {
		return fail(No, "%v", err)
	}
	u.Before, u.Failure = "", why
	if m.ended() {
		return t.awaitRestart(u)
	}
	v, err := t.reload(api.Member{ID: "self"}, false, m.ended) // it may have another id now
	if err != nil || v.State == api.Refused {
		return fail(No, "%s is restored, but not running: restart the member (%s)", u.From, clean(cmp.Or(v.Text, fmt.Sprint(err))))
	}
	u.Reload = v
	t.say("%s is running again: %s", u.From, v.Text)
	return nil
}

// awaitRestart waits until a service manager has started the member anew.
func (t upgrader) awaitRestart(u *upgrade) error {
	for end := time.Now().Add(restartTime); time.Now().Before(end) && t.ctx.Err() == nil; time.Sleep(reloadPause) {
		if _, err := t.member(""); err == nil {
			t.say("%s is running again, in a new process: all clients had to reconnect.", u.From)
			return nil
		}
	}
	return fail(No, "%s is restored: start the member", u.From)
}

// watch looks after a member, which was connected to others, and says what is wrong with it.
func (t upgrader) watch(u *upgrade, m *local, others []api.Member, during time.Duration) (why string) {
	began, _ := t.errors()
	faults, together := 0, time.Now()
	for end := time.Now().Add(during); ; {
		err, away := t.well(m), t.unlinkedMembers(others)
		if faults++; err == nil {
			faults = 0
		}
		if len(away) == 0 {
			together = time.Now()
		}
		left := time.Until(end)
		switch {
		case faults >= mostFaults, faults > 0 && m.ended():
			return err.Error()
		case time.Since(together) >= joinTime:
			return "no connection to members that are alive: " + strings.Join(away, ", ")
		case faults > 0 || len(away) > 0:
			left = watchPause
		}
		if left <= 0 {
			break
		}
		select {
		case <-time.After(min(watchPause, left)):
		case <-t.ctx.Done():
			return ""
		}
	}
	if now, err := t.errors(); err == nil && now > began {
		u.Errors = now - began
	}
	return ""
}

// well says whether a member runs on, and passes its health check.
func (t upgrader) well(m *local) error {
	ctx, cancel := context.WithTimeout(t.ctx, patience)
	defer cancel()
	r, err := t.open(ctx, http.MethodGet, "health", nil, nil)
	if err != nil {
		return err
	}
	r.Body.Close()
	now, err := t.memberNow(m.ID)
	if err == nil && now != nil && now.Process != nil && now.Process.PID != m.Process.PID {
		err = errors.New("the process exited and was restarted")
	}
	return err
}

// errors counts the conversations of the member that did not end in order.
func (t upgrader) errors() (n uint64, err error) {
	l, err := get[api.List[api.Service]](t.gateway, "services", url.Values{"member": {"self"}})
	for _, s := range l.Items {
		n += s.Errors
	}
	return n, err
}

// versionOf has a program say which release it is.
func versionOf(ctx context.Context, program string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, trialTime)
	defer cancel()
	if !strings.ContainsRune(program, os.PathSeparator) {
		program = "." + string(os.PathSeparator) + program
	}
	said, err := exec.CommandContext(ctx, program, "version").Output()
	words := strings.Fields(string(said))
	if err == nil && (len(words) < 3 || words[0] != "kzfast") {
		err = errors.New("it is not a kzfast binary")
	}
	if err != nil {
		return "", fmt.Errorf("%s cannot be started: %w", program, err)
	}
	return strings.Join(words[:3], " "), nil // name, release and commit
}
