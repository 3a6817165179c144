package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/command/setup"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/util/fileutil"
)

const aboutNew = `Generate a configuration from three answers: the backend, the address that clients connect
to, and the hosts that run the gateway. Enter accepts the default in brackets; the defaults
give a gateway that runs on this machine.

Each answer is also a flag. If any of these flags is given, no questions are asked and the
other answers take their defaults:

  kzfast new --behind mqtt
  kzfast new --behind tcp://10.0.0.9:7000 --front wss://gw.example.com/ --pages https://www.example.com
  kzfast new --behind http://10.0.0.7:3000 --behind http://10.0.0.8:3000 --handover resume
  kzfast new --files dist --behind /api,/ws=http://localhost:3000 --front https://app.example.com/
  kzfast new --front wss://gw.example.com/ --hosts gw1.example.com,gw2.example.com
  kzfast new --behind http://10.0.0.9:3000/ --firewall --front https://app.example.com/

--firewall sets up a reverse tunnel to a backend that the gateway cannot connect to. It
writes outer.xml (or FILE) for the public gateway, inner.xml for a second gateway next to
the backend, which connects outwards, and reverse.key for both. At a terminal this is an
extra question; it is not asked when the answers come from a pipe.

FILE defaults to member.xml; - prints the configuration. For a complete directory with pages,
users and demos, use 'kzfast init'. To convert a KAAZING Gateway configuration, use
'kzfast migrate'. To run a gateway from these flags without a file, use 'kzfast run'.`

func newNew() *cobra.Command {
	var f newFlags
	var reading configFlags
	cmd := &cobra.Command{
		Use:   "new [FILE]",
		Short: "Generate a configuration, interactively or from flags",
		Long:  aboutNew,
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			file := ""
			if len(args) > 0 {
				file, f.named = args[0], true
			}
			kind, err := parseKind("--defaults", reading.defaults)
			if err != nil {
				return err
			}
			printNotes(cmd.ErrOrStderr(), "text", kindNotes(kind))
			if err := writeDraft(cmd, file, f); err != nil {
				fmt.Fprintf(cmd.ErrOrStderr(), "kzfast: %v\n", err)
				return errReported
			}
			return nil
		},
	}
	f.add(cmd)
	reading.addDefaults(cmd)
	cmd.Flags().BoolVar(&f.floating, "floating", false, "clients connect to an address that moves between the --hosts, as with keepalived")
	cmd.MarkFlagsMutuallyExclusive("floating", "firewall")
	cmd.Flags().BoolVar(&f.force, "force", false, "overwrite an existing configuration")
	return cmd
}

// writeDraft asks or takes the flags, writes, and says what to do next.
func writeDraft(cmd *cobra.Command, file string, f newFlags) error {
	if file == standardOutput {
		file = "-"
	}
	if f.named && isPEM(file) {
		if n := len(f.certificates); n > 0 && !strings.Contains(f.certificates[n-1], ",") {
			return fmt.Errorf("%s holds a key or certificate and is not overwritten; if it is the key, write --certificate %s", file, quoted(f.certificates[n-1]+","+file))
		}
		return fmt.Errorf("%s holds a key or certificate and is not overwritten; name another file", file)
	}
	choose := func(firewall bool) error { // before somebody has answered for nothing
		if !f.named {
			file = usualFile(firewall)
		}
		if firewall {
			return mayWriteBoth(file, f.force)
		}
		return mayWrite(file, f.force)
	}
	if err := choose(f.firewall); err != nil {
		return err
	}
	asked := !f.firewall && !f.floating && !slices.ContainsFunc(planFlags, func(name string) bool { return name != "firewall" && cmd.Flags().Changed(name) })
	plan := &setup.Plan{Firewall: f.firewall, Floating: f.floating, Reachable: file != "-"} // "-" shows what 'kzfast run' uses
	var err error
	if asked {
		d := newDialog(cmd.InOrStdin(), cmd.ErrOrStderr())
		if !isStream(file) {
			d.firewall = choose
		}
		err = d.complete(plan)
	} else {
		err = f.complete(plan)
	}
	if err != nil {
		return err
	}
	printNotes(cmd.ErrOrStderr(), "text", plan.Warnings)
	if full, err := filepath.Abs(file); err == nil && full == serviceFile && file != "-" {
		file = serviceFile
		plan.Storage = serviceStorage
	}
	if err := plan.CheckSecrets(filepath.Dir(file)); err != nil {
		return fmt.Errorf("--files: %w", err)
	}
	text, err := plan.Text()
	if err != nil {
		return err
	}
	if isStream(file) {
		if plan.NeedsKeyFile() {
			fmt.Fprintf(cmd.ErrOrStderr(), "It needs a key beside it: kzfast keys --make %s\n", setup.KeyFile)
		}
		if plan.ForDevelopment() {
			fmt.Fprintf(cmd.ErrOrStderr(), "It needs a certificate beside it: kzfast certs --make %s\n", strings.Join(plan.Certified(), " "))
		}
		if file != "-" {
			return fileutil.WriteOutput(file, []byte(text), 0, true)
		}
		_, err := io.WriteString(cmd.OutOrStdout(), text)
		return err
	}
	return writeFiles(cmd.OutOrStdout(), file, text, plan, f.force)
}

// writeFiles writes the text of a plan and all that belongs beside it, and says what to do with them.
func writeFiles(out io.Writer, file, text string, p *setup.Plan, force bool) error {
	dir, checked := filepath.Dir(file), []string{file}
	if p.Trusted() != nil { // first, since it may be refused
		if err := writeTrusted(filepath.Join(dir, p.TrustedFile()), p.Trusted(), force); err != nil {
			return err
		}
	}
	beside, err := writeBeside(dir, p, force)
	if err != nil {
		return err
	}
	written := append([]string{file}, beside...)
	if p.Firewall {
		if err := writeInner(dir, p); err != nil {
			return err
		}
		checked = append(checked, filepath.Join(dir, setup.InnerFile))
		written = append([]string{file, setup.InnerFile, setup.ReverseKeyFile}, beside...)
		if p.Trusted() != nil {
			written = append(written, p.TrustedFile())
		}
	}
	if err := writeConfiguration(file, text); err != nil {
		return err
	}
	fmt.Fprintf(out, "Written: %s\n", strings.Join(written, ", "))
	for _, d := range check.Files(checked, conf.Options{}, false) {
		if p.Firewall && d.Severity == conf.Info { // that both sides fit
			continue
		}
		if !p.Clustered() || d.Severity == conf.Error { // else most are about other hosts
			fmt.Fprintln(out, d)
		}
	}
	fmt.Fprint(out, nextCommands(file, beside, p))
	return nil
}

func writeConfiguration(file, text string) error {
	if err := fileutil.WriteOutput(file, []byte(text), 0o644, true); err != nil {
		return err
	}
	return shareSecret(file) // whatever root's umask is
}

func usualFile(firewall bool) string {
	if firewall {
		return setup.OuterFile
	}
	return "member.xml"
}

// isStream reports whether no other file can stand beside that one.
func isStream(file string) bool { return file == "-" || fileutil.IsOutputStream(file) }

// isPEM reports whether file holds a key or a certificate, and so was meant for a flag.
func isPEM(file string) bool {
	info, err := os.Stat(file)
	if err != nil || isStream(file) || !info.Mode().IsRegular() {
		return false
	}
	text, _ := os.ReadFile(file) // what cannot be read is left to mayWrite
	return bytes.Contains(text, []byte("-----BEGIN ")) && !bytes.Contains(text, []byte("gateway-config"))
}

func mayWrite(file string, force bool) error {
	if file == "-" {
		return nil
	}
	err := fileutil.CheckOutput(file, force)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%w; name another file, or add --force", err)
	}
	return err
}

// writeBeside writes the secrets that the configuration names. Those that exist are used as they
// are: other members or clients may know them.
func writeBeside(dir string, p *setup.Plan, force bool) (names []string, err error) {
	if p.NeedsKeyFile() {
		names = append(names, setup.KeyFile)
		if !exists(dir, setup.KeyFile) {
			key := filepath.Join(dir, setup.KeyFile)
			if _, err := conf.MakeKeyFile(key); err != nil {
				return nil, err
			}
			if err := shareSecret(key); err != nil {
				return nil, err
			}
		}
	}
	if !p.ForDevelopment() {
		return names, nil
	}
	names = append(names, p.CertificateFile(), p.AuthorityFile())
	file, trusted := filepath.Join(dir, p.CertificateFile()), filepath.Join(dir, p.AuthorityFile())
	if exists(dir, p.CertificateFile()) {
		err := p.Fits(file)
		switch {
		case err == nil:
			return names, nil
		case !force:
			return nil, fmt.Errorf("%w; add --force to generate a new one", err)
		}
		if err := errors.Join(os.Remove(file), os.RemoveAll(trusted)); err != nil {
			return nil, err
		}
	}
	store, authority, err := p.MakeCertificate()
	if err != nil {
		return nil, err
	}
	if err := writeNew(file, store, 0o600); err != nil {
		return nil, err
	}
	return names, errors.Join(shareSecret(file), writeNew(trusted, authority, 0o644))
}

func exists(dir, name string) bool {
	_, err := os.Stat(filepath.Join(dir, name))
	return err == nil
}
