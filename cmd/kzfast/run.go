package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/command/cli"
)

// configFlags are what says which configuration is meant.
type configFlags struct {
	defines  []string
	strict   bool
	defaults string
}

func (f *configFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringArrayVarP(&f.defines, "define", "D", nil, "set a configuration parameter as `name=value`; repeatable")
	cmd.Flags().BoolVar(&f.strict, "strict", false, "treat unsupported service types as errors instead of warnings")
	f.addDefaults(cmd)
}

// addDefaults registers --defaults, which chooses the kind of a file. It is hidden, because a file's namespace does that.
func (f *configFlags) addDefaults(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.defaults, "defaults", "", "")
	_ = cmd.Flags().MarkHidden("defaults") // It fails only for an unknown flag.
}

// featureGate begins what switched KAAZING Gateway's features on and does
// nothing here (config.md §1).
const featureGate = "feature."

func (f *configFlags) options() (conf.Options, error) {
	o := conf.Options{Define: make(map[string]string), GatewayOpts: os.Getenv("GATEWAY_OPTS"), Strict: f.strict}
	o.DrainMode = strings.TrimSpace(os.Getenv(conf.DrainModeVariable))
	o.DrainLinger = strings.TrimSpace(os.Getenv(conf.DrainLingerVariable))
	o.FilelessVariables = filelessVariables()
	for _, d := range f.defines {
		name, value, ok := strings.Cut(d, "=")
		if !ok && strings.HasPrefix(name, featureGate) {
			continue
		}
		if !ok || name == "" {
			return o, fmt.Errorf("-D %s: want name=value", d)
		}
		o.Define[name] = value
	}
	source, text := "--defaults", f.defaults
	if text == "" {
		source = variableOf("defaults")
		text = strings.TrimSpace(os.Getenv(source))
	}
	var err error
	o.Kind, err = parseKind(source, text)
	return o, err
}

// parseKind reads the value of a flag or a variable. An empty one lets the file decide.
func parseKind(source, text string) (conf.Kind, error) {
	if text == "" {
		return 0, nil
	}
	kind, err := conf.ParseKind(text)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", source, err)
	}
	return kind, nil
}

// runFlags say how to run a gateway.
type runFlags struct {
	config, log, profiles string
	verbose, timestamps   bool
	rehearsal             int // format of the state that a reload would hand over; 0 runs a gateway

	// generate puts the configuration of a gateway without a file into o, and returns its name. It is nil with a file.
	generate func(o *conf.Options) (name string, err error)
}

func (f *runFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.config, "config", "", "configuration `file` of this member; - is standard input")
	cmd.Flags().StringVar(&f.log, "log", "text", "log `format`: text or json")
	cmd.Flags().StringVar(&f.profiles, "pprof", "", "serve Go profiles on a loopback `address` or unix:PATH")
	cmd.Flags().BoolVar(&f.verbose, "verbose", false, "log debug messages")
	cmd.Flags().IntVar(&f.rehearsal, rehearsalFlag, 0, "")
	_ = cmd.Flags().MarkHidden(rehearsalFlag)
}

// newGateway is kzfast without a command.
func newGateway() *cobra.Command {
	var f runFlags
	var reading configFlags
	var wantsVersion bool
	cmd := &cobra.Command{
		Use:   "kzfast -config member.xml",
		Short: "A clustered WebSocket gateway and reverse proxy",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if wantsVersion {
				fmt.Fprintln(cmd.OutOrStdout(), versionLine())
				return nil
			}
			o, err := reading.options()
			if err != nil {
				return err
			}
			if f.config == "" {
				f.config = o.DefaultFile()
			}
			if f.config == "" {
				fmt.Fprint(cmd.ErrOrStderr(), firstSteps+"\n'kzfast help' lists all commands.\n")
				return &cli.Failure{Status: exitUsage}
			}
			return runGateway(cmd, f, o)
		},
	}
	f.add(cmd)
	reading.add(cmd)
	cmd.Flags().BoolVar(&wantsVersion, "version", false, "print the version")
	return cmd
}
