package main

import (
	"fmt"
	"runtime"
	"time"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/util/build"
)

// version is the release.
var version = build.This().Release

func newVersion() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  cobra.NoArgs,
		Run:   func(cmd *cobra.Command, _ []string) { fmt.Fprintln(cmd.OutOrStdout(), versionLine()) },
	}
}

func versionLine() string {
	from, date := build.This(), ""
	if !from.Time.IsZero() {
		date = " " + from.Time.UTC().Format(time.RFC3339)
	}
	return fmt.Sprintf("kzfast %s %s %s/%s %s%s", version, from.Commit, runtime.GOOS, runtime.GOARCH, runtime.Version(), date)
}
