//go:build unix

package main

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/command/run"
	"github.com/kzfast/kzfast/internal/gateway"
	"github.com/kzfast/kzfast/internal/gateway/check"
)

// rehearsalFlag is hidden: a reload uses it.
const rehearsalFlag = run.PreflightFlag

// tryBuild is the part of a start that check runs too.
var tryBuild check.Builder = gateway.TryBuild

var buildOffline = gateway.Offline

// shareSecret lets the group of a folder read a file that root has written there, if the folder is
// closed to others: it is that of the user that the gateway runs as, such as /etc/kzfast.
func shareSecret(file string) error {
	dir, err := os.Stat(filepath.Dir(file))
	if err != nil || os.Geteuid() != 0 || dir.Mode().Perm()&0o007 != 0 {
		return err
	}
	return errors.Join(os.Chown(file, -1, int(dir.Sys().(*syscall.Stat_t).Gid)), os.Chmod(file, 0o640))
}

func runGateway(cmd *cobra.Command, f runFlags, reading conf.Options) error {
	o := run.Options{
		Config: f.config, Reading: reading, Version: version,
		Log: cmd.OutOrStdout(), LogFormat: f.log, Verbose: f.verbose, Profiles: f.profiles, Timestamps: f.timestamps,
	}
	if f.generate != nil {
		o.Generate = func(o *run.Options) (err error) {
			o.Config, err = f.generate(&o.Reading)
			return err
		}
	}
	var err error
	if f.rehearsal > 0 {
		err = run.Preflight(f.rehearsal, o)
	} else {
		err = run.Gateway(cmd.Context(), o)
	}
	if errors.Is(err, run.ErrReported) {
		return errReported
	}
	return err
}
