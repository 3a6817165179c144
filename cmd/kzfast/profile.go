package main

import (
	"os"

	"github.com/google/pprof/driver"
	"github.com/spf13/cobra"
)

func newProfile() *cobra.Command {
	return &cobra.Command{
		Use:   "profile [pprof flags] SOURCE",
		Short: "Profile a running gateway with pprof",
		Long: `Show a profile of a gateway that was started with --pprof ADDR. SOURCE is a
profile's URL or file; the flags are those of 'go tool pprof':

  kzfast profile -top -seconds=10 http://127.0.0.1:6060/debug/pprof/profile
  kzfast profile -http=127.0.0.1:6061 http://127.0.0.1:6060/debug/pprof/heap
  kzfast profile -top -seconds=10 http://127.0.0.1:6060/debug/pprof/mutex

The profiles mutex and block need -seconds: the gateway records waits only during that time.`,
		DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 || args[len(args)-1] == "--help" || args[len(args)-1] == "-h" {
				return cmd.Help()
			}
			os.Args = append(os.Args[:1], args...) // where the library looks for its flags
			return driver.PProf(&driver.Options{})
		},
	}
}
