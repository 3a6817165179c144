package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/google/pprof/driver"
	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/command/cli"
	"github.com/kzfast/kzfast/internal/util/profiles"
)

func newProfile(o cli.Options) *cobra.Command {
	c := &cobra.Command{
		Use:     "profile [pprof flags] SOURCE",
		Short:   "Profile a running gateway with pprof",
		GroupID: cli.Group,
		Long: `Profile a running gateway through its admin socket. The gateway needs no flag and no restart.

  kzfast profile cpu                   print the functions that take the most CPU time
  kzfast profile cpu --web             open the flame graph
  kzfast profile heap --output FILE    save a profile
  kzfast profile cpu --member all      merge the profiles of all members (needs kz:admin.pprof)

With a SOURCE, which is a profile's file or URL, the flags are those of 'go tool pprof':

  kzfast profile -http=127.0.0.1:6061 FILE
  kzfast profile -top -seconds=10 http://127.0.0.1:6060/debug/pprof/profile

A gateway serves such URLs if it was started with --pprof ADDR. There, the profiles mutex and
block need -seconds: the gateway records waits only during that time.`,
		DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && args[0] == "--" {
				args = args[1:] // see markPprofArgs
			}
			if len(args) == 0 || args[len(args)-1] == "--help" || args[len(args)-1] == "-h" {
				return cmd.Help()
			}
			if err := checkKindComesFirst(args); err != nil {
				return err
			}
			os.Args = append(os.Args[:1], args...) // where the library looks for its flags
			return driver.PProf(&driver.Options{})
		},
	}
	c.AddCommand(cli.ProfileCommands(o)...)
	return c
}

// markPprofArgs puts -- before the arguments of kzfast profile if they are pprof's. Otherwise cobra would take a
// source named like a kind of profile for a subcommand, and curl -O saves profiles under just those names.
func markPprofArgs(args []string) []string {
	if len(args) < 2 || args[0] != "profile" || namesKind(args[1:]) {
		return args
	}
	return slices.Insert(args, 1, "--")
}

// namesKind reports whether the first argument is a kind of profile rather than a file. pprof's flags never follow a file.
func namesKind(args []string) bool {
	if _, ok := profiles.Lookup(args[0]); !ok {
		return false
	}
	info, err := os.Stat(args[0])
	return err != nil || info.IsDir() || slices.ContainsFunc(args[1:], func(a string) bool { return strings.HasPrefix(a, "-") })
}

// checkKindComesFirst explains a kind of profile behind flags, which pprof would report as a missing file.
func checkKindComesFirst(args []string) error {
	flags, last := args[:len(args)-1], args[len(args)-1:]
	if len(flags) == 0 || !strings.HasPrefix(flags[0], "-") || !namesKind(last) {
		return nil
	}
	return fmt.Errorf("there is no file %s; to profile a gateway, put the kind before the flags: kzfast profile %[1]s %s", last[0], strings.Join(flags, " "))
}
