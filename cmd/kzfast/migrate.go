package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/command/cli"
	"github.com/kzfast/kzfast/internal/command/migrate"
	"github.com/kzfast/kzfast/internal/util/fileutil"
)

const aboutMigrate = `Convert KAAZING Gateway configurations for kzfast.

Files of any release are accepted (namespaces excalibur, dragonfire and 2012/03 to
2016/06). Pass the files of all members of a cluster together. The report lists which
services run unchanged, which need manual work and which features are gone, with their
replacements. It also covers KAAZING Gateway's two migration checklists.

The result is written next to the original as FILE.new, unless nothing has to change.
It keeps the meaning, the comments and the order of the original.

Exit status: 0 everything runs as before; 1 something is gone or needs manual work;
255 a new file fails 'kzfast check' or could not be written; 2 usage error.`

func newMigrate() *cobra.Command {
	var flags configFlags
	var file, page string
	cmd := &cobra.Command{
		Use:   "migrate FILE...",
		Short: "Convert KAAZING Gateway configurations",
		Long:  aboutMigrate,
		Args:  cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			o, err := flags.options()
			if err != nil {
				return err
			}
			if file == standardOutput {
				file = "-"
			}
			sources, err := sourcesOf(files, file)
			if err != nil {
				fmt.Fprintf(cmd.ErrOrStderr(), "kzfast: %v\n", err)
				return errReported
			}
			report := migrate.Run(sources, o)
			return tellMigration(cmd, report, file, page)
		},
	}
	cmd.Flags().StringVarP(&file, "output", "o", "", "write the result to `FILE`, to a directory, or to standard output (-)")
	cmd.Flags().StringVar(&page, "report", "", "also write the report to `FILE`, as HTML")
	cmd.Flags().StringArrayVarP(&flags.defines, "define", "D", nil, "set a configuration parameter as `name=value`; repeatable")
	return cmd
}

// standardOutput is a name of what - stands for, where notes go to the standard error.
const standardOutput = "/dev/stdout"

// sourcesOf reads the files and says where the new ones go.
func sourcesOf(files []string, to string) (sources []migrate.Source, err error) {
	folder, err := os.Stat(to)
	inFolder := err == nil && folder.IsDir()
	if len(files) > 1 && to != "" && !inFolder {
		if to == "-" || !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("--output %s is not a directory, and there are %d files; name a directory", to, len(files))
		}
		inFolder = true // it will be made
	}
	for _, f := range files {
		s := migrate.Source{Name: f}
		if s.Text, err = os.ReadFile(f); err != nil {
			return nil, err
		}
		switch {
		case inFolder:
			s.Target = filepath.Join(to, filepath.Base(f))
		case to != "-":
			s.Target = to
		}
		sources = append(sources, s)
	}
	return sources, nil
}

// tellMigration writes the new files and the report.
func tellMigration(cmd *cobra.Command, report *migrate.Report, to, page string) error {
	out := cmd.OutOrStdout()
	if to == "-" {
		if _, err := io.WriteString(out, report.Files[0].New); err != nil {
			return err
		}
		out = cmd.ErrOrStderr()
	}
	if err := report.WriteText(out); err != nil {
		return err
	}
	fmt.Fprintln(out)
	failed := false
	for _, f := range report.Files {
		switch {
		case f.New == "" || to == "-":
		case f.Target == f.Name && f.New == string(f.Text):
			fmt.Fprintf(out, "No changes are needed in %s.\n", f.Name)
		default:
			if err := writeMigrated(f, to == ""); err != nil {
				fmt.Fprintf(cmd.ErrOrStderr(), "kzfast: %v\n", err)
				failed = true
				continue
			}
			fmt.Fprintf(out, "Written: %s\n", f.Target)
		}
	}
	if page != "" {
		if err := writePage(report, page); err != nil {
			fmt.Fprintf(cmd.ErrOrStderr(), "kzfast: %v\n", err)
			failed = true
		}
	}
	switch worst := report.Worst(); {
	case failed || worst == migrate.Broken:
		return errReported
	case worst <= migrate.Look:
		return &cli.Failure{Status: 1}
	}
	return nil
}

// writeMigrated writes a new file, with the permissions of the old one.
// One that nobody has named does not take the place of another text: somebody may have worked on it.
func writeMigrated(f *migrate.File, unnamed bool) error {
	if old, err := os.ReadFile(f.Target); unnamed && err == nil && string(old) != f.New {
		return fmt.Errorf("%s already exists with different contents; remove it, or name a file with --output", f.Target)
	}
	mode := os.FileMode(0o644)
	if info, err := os.Stat(f.Name); err == nil {
		mode = info.Mode().Perm()
	}
	if err := os.MkdirAll(filepath.Dir(f.Target), 0o755); err != nil {
		return err
	}
	return fileutil.WriteOutput(f.Target, []byte(f.New), mode, true)
}

func writePage(report *migrate.Report, name string) error {
	var page bytes.Buffer
	if err := report.WritePage(&page, version, time.Now()); err != nil {
		return err
	}
	return fileutil.WriteOutput(name, page.Bytes(), 0o644, true)
}
