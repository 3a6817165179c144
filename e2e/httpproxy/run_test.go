//go:build linux

package httpproxy

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// One command puts a Node chat behind kzfast, with its page, API, cookies, queries, client addresses and a message of 16 MiB.
// With one more flag, its users outlast the server.
func TestRunServesANodeChatWithOneCommand(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.AppModules)
	for name, handover := range map[string]bool{"plain": false, "handover": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			app := backend.NewApp(t)
			chat := []string{"node", backend.AppFile(t, "chat.mjs"), app.Host, app.Port}
			app.Serve(nil, chat...)
			front := "http://" + app.Public + ":" + harness.Itoa(harness.FreePort()) + "/"
			command := []string{harness.Kzfast(t), "run", "--behind", "http://" + app.Host + ":" + app.Port, "--front", front}
			users := []string{"node", backend.AppFile(t, "chat_users.mjs"), front}
			if handover {
				command = append(command, "--handover", "any-end")
				users = append(users, harness.Itoa(app.Cmd.Process.Pid))
			}
			gateway := harness.Start(t, app.Dir, "gateway", nil, command...)
			gateway.WaitFor(harness.Started, 0, harness.Patience)

			p := harness.Start(t, app.Dir, "users", nil, users...)
			if handover && harness.Holds(4*harness.Patience, func() bool { return app.Ended() || p.Ended() }) && app.Ended() {
				app.Serve(nil, chat...)
			}
			if !harness.Holds(4*harness.Patience, p.Ended) || p.Text(0) != "ok\n" {
				t.Errorf("the users said:\n%s\nkzfast said:\n%s", p.Text(0), gateway.Tail(20))
			}
		})
	}
}
