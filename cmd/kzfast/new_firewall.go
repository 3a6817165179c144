package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/command/setup"
	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// mayWriteBoth checks that both configuration files of --firewall can be written: outer, and the inner gateway's file
// in the same directory.
func mayWriteBoth(outer string, force bool) error {
	switch name := filepath.Base(outer); {
	case isStream(outer):
		return errors.New("--firewall writes several files, so it cannot write to a stream; name a file, or none")
	case name == setup.InnerFile || name == setup.ReverseKeyFile:
		return fmt.Errorf("%s is the inner gateway's file; choose another name for the outer gateway's file", name)
	}
	if err := mayWrite(outer, force); err != nil {
		return err
	}
	if err := fileutil.CheckOutput(filepath.Join(filepath.Dir(outer), setup.InnerFile), force); err != nil {
		return fmt.Errorf("%w; use another directory, or add --force", err)
	}
	return nil
}

// writeInner writes the inner gateway's configuration and key. It keeps an existing key, which running gateways may
// use.
func writeInner(dir string, p *setup.Plan) error {
	text, err := p.InnerText()
	if err != nil {
		return err
	}
	if !exists(dir, setup.ReverseKeyFile) {
		key := filepath.Join(dir, setup.ReverseKeyFile)
		if err := writeNew(key, setup.NewReverseKey(), 0o600); err != nil {
			return err
		}
		if err := shareSecret(key); err != nil {
			return err
		}
	}
	return writeConfiguration(filepath.Join(dir, setup.InnerFile), text)
}

// writeTrusted writes the certificates that the inner gateway must trust, unless the file already contains them.
func writeTrusted(file string, text []byte, force bool) error {
	if old, err := os.ReadFile(file); err == nil && bytes.Contains(old, text) {
		return nil
	}
	if err := fileutil.CheckOutput(file, force); err != nil {
		return fmt.Errorf("%w; use another directory, or add --force", err)
	}
	return fileutil.WriteOutput(file, text, 0o644, true)
}

// deploymentNotes lists the files that each side of the firewall needs, with warnings about their connection.
func deploymentNotes(outer string, beside []string, p *setup.Plan) string {
	outside, inside := []string{filepath.Base(outer)}, []string{setup.InnerFile, setup.ReverseKeyFile}
	outside = append(outside, slices.DeleteFunc(slices.Clone(beside), func(name string) bool { return name == p.TrustedFile() })...)
	if p.TrustedFile() != "" {
		inside = append(inside, p.TrustedFile())
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\nOutside, where clients connect: %s\n", strings.Join(outside, ", "))
	fmt.Fprintf(&b, "Inside, behind the firewall:    %s\n", strings.Join(inside, ", "))
	fmt.Fprintf(&b, "The inner gateway opens no port. It connects to %s.\n", p.Meeting())
	if !p.Secure() && p.Named() {
		b.WriteString("The tunnel is not encrypted, so its traffic can be read and changed in transit. Use a wss or https address for clients.\n")
	}
	if p.Trusted() != nil {
		fmt.Fprintf(&b, "This system does not trust the certificate, so %s holds the last certificate of its chain. Put the CA's certificate there, so that renewals need no change on the inner gateway.\n", p.TrustedFile())
	}
	if p.TrustedFile() != "" && p.Back().Secure() {
		fmt.Fprintf(&b, "The inner gateway trusts only %s: add the CA of %s to that file.\n", p.TrustedFile(), p.Back().Connect)
	}
	return b.String()
}
