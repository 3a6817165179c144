package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/command/setup"
)

// filelessFlags describe a gateway that has no configuration file.
type filelessFlags struct {
	newFlags
	dataDir, member string
	kind            conf.Kind // kind is what --defaults asks for in vain.
	notes           []string  // notes are messages for the user, which configure sets.
}

func (f *filelessFlags) add(cmd *cobra.Command) {
	f.newFlags.add(cmd)
	_ = cmd.Flags().MarkHidden("firewall") // The flag exists only to give a helpful error.
	cmd.Flags().StringVar(&f.dataDir, "data-dir", "", "`directory` for generated certificates and the cluster key of a gateway without a file (default: ~/.local/state/kzfast)")
	cmd.Flags().StringVar(&f.member, "member", "", "which `address` of --hosts this gateway is, optional with one DNS name; the same as -D member=ADDRESS")
}

// filelessVariables returns the names of the environment variables that are set, but have no effect with a
// configuration file.
func filelessVariables() (names []string) {
	for _, flag := range append([]string{"data-dir"}, planFlags...) {
		if name := variableOf(flag); strings.TrimSpace(os.Getenv(name)) != "" {
			names = append(names, name)
		}
	}
	return names
}

// configure puts the configuration that 'kzfast new' would write into o, and returns a name for it. The name is the
// same in each process of one gateway, because the path of the admin socket derives from it.
func (f *filelessFlags) configure(o *conf.Options, notes io.Writer) (name string, err error) {
	if f.firewall {
		return "", errors.New("--firewall needs two gateways that share a key; write their files with 'kzfast new --firewall', and run each with --config")
	}
	p := &setup.Plan{Wildcard: true, KeyInEnvironment: conf.ClusterKeyText() != ""}
	if err := f.complete(p); err != nil {
		return "", err
	}
	f.notes = append(port80Notes(p), p.Warnings...)
	member, err := memberOf(p, o.Define["member"])
	if err != nil {
		return "", err
	}
	if member != "" {
		o.Define["member"] = member
	}
	data, _ := f.dataPath() // prepareData reports the error if the directory is needed.
	if err := p.CheckSecrets(data); err != nil {
		return "", fmt.Errorf("--files: %w", err)
	}
	if p.NeedsKeyFile() || p.Secure() && !p.HasCertificate() {
		dir, err := f.prepareData(p)
		if err != nil {
			return "", err
		}
		o.Define["GATEWAY_CONFIG_DIRECTORY"] = dir
		if p.ForDevelopment() {
			fmt.Fprintf(notes, "kzfast: the certificate is for development; connect with: %s\n", connectCommand(dir, p))
		}
	}
	text, err := p.Text()
	o.Text, o.FilelessVariables = []byte(text), nil
	return fmt.Sprintf("flags-%s-%s", cmp.Or(member, strings.Replace(p.Host(), "*", "_", 1)), p.Port()), err
}

// memberOf returns this gateway's own host among the cluster's members, spelled as in the plan, or "" without a
// cluster.
func memberOf(p *setup.Plan, given string) (string, error) {
	i := slices.IndexFunc(p.Members, func(m string) bool { return strings.EqualFold(strings.Trim(m, "[]"), strings.Trim(given, "[]")) })
	switch {
	case p.Discovery() != "": // With one DNS name for all members, --member is optional.
		return given, nil
	case i >= 0:
		return p.Members[i], nil
	case len(p.Members) > 0:
		return "", fmt.Errorf("--hosts needs --member, to say which host this is: one of %s", strings.Join(p.Members, ", "))
	case given != "":
		return "", errors.New("--member needs --hosts, the addresses of all members")
	}
	return "", nil
}

// prepareData creates the data directory, with the secrets that the plan needs, and returns its absolute path.
func (f *filelessFlags) prepareData(p *setup.Plan) (string, error) {
	dir, err := f.dataPath()
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	if p.NeedsKeyFile() && !exists(dir, setup.KeyFile) { // A newly generated key would keep this member out of the cluster.
		return "", fmt.Errorf("--hosts needs the same key on all hosts; create it with 'kzfast keys --make %s' and copy it to the others, or put it into %s",
			quoted(filepath.Join(dir, setup.KeyFile)), conf.ClusterKeyVariable)
	}
	if err != nil {
		return "", fmt.Errorf("no directory for certificates and keys: %w; name a writable one with --data-dir, or bring a certificate with --certificate", err)
	}
	if _, err := writeBeside(dir, p, true); err != nil {
		return "", fmt.Errorf("%w; name a writable directory with --data-dir, or bring a certificate with --certificate", err)
	}
	return dir, nil
}

// dataPath returns the data directory: --data-dir, systemd's StateDirectory=, or else the XDG state directory.
func (f *filelessFlags) dataPath() (string, error) {
	ofService, _, _ := strings.Cut(os.Getenv("STATE_DIRECTORY"), ":")
	if dir := cmp.Or(f.dataDir, ofService); dir != "" {
		return filepath.Abs(dir)
	}
	if state := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(state) {
		return filepath.Join(state, "kzfast"), nil
	}
	home, err := os.UserHomeDir()
	return filepath.Join(home, ".local", "state", "kzfast"), err
}
