package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/command/cli"
)

const aboutRun = `Run a gateway in the foreground, from a configuration file or from the flags of 'kzfast new':

  kzfast run --behind http://localhost:3000
  kzfast run --behind http://localhost:3000 --front https://app.example.com/
  kzfast run --behind http://app1:3000 --behind http://app2:3000 --front :8080
  kzfast run --files dist --behind /api,/ws=http://localhost:3000 --front https://app.example.com/
  kzfast run --config member.xml

An http:// backend gets all requests and WebSockets. Several backends are balanced; --sticky
or --sticky-cookie keeps each client on one. A front of :PORT listens on all addresses for any
host name, as a container needs. 'kzfast new -' with the same flags prints the configuration,
as a starting point for further settings.

--files serves a directory, with index.html for the routes of a single-page app. A backend
with paths in front, /api,/ws=URI, gets only those and their subpaths. They reach it
unchanged, unless the URI has a path of its own: /api=http://localhost:3000/ strips /api.

With TLS on port 443, port 80 redirects there, unless you add --no-redirect.

Each flag but -D can also come from the environment: KZFAST_BEHIND (separate several with
commas), KZFAST_FRONT, KZFAST_DATA_DIR, KZFAST_CONFIG and so on. The command line wins.
These make a member of a cluster, with a key from 'kzfast keys':

  KZFAST_FRONT=:8080  KZFAST_HOSTS=members.example.com  KZFAST_CLUSTER_KEY=KEY

And these let an orchestrator probe it, scrape its metrics and collect its access log:

  KZFAST_PROBE_LISTEN=:9001  KZFAST_ACCESS_LOG=stdout

Management commands, reloads and upgrades work without a file too. Flags, the environment and
standard input are read once: to change them, restart the gateway.`

func newRun() *cobra.Command {
	f := runFlags{timestamps: true}
	var reading configFlags
	var plan filelessFlags
	cmd := &cobra.Command{
		Use:   "run",
		Short: "Run a gateway, from a file or from flags",
		Long:  aboutRun,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return strayArgument(args[0])
			}
			if err := readEnvironment(cmd); err != nil {
				return err
			}
			o, err := reading.options()
			if err != nil {
				return err
			}
			if plan.member != "" {
				o.Define["member"] = plan.member
			}
			described := slices.IndexFunc(planFlags, cmd.Flags().Changed)
			switch {
			case described >= 0 && f.config != "":
				return fmt.Errorf("--config and --%s exclude each other, also as %s and %s; use a file or flags", planFlags[described], variableOf("config"), variableOf(planFlags[described]))
			case described >= 0:
				plan.kind, o.Kind = o.Kind, conf.KzfastFile
				f.generate = func(o *conf.Options) (string, error) { return generate(cmd, f, &plan, o) }
				return runGateway(cmd, f, o)
			case cmp.Or(f.config, o.DefaultFile()) == "":
				return errors.New("run needs a backend or a file, as in 'kzfast run --behind http://localhost:3000' or 'kzfast run --config member.xml'")
			}
			f.config = cmp.Or(f.config, o.DefaultFile())
			return runGateway(cmd, f, o)
		},
	}
	f.add(cmd)
	reading.add(cmd)
	plan.add(cmd)
	return cmd
}

// generate builds the configuration from the flags of plan, and prints any notes about them; see [runFlags.generate].
func generate(cmd *cobra.Command, f runFlags, plan *filelessFlags, o *conf.Options) (name string, err error) {
	notes := cmd.ErrOrStderr()
	if f.rehearsal > 0 { // In a preflight run, the first line of stderr is taken as the cause of a failure.
		notes = io.Discard
	}
	if f.log == "json" { // Default the access log to JSON too, since both logs may share standard output.
		plan.accessLogFormat = cmp.Or(plan.accessLogFormat, f.log)
	}
	name, err = plan.configure(o, notes)
	if err != nil {
		return "", &cli.Failure{Status: exitFailed, Text: err.Error()}
	}
	printNotes(notes, f.log, append(kindNotes(plan.kind), plan.notes...))
	if !cmd.Flags().Changed("behind") && !cmd.Flags().Changed("files") && f.log != "json" {
		_, _ = fmt.Fprintf(notes, "kzfast: neither --behind nor %s names a backend, so the gateway only echoes WebSocket messages\n", variableOf("behind"))
	}
	return name, nil
}

func strayArgument(arg string) error {
	flag := "config"
	if strings.Contains(arg, ":") {
		flag = "behind"
	}
	return fmt.Errorf("run takes no argument; did you mean 'kzfast run --%s %s'?", flag, quoted(arg))
}

// readEnvironment sets each flag that the command line omits from its environment variable. If the command line
// selects either a file or a generated configuration, the variables for the other are ignored. The variables of
// extraFlags are read only for a generated configuration.
func readEnvironment(cmd *cobra.Command) error {
	flags := cmd.Flags()
	names := []string{"log", "pprof", "verbose", "strict", "data-dir", "member"}
	if !slices.ContainsFunc(basicFlags, flags.Changed) {
		names = append(names, "config")
	}
	if !flags.Changed("config") {
		names = append(names, basicFlags...)
	}
	if err := readVariables(cmd, names); err != nil || !slices.ContainsFunc(planFlags, flags.Changed) {
		return err
	}
	return readVariables(cmd, extraFlags)
}

// readVariables sets each named flag that the command line omits from its environment variable.
func readVariables(cmd *cobra.Command, names []string) error {
	for _, name := range names {
		value := strings.TrimSpace(os.Getenv(variableOf(name)))
		if value == "" || cmd.Flags().Changed(name) {
			continue
		}
		if err := setFromText(cmd, name, value); err != nil {
			return fmt.Errorf("%s: %w", variableOf(name), err)
		}
	}
	return nil
}

// setFromText sets a flag from the value of an environment variable. Booleans may also be spelled yes, no, on or off.
func setFromText(cmd *cobra.Command, flag, value string) error {
	switch word := strings.ToLower(value); {
	case flag == "log":
		value = word
	case cmd.Flags().Lookup(flag).Value.Type() != "bool":
	case slices.Contains([]string{"1", "true", "yes", "on"}, word):
		value = "true"
	case slices.Contains([]string{"0", "false", "no", "off"}, word):
		value = "false"
	default:
		return fmt.Errorf("%q is neither true nor false", value)
	}
	return cmd.Flags().Set(flag, value)
}

// variableOf is the environment variable that stands for a flag of 'kzfast run'.
func variableOf(flag string) string {
	return "KZFAST_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}
