package cli

import (
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"runtime"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func newCommandCenter(o Options) *cobra.Command {
	var closed bool
	c := command(o, &cobra.Command{
		Use:   "commandcenter",
		Short: "Open the Command Center (web dashboard)",
		Long: `Print a local login link for the Command Center, and open it if there is a desktop.
The link needs no password, works once and expires after a minute.`,
		Args: cobra.NoArgs,
	}, func(t *talk, _ []string) error {
		program := browser()
		if closed || !terminal(t.out) || os.Getenv("SSH_CONNECTION") != "" {
			program = ""
		}
		var invited api.Invitation
		// Every user of the machine sees the arguments of a program.
		if err := t.send(http.MethodPost, "token", nil, map[string]bool{"own": program != ""}, &invited); err != nil {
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
	return c.Command
}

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
