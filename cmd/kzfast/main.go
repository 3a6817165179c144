// Command kzfast is an event-loop WebSocket gateway that makes a group of
// machines look like one always-available WebSocket endpoint.
//
//	kzfast run --behind URI         run a gateway without a file
//	kzfast new                      write a first configuration
//	kzfast -config member.xml       run a gateway
//	kzfast check FILE...            check configurations, alone and together
//	kzfast migrate FILE...          turn configurations of KAAZING Gateway into ours
//	kzfast members                  who is in the cluster, and how they are
//	kzfast help                     all commands
package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/command/cli"
	"github.com/kzfast/kzfast/internal/util/checked"
	"github.com/kzfast/kzfast/internal/util/secrets"
)

const (
	exitUsage  = 2
	exitFailed = 255
)

// errReported ends the command with status 255 after it has said why.
var errReported = errors.New("reported")

func main() {
	if checked.Enabled {
		go checked.Watch()
	}
	root := newRoot()
	root.SetArgs(markPprofArgs(longFlags(os.Args[1:])))
	cmd, err := root.ExecuteC()
	var f *cli.Failure
	switch {
	case err == nil:
	case errors.As(err, &f):
		if f.Text != "" {
			fmt.Fprintf(os.Stderr, "kzfast: %s\n", secrets.Hide(err.Error()))
		}
		os.Exit(f.Status)
	case errors.Is(err, errReported):
		os.Exit(exitFailed)
	case cmd == root && strings.HasPrefix(err.Error(), "unknown command"):
		fmt.Fprintf(os.Stderr, "kzfast: %s\n\n'kzfast help' lists all commands.\n", cmp.Or(suggestRun(err), strings.TrimSpace(err.Error())))
		os.Exit(exitUsage)
	default: // the fault stands last, where it is seen
		fmt.Fprintf(os.Stderr, "%s\nkzfast: %v\n", cmd.UsageString(), secrets.Hide(err.Error()))
		os.Exit(exitUsage)
	}
}

// longFlags gives long flags that were written with one dash their second
// one, as KAAZING Gateway's users write -config; -D name=value and negative numbers stay.
func longFlags(args []string) []string {
	out := make([]string, 0, len(args))
	for i, a := range args {
		if a == "--" {
			return append(out, args[i:]...)
		}
		if len(a) > 2 && a[0] == '-' && unicode.IsLetter(rune(a[1])) && a[1] != 'D' {
			if name, _, _ := strings.Cut(a[1:], "="); len(name) > 1 {
				a = "-" + a
			}
		}
		out = append(out, a)
	}
	return out
}

func newRoot() *cobra.Command {
	root := newGateway()
	root.SilenceErrors, root.SilenceUsage = true, true
	root.Long = aboutKzfast
	root.SetFlagErrorFunc(suggestFlag)
	root.AddGroup(&cobra.Group{ID: prepare, Title: "Setup and tools:"}, &cobra.Group{ID: cli.Group, Title: "Manage running gateways:"})
	root.SetHelpCommandGroupID(prepare)
	root.SetCompletionCommandGroupID(prepare)
	asking := cli.Options{Version: version, SocketOf: socketOf, Types: conf.ServiceTable}
	root.AddCommand(append(cli.Commands(asking), newProfile(asking), newExplain(asking))...)
	for _, c := range []*cobra.Command{newCerts(), newCheck(), newClient(), newDemo(), newFeed(), newInit(), newKeys(), newMigrate(), newNew(), newRun(), newTypes(), newVersion(), newManual()} {
		c.GroupID = prepare
		root.AddCommand(c)
	}
	explainArgs(root)
	return root
}

// prepare is the group of commands that need no running gateway.
const prepare = "prepare"

const firstSteps = `kzfast is a WebSocket gateway and reverse proxy that clusters for high availability.

  kzfast demo                 run a two-member cluster and watch it fail over
  kzfast run --behind URI     run a gateway in front of a server, without a file
  kzfast new                  generate a configuration
  kzfast check member.xml     validate it
  kzfast -config member.xml   run a gateway (--config works too)
  kzfast members              show the status of the cluster
`

const aboutKzfast = firstSteps + `
Coming from KAAZING Gateway? 'kzfast migrate FILE' converts its configuration.

Management commands connect to the gateway that the current user runs on this machine,
which queries the other members. If several run here, select one with --config, --socket
or the environment variable KZFAST_SOCKET.

Exit status: 0 success; 1 negative result, or an alarm shows a fault; 2 usage error;
3 no gateway reachable; 4 permission denied; 255 the gateway failed to start, or the
configuration is invalid.`

// socketOf is where the gateway of a configuration listens for its operators.
func socketOf(file string) (string, error) {
	if conf.IsStream(file) {
		return access.SocketPath(file), nil
	}
	if _, err := os.Stat(file); err != nil {
		return "", err
	}
	o, _ := new(configFlags).options() // a bad version does not move the socket
	o.FilelessVariables = nil          // nor does this command's environment
	if cfg, _ := conf.Load(file, o); cfg != nil {
		return cmp.Or(cfg.Gateway.Operators.Socket, access.SocketPath(cfg.File)), nil
	}
	path, err := filepath.Abs(file) // it may have been spoilt since the gateway has read it
	return access.SocketPath(path), err
}
