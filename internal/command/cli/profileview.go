package cli

import (
	"cmp"
	"errors"
	"flag"
	"io"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/pprof/driver"
	"github.com/google/pprof/profile"
)

// view hands the profile to pprof, which prints a report or serves its web interface until the process ends.
func (p *profileRequest) view(recorded *profile.Profile) error {
	if _, err := os.UserConfigDir(); err != nil {
		// pprof's web interface does not start without a home directory for its saved views, which a container may
		// lack.
		_ = os.Setenv("HOME", os.DevNull)
	}
	if err := driver.PProf(&driver.Options{Flagset: p.newPprofFlags(recordedSource), Fetch: fetcher{recorded}}); err != nil {
		return fail(No, "pprof: %v", err)
	}
	return nil
}

// checkView checks pprof's flags and listen address before the profile is recorded.
func (p *profileRequest) checkView() error {
	if !p.wantsView() {
		return nil
	}
	flags := p.newPprofFlags()
	flags.onlyParse = true
	// Run pprof only so that it defines and parses its flags. It then fails because it has no profile, which is
	// expected.
	_ = driver.PProf(&driver.Options{Flagset: flags})
	switch {
	case errors.Is(flags.err, flag.ErrHelp):
		return fail(Usage, "the flags after -- are those of 'go tool pprof', such as -cum, -traces, -focus=REGEXP or -diff_base=FILE")
	case flags.err != nil:
		return fail(Usage, "pprof: %v", flags.err)
	case flags.NArg() > 0: // pprof would merge the argument into the profile, and take later flags for files too
		return fail(Usage, "pprof: %q is not a flag; to compare with a saved profile, write -diff_base=FILE", flags.Arg(0))
	}
	for _, name := range []string{"focus", "ignore", "hide", "show", "show_from", "list", "peek"} {
		if _, err := regexp.Compile(flags.Lookup(name).Value.String()); err != nil {
			return fail(Usage, "-%s: %v", name, err)
		}
	}
	for _, name := range []string{"base", "diff_base"} {
		if source := flags.Lookup(name).Value.String(); source != "" && !strings.Contains(source, ":") { // not a URL
			if _, err := os.Stat(source); err != nil {
				return fail(Usage, "-%s: %v", name, err)
			}
		}
	}
	address := flags.Lookup("http").Value.String()
	if address == "" {
		return nil
	}
	if strings.HasPrefix(address, ":") {
		address = "localhost" + address // as pprof does
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		return fail(No, "--http: %v", err)
	}
	return l.Close()
}

func (p *profileRequest) newPprofFlags(sources ...string) *pprofFlags {
	set := flag.NewFlagSet("pprof", flag.ContinueOnError)
	set.SetOutput(io.Discard) // checkView reports the error
	return &pprofFlags{FlagSet: set, args: slices.Concat(p.viewFlags(), p.pprofFlags, sources), top: p.top}
}

func (p *profileRequest) viewFlags() []string {
	flags := []string{"-symbolize=none"} // the member has resolved the names, also in a stripped binary
	if !p.web && p.address == "" {
		return flags
	}
	if p.member == "all" {
		flags = append(flags, "-tagroot="+memberLabel)
	}
	return append(flags, "-http="+cmp.Or(p.address, "127.0.0.1:"))
}

// recordedSource is pprof's name for the profile in memory.
const recordedSource = "kzfast:profile"

// A fetcher supplies pprof with the recorded profile. It also loads the file of -diff_base, and labels its per-member
// totals as the baseline. URLs and unreadable files are left to pprof.
type fetcher struct{ recorded *profile.Profile }

// Fetch implements [driver.Fetcher].
func (f fetcher) Fetch(source string, _, _ time.Duration) (*profile.Profile, string, error) {
	if source == recordedSource {
		return f.recorded, "", nil
	}
	return readBase(source), "", nil
}

// readBase parses the baseline profile in file. It returns nil if the file does not hold a profile.
func readBase(file string) *profile.Profile {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil
	}
	base, err := profile.ParseData(data)
	if err != nil {
		return nil
	}
	for i, comment := range base.Comments {
		if total, ok := strings.CutPrefix(comment, memberComment); ok {
			base.Comments[i] = "Base of " + total
		}
	}
	return base
}

// pprofFlags supplies pprof's command line. If the flags would start pprof's interactive shell, it requests a listing
// of the top entries instead.
type pprofFlags struct {
	*flag.FlagSet
	args []string
	top  int

	onlyParse bool  // makes Parse return no source
	err       error // the error from Parse
}

// Parse implements [driver.FlagSet].
func (f *pprofFlags) Parse(func()) []string {
	if f.err = f.FlagSet.Parse(f.args); f.err != nil || f.onlyParse {
		return nil
	}
	hasReport, hasCount := false, false
	f.Visit(func(set *flag.Flag) {
		hasReport = hasReport || set.Name == "http" || strings.HasPrefix(set.Usage, "Generate a report")
		hasCount = hasCount || set.Name == "nodecount"
	})
	if !hasReport {
		_ = f.Set("top", "true")
	}
	if !hasCount && f.Lookup("top").Value.String() == "true" {
		_ = f.Set("nodecount", strconv.Itoa(f.top))
	}
	return f.Args()
}

// StringList implements [driver.FlagSet].
func (f *pprofFlags) StringList(name, value, usage string) *[]*string {
	return &[]*string{f.String(name, value, usage)}
}

// ExtraUsage implements [driver.FlagSet].
func (*pprofFlags) ExtraUsage() string { return "" }

// AddExtraUsage implements [driver.FlagSet].
func (*pprofFlags) AddExtraUsage(string) {}
