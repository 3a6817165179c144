package cli

import (
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"runtime"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func newCommandCenter(o Options) *cobra.Command {
	var closed, serve bool
	c := command(o, &cobra.Command{
		Use:   "commandcenter",
		Short: "Open the Command Center (web dashboard)",
		Long: `Print a local login link for the Command Center, and open it if there is a desktop.
The link needs no password, works once and expires after a minute.

The command returns at once. A background process serves the page through any member
of the cluster on this host, so the page survives a member's failure or restart.
That process exits 5 minutes after a logout or an unused link, or half an hour after
the page was last visible.`,
		Args: cobra.NoArgs,
	}, func(t *talk, _ []string) error {
		if serve {
			return serveConsole(t, !closed)
		}
		program := browser()
		if closed || !terminal(t.out) || os.Getenv("SSH_CONNECTION") != "" {
			program = ""
		}
		invited, err := newLink(t, program != "") // Every user of the machine sees the arguments of a program.
		if err != nil {
			return err
		}
		u, err := url.Parse(invited.URL)
		if err != nil || u.Scheme != "http" || u.Hostname() != "127.0.0.1" {
			return fail(No, "%s: its link points to %s, which is not on this machine", t.name, clean(invited.URL))
		}
		if t.json {
			return t.printJSON(invited)
		}
		t.println(invited.URL)
		if os.Getenv("SSH_CONNECTION") != "" {
			t.note("to open it from your workstation, first run there: ssh -N -L %s:%s HOST", u.Port(), u.Host)
			return nil
		}
		if program != "" {
			if err := exec.Command(program, invited.URL).Start(); err != nil {
				t.note("no browser: %v", err)
			}
		}
		return nil
	})
	c.Flags().BoolVar(&closed, "print", false, "print the link without opening it")
	c.Flags().BoolVar(&serve, "serve", false, "be the background process")
	_ = c.Flags().MarkHidden("serve")
	return c.Command
}

// newLink returns a link that a background process serves, or else one that the member serves itself. If own is set,
// the link works only for processes of this user.
func newLink(t *talk, own bool) (l link, err error) {
	if t.socket != "" {
		self, err := get[api.Cluster](t.gateway, "cluster", url.Values{"member": {"self"}})
		if err != nil {
			return l, err
		}
		if !slices.ContainsFunc(self.Members, isInit) {
			if l, err = startConsole(t.socket, own); err == nil {
				return l, nil
			}
			t.note("this link works only until the member stops: %s", clean(err.Error()))
		}
	}
	err = t.send(http.MethodPost, "token", nil, map[string]bool{"own": own}, &l.Invitation)
	return l, err
}

// isInit reports whether m is the first process of a container, which no other process there can outlive.
func isInit(m api.Member) bool { return m.Process != nil && m.Process.PID == 1 }

// browser is the program that opens an address on the desktop; "" without a desktop.
func browser() string {
	if runtime.GOOS == "darwin" {
		return "open"
	}
	if os.Getenv("DISPLAY") == "" && os.Getenv("WAYLAND_DISPLAY") == "" {
		return ""
	}
	path, _ := exec.LookPath("xdg-open")
	return path
}
