package main

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/command/cli"
	"github.com/kzfast/kzfast/internal/gateway/check"
)

func newExplain(asking cli.Options) *cobra.Command {
	var flags configFlags
	cmd := cli.NewExplain(asking, func(file string, q api.Inquiry) (*api.Explanation, error) {
		o, err := flags.options()
		if err != nil {
			return nil, err
		}
		cfg, err := check.LoadAnywhere(file, o)
		if err != nil {
			return nil, &cli.Failure{Status: exitFailed, Text: err.Error()}
		}
		explain, discard, err := buildOffline(cfg)
		if err != nil {
			return nil, &cli.Failure{Status: exitFailed, Text: err.Error()}
		}
		defer discard()
		q.IsLocal = true
		return explain(q)
	})
	flags.add(cmd)
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if f := cmd.Flags(); !f.Changed("file") && (f.Changed("define") || f.Changed("defaults") || f.Changed("strict")) {
			return errors.New("-D, --defaults and --strict need --file: a running gateway has read its configuration already")
		}
		return nil
	}
	return cmd
}
