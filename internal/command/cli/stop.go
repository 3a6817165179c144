package cli

import (
	"time"

	"github.com/spf13/cobra"
)

// exitTime is how long to wait for a process to exit after its admin socket has gone. A zombie that its parent never
// reaps would otherwise seem to run forever.
const exitTime = 2 * time.Second

func newStop(o Options) *cobra.Command {
	return command(o, &cobra.Command{
		Use:   "stop",
		Short: "Shut down the gateway on this machine gracefully",
		Long: `Shut down the gateway on this machine, like SIGTERM or Ctrl-C, and wait until it has exited.
Requests in flight finish and WebSockets are closed, within kz:drain.timeout (30 s). A second
'kzfast stop' ends that grace period at once.

A supervisor may start the gateway again. For a service, use 'systemctl stop' or its equivalent.`,
		Args: cobra.NoArgs,
	}, func(t *talk, _ []string) error {
		if t.socket == "" {
			return fail(Usage, "run this on the machine of the member, without --url; from elsewhere, 'kzfast drain' takes it out of service")
		}
		noteMember(t, "")
		pid, err := t.processID()
		if err != nil {
			return err
		}
		if pid <= 0 {
			return fail(No, "the gateway at %s runs in another container; run this command there", t.socket)
		}
		if err := terminate(pid); err != nil {
			return fail(Refused, "process %d: %v", pid, err)
		}
		if err := t.awaitExit(pid); err != nil {
			return err
		}
		if t.json {
			return t.printJSON(map[string]int{"pid": pid})
		}
		t.say("stopped process %d", pid)
		return nil
	}).Command
}

// awaitExit waits for the end of a local gateway's process.
func (g *gateway) awaitExit(pid int) error {
	for listening := time.Now(); !gone(pid) && time.Since(listening) < exitTime; {
		select {
		case <-time.After(reloadPause):
		case <-g.ctx.Done():
			return g.ctx.Err()
		}
		if !g.isGone() {
			listening = time.Now()
		}
	}
	return nil
}
