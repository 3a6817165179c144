// Package check judges configurations, and what they name, before a gateway runs them: each
// alone, with its certificates, against this host, and members against one another. It opens no
// socket that a client could reach, and runs on systems that no gateway runs on.
package check

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/access"
)

// Load reads the configuration of one member and checks it against this host:
// interfaces and, where nothing else can be bound, names. The Config is nil
// when one of the faults is an error.
func Load(file string, o conf.Options) (*conf.Config, conf.Diagnostics) {
	cfg, faults, host := validate(file, o)
	if faults = append(faults, host...); faults.Failed() {
		return nil, faults
	}
	return forBuild(cfg), faults
}

// Files checks files as 'kzfast check' does: each alone, and all that could
// be read against one another and against this host. A file is often checked
// elsewhere than where it will run, so what this host would refuse at start is
// a warning, unless here says that it is meant for this host: then it is an
// error, and the balancers' names are looked up as well. Name servers may be
// asked, each name of a file once.
func Files(files []string, o conf.Options, here bool) conf.Diagnostics {
	return checkFiles(files, o, here, nil, io.Discard)
}

// checkFiles is [Files], and writes the kind and the notes of each valid file to notes. build may be nil.
func checkFiles(files []string, o conf.Options, here bool, build Builder, notes io.Writer) conf.Diagnostics {
	most, names := conf.Warning, conf.Resolver(nil)
	if here {
		most, names = conf.Error, conf.SystemResolver{}
	}
	var all conf.Diagnostics
	var members []*conf.Config
	for _, f := range files {
		cfg, faults, host := validate(f, o)
		all = append(all, faults...)
		if cfg != nil {
			members = append(members, cfg)
			unreadable := unreadableFiles(cfg)
			if build != nil && !faults.Failed() && !host.Failed() && !unreadable.Failed() { // else it would repeat one of those
				host = append(host, tryBuild(f, cfg, build)...)
			}
			all = append(all, append(host, predictOpening(f, cfg)...).OnThisHost(most)...)
			r := review(cfg, here)
			all = slices.Concat(all, unreadable, r.Diagnostics)
			_, _ = fmt.Fprintf(notes, "%s is a %s\n", f, cfg.Kind().Summary())
			for _, line := range r.noteLines() {
				_, _ = fmt.Fprintln(notes, line)
			}
		}
	}
	if len(files) > 1 {
		all = append(all, conf.CheckMembers(members, names)...)
	}
	return all.Distinct()
}

// TokenFile reports a file of tokens that would let nobody in.
func TokenFile(cfg *conf.Config) (found conf.Diagnostics) {
	o := &cfg.Gateway.Operators
	if o.TokenFile == "" {
		return nil
	}
	if err := access.CheckTokenFile(o.TokenFile); err != nil {
		found = append(found, conf.Diagnostic{Pos: o.TokensAt, Rule: "KZ-19", Severity: conf.Error, Text: "<kz:admin.token-file> " + err.Error()})
	}
	return found
}

// Failure makes one error of what was found, nil of nothing.
func Failure(found conf.Diagnostics) error {
	if len(found) == 0 {
		return nil
	}
	return errors.New(strings.TrimSpace(found.Distinct().String()))
}

// Report writes what [Files] finds, and a summary. It reports whether there is no error.
// notes gets the kind of each file, [Notes] and hints. Unless build is nil, it is tried on each file without errors.
func Report(out, notes io.Writer, files []string, o conf.Options, here bool, build Builder) bool {
	faults := checkFiles(files, o, here, build, notes)
	fmt.Fprint(out, faults)
	errs, warnings := len(faults.Errors()), len(faults.Warnings())
	fmt.Fprintf(out, "%d file(s): %d error(s), %d warning(s)", len(files), errs, warnings)
	if n := faults.Skipped(); n > 0 {
		fmt.Fprintf(out, ", %d element(s) without effect", n)
	}
	fmt.Fprintln(out)
	return errs == 0
}
