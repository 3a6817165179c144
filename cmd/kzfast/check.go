package main

import (
	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/gateway/check"
)

func newCheck() *cobra.Command {
	var flags configFlags
	var resolve bool
	cmd := &cobra.Command{
		Use:   "check FILE...",
		Short: "Validate configuration files",
		Long: `Validate each file, and compare the files of several members with one another. Also check
what a gateway needs in order to start on this host: that host names resolve, interfaces
exist and listen addresses are local. Then build the gateway as a start does, without
opening a port or writing a file.

For reverse tunnels, 'kzfast check outer.xml inner.xml' compares the endpoints, names, keys
and client certificates of both sides. Each side may have several members.

Since a file may belong to another machine, findings about this host are only warnings.
--resolve makes them errors: use it on the machine that runs the file. With several files
it also shows what the host names of balancers resolve to.

Standard error says whether a file is kzfast's or KAAZING Gateway's, and has notes on what is
valid but rarely meant. They change no exit status.

Exit status: 0 valid, 255 invalid, 2 usage error.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			o, err := flags.options()
			if err != nil {
				return err
			}
			if !check.Report(cmd.OutOrStdout(), cmd.ErrOrStderr(), files, o, resolve, tryBuild) {
				return errReported
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&resolve, "resolve", false, "treat unresolvable names and missing interfaces or addresses as errors")
	flags.add(cmd)
	return cmd
}
