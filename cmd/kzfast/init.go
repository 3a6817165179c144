//go:build unix

package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/command/setup"
)

func newInit() *cobra.Command {
	return &cobra.Command{
		Use:   "init DIR",
		Short: "Create a ready-to-run directory with configurations, pages and keys",
		Long: `Create a gateway home directory in the layout of KAAZING Gateway:

  bin/gateway.start                  start script; takes --config FILE, and parameters in GATEWAY_OPTS
  conf/gateway-config.xml            a single gateway at http://localhost:8000/
  conf/cluster-member-1-config.xml   with cluster-member-2-config.xml, a cluster at http://localhost:8001/
  conf/jaas-config.xml               users
  log/                               access logs
  web/extras/                        pages, demos and sample configurations
  web/bridge/                        bridge pages for KAAZING Gateway's JavaScript client

For a single configuration file for your own backend, use 'kzfast new'.

Keys and passwords are generated. If any of the files already exists, nothing is written.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			program, err := os.Executable()
			if err != nil {
				return err
			}
			passwords, err := setup.Make(args[0], program)
			if err != nil {
				fmt.Fprintf(cmd.ErrOrStderr(), "kzfast: %v\n", err)
				return errReported
			}
			fmt.Fprintf(cmd.OutOrStdout(), nextSteps, quoted(args[0]), passwords.Admin)
			return nil
		},
	}
}

const nextSteps = `Made %[1]s. Start the gateway:

  %[1]s/bin/gateway.start

and open http://localhost:8000/, which links to demos and the Command Center (user admin, password %[2]s).

Or run two members behind one address. Start each in its own terminal:

  %[1]s/bin/gateway.start --config %[1]s/conf/cluster-member-1-config.xml
  %[1]s/bin/gateway.start --config %[1]s/conf/cluster-member-2-config.xml

and open http://localhost:8001/. Kill one member, and its clients reconnect to the other.
`
