//go:build unix

package main

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/command/demo"
)

func newDemo() *cobra.Command {
	o := demo.Options{Version: version, In: os.Stdin}
	var script string
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run a two-member cluster on this machine and watch it fail over",
		Long: `Run two members on this machine that discover each other by multicast and share
ws://localhost:8001/echo, with a page at http://localhost:8001/, the Command Center and
busy demo clients. Press 1 or 2 to kill a member, d to drain one and r to restart them.
Press u to reload the members or b to restart the backend, while the WebSockets stay open.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if o.Script, err = demo.ParseScript(script); err != nil {
				return err
			}
			if o.Clients < 0 {
				return errors.New("--clients: want 0 or more")
			}
			if o.Executable, err = os.Executable(); err != nil {
				return err
			}
			o.Out = cmd.OutOrStdout()
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
			defer stop()
			if err := demo.Run(ctx, o); err != nil {
				fmt.Fprintf(os.Stderr, "kzfast demo: %v\n", err)
				return errReported
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.IntVar(&o.Clients, "clients", 20, "`number` of demo clients")
	f.DurationVar(&o.Interval, "interval", 0, "`interval` between the messages of a client (default 250ms)")
	f.DurationVar(&o.Duration, "for", 0, "exit after this `duration`; 0 runs until you quit")
	f.StringVar(&script, "script", "", "comma-separated `steps` to run in order: 1, 2, r, d, d1, d2, u, b, s, q, or a pause such as 2s")
	f.BoolVar(&o.Verbose, "verbose", false, "show the members' logs")
	cmd.AddCommand(newBackEnd())
	return cmd
}

// newBackEnd is what the demo runs behind its members.
func newBackEnd() *cobra.Command {
	return &cobra.Command{
		Use:    "back-end ADDRESS",
		Short:  "Run the backend of the demo",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGTERM)
			defer stop()
			return demo.ServeCounter(ctx, args[0], cmd.OutOrStdout())
		},
	}
}
