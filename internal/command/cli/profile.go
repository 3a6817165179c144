package cli

import (
	"bytes"
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/util/fileutil"
	"github.com/kzfast/kzfast/internal/util/profiles"
)

// ProfileCommands returns the subcommands of kzfast profile, one for each kind of profile.
func ProfileCommands(o Options) (list []*cobra.Command) {
	for _, kind := range profiles.Kinds() {
		list = append(list, newProfile(o, kind))
	}
	return list
}

// A profileRequest holds the flags and arguments of a 'kzfast profile' subcommand.
type profileRequest struct {
	kind    profiles.Kind
	seconds int
	member  string
	file    string

	top        int
	web        bool
	address    string   // listen address of pprof's web interface
	pprofFlags []string // the arguments after --
}

func newProfile(o Options, kind profiles.Kind) *cobra.Command {
	p := &profileRequest{kind: kind}
	c := command(o, &cobra.Command{Use: kind.Name, Short: "Show " + kind.About, Args: cobra.NoArgs}, func(t *talk, args []string) error {
		p.pprofFlags = args
		return p.run(t)
	})
	f := c.Flags()
	if kind.Seconds > 0 {
		f.IntVar(&p.seconds, "seconds", kind.Seconds, fmt.Sprintf("`number` of seconds to record, up to %d", profiles.MaxSeconds))
	}
	if kind.Trace {
		c.Short = "Record " + kind.About
		c.Long = c.Short + " in a file, which 'go tool trace' opens."
		c.memberFlag(&p.member, "trace this `member`, which needs kz:admin.pprof")
		f.StringVar(&p.file, "output", "", "output `file` (default: a new file in the current directory)")
		return c.Command
	}
	c.Use += " [flags] [-- pprof flags]"
	c.Long = c.Short + ".\nThe command prints the top entries, saves the profile, or serves its flame graph.\n" +
		"Flags after -- go to pprof, such as -cum, -traces, -focus=REGEXP or -diff_base=FILE."
	c.Args = nil // accept any arguments here; validate separates pprof's flags from stray arguments
	c.memberFlag(&p.member, "profile this `member`, or all; other members need kz:admin.pprof")
	f.StringVar(&p.file, "output", "", "save the profile to this `file` instead of printing it")
	f.IntVar(&p.top, "top", 20, "`number` of entries to print; 0 for all")
	f.BoolVar(&p.web, "web", false, "open the flame graph in a browser")
	f.StringVar(&p.address, "http", "", "like --web, at this `address`, such as 127.0.0.1:6061")
	return c.Command
}

func (p *profileRequest) run(t *talk) error {
	if p.file == "" && (p.kind.Trace || t.json) {
		p.file = "kzfast-" + p.kind.Name + time.Now().Format("-20060102-150405") + p.extension()
	}
	if err := p.validate(t); err != nil {
		return err
	}
	if err := p.checkView(); err != nil {
		return err
	}
	noteMember(t, p.member)
	members, missing, err := p.targets(t)
	if err != nil {
		return err
	}
	if p.seconds > 0 && terminal(t.cmd.ErrOrStderr()) {
		t.note("recording for %d s", p.seconds)
	}
	if p.kind.Trace {
		trace, err := p.fetch(t.gateway, members[0].ID)
		if err != nil {
			return err
		}
		return p.save(t, trace, nil)
	}
	merged, silent, err := p.fetchAll(t, members)
	missing = append(missing, silent...)
	t.missing(missing)
	if err != nil {
		return err
	}
	if p.file != "" {
		var b bytes.Buffer
		if err := merged.Write(&b); err != nil {
			return err
		}
		if err := p.save(t, b.Bytes(), missing); err != nil || !p.wantsView() {
			return err
		}
	}
	return p.view(merged)
}

func (p *profileRequest) extension() string {
	if p.kind.Trace {
		return ".out"
	}
	return ".pprof"
}

// wantsView reports whether the command line names a way to show the profile.
func (p *profileRequest) wantsView() bool { return p.web || p.address != "" || len(p.pprofFlags) > 0 }

// validate checks the command line before the profile is recorded, so that the operator does not wait in vain.
func (p *profileRequest) validate(t *talk) error {
	switch {
	case len(p.pprofFlags) > 0 && t.cmd.ArgsLenAtDash() != 0:
		return fail(Usage, "profile %s takes no argument, such as %q; name a member with --member, and put pprof's flags after --", p.kind.Name, p.pprofFlags[0])
	case p.kind.Seconds > 0 && (p.seconds < 1 || p.seconds > profiles.MaxSeconds):
		return fail(Usage, "--seconds %d: want 1 to %d", p.seconds, profiles.MaxSeconds)
	case p.top < 0:
		return fail(Usage, "--top %d: want 0 or more", p.top)
	case p.kind.Trace && p.member == "all":
		return fail(Usage, "traces cannot be merged; name one member")
	case t.json && p.wantsView():
		return fail(Usage, "-o json only saves the profile; omit --web, --http and pprof's flags")
	case p.file == "":
		return nil
	}
	if err := fileutil.CheckOutput(p.file, false); err != nil {
		return fail(Usage, "--output: %v", err)
	}
	return nil
}

// targets returns the members to profile, and those that have failed. Without --member it asks the gateway nothing,
// since the overview of a cluster waits for members that are slow.
func (p *profileRequest) targets(t *talk) (members []api.Member, failed []api.Missing, err error) {
	switch p.member {
	case "":
		return []api.Member{{ID: "self"}}, nil, nil
	case "all":
	default:
		m, err := t.member(p.member)
		return []api.Member{m}, nil, err
	}
	c, err := get[api.Cluster](t.gateway, "cluster", nil)
	t.names = namesOf(c.Members)
	for _, m := range c.Members {
		switch {
		case m.Alive():
			members = append(members, m)
		case m.State == api.Failed:
			failed = append(failed, api.Missing{Member: m.ID, Reason: cmp.Or(m.Silent, "it has failed")})
		}
	}
	return members, failed, err
}

func (p *profileRequest) save(t *talk, data []byte, missing []api.Missing) error {
	if err := fileutil.WriteOutput(p.file, data, 0o600, false); err != nil {
		return fail(No, "--output: %v", err)
	}
	switch {
	case fileutil.IsOutputStream(p.file): // print no confirmation, which would corrupt the profile on standard output
	case t.json:
		return t.printJSON(map[string]any{"file": p.file, "missing": missing})
	default:
		t.println(p.file)
	}
	return nil
}
