package main

import (
	"fmt"

	"github.com/kzfast/kzfast/conf"
	"github.com/spf13/cobra"
)

func newTypes() *cobra.Command {
	return &cobra.Command{
		Use:   "types",
		Short: "List all configuration options and service types",
		Args:  cobra.NoArgs,
		Run: func(cmd *cobra.Command, _ []string) {
			fmt.Fprint(cmd.OutOrStdout(), conf.ServiceTable())
		},
	}
}
