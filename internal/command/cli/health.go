package cli

import (
	"context"
	"errors"
	"net/http"

	"github.com/spf13/cobra"
)

func newHealthCheck(o Options) *cobra.Command {
	var ready bool
	c := command(o, &cobra.Command{
		Use:   "healthcheck",
		Short: "Check liveness or readiness, for container health checks",
		Long: `Exit with 0 if the gateway's event loops respond (liveness), otherwise with 1, as a
container's HEALTHCHECK expects. With --ready the gateway must also accept clients
(readiness). A draining gateway is not ready: do not restart it for that.`,
		Args: cobra.NoArgs,
	}, func(t *talk, _ []string) error {
		path := "health"
		if ready {
			path = "ready"
		}
		ctx, cancel := context.WithTimeout(t.ctx, patience)
		defer cancel()
		r, err := t.open(ctx, http.MethodGet, path, nil, nil)
		if err != nil {
			return err
		}
		r.Body.Close()
		if t.json {
			return t.printJSON(map[string]bool{"ok": true})
		}
		t.println("ok")
		return nil
	})
	c.Flags().BoolVar(&ready, "ready", false, "check readiness instead of liveness")
	c.probes = true
	ask := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		err := ask(cmd, args)
		if f, ok := errors.AsType[*Failure](err); ok {
			return &Failure{No, f.Text} // Docker knows no other
		}
		return err
	}
	return c.Command
}
