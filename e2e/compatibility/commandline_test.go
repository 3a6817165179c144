//go:build linux

package compatibility

import (
	"errors"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Every command of the latest release is there, with its flags, their short forms and their defaults.
func TestReleasesFlags(t *testing.T) {
	t.Parallel()
	is := flags(t, harness.Kzfast(t))
	was := flags(t, harness.Latest.Program(t))
	if len(was) < 30 {
		t.Errorf("%s has %d flags only", harness.Latest.Commit, len(was))
	}
	for _, f := range slices.Sorted(maps.Keys(was)) {
		if !is[f] && !redefinedFlag.MatchString(f) {
			t.Errorf("there is no more %s of %s", f, harness.Latest.Commit)
		}
	}
}

var (
	subcommand = regexp.MustCompile(`(?m)^  ([a-z]+) +[A-Z]`)
	flagLine   = regexp.MustCompile(`(?m)^ +(?:-\w, )?--.*`)
	meaning    = regexp.MustCompile(` {2,}\S.*?(\(default (?:".*"|\S+)\))?$`)
	// redefinedFlag matches --defaults, which is accepted but not listed, and the flags whose default is now that of a kzfast file.
	redefinedFlag = regexp.MustCompile(` --(defaults|grace-credentials|kaazing-conventions) `)
	// placeholder is the word that help has for the value of a flag; only that there is a value matters.
	placeholder = regexp.MustCompile(`^((?:-\w, )?--\S+) \S+`)
)

// flags lists what the help of a command, and of those below it, says of their flags.
func flags(t *testing.T, program string, command ...string) map[string]bool {
	t.Helper()
	_, usage, _ := strings.Cut(harness.Output(t, exec.Command(program, append(command, "--help")...)), "\nUsage:\n")
	all := make(map[string]bool)
	for _, f := range flagLine.FindAllString(usage, -1) {
		f = placeholder.ReplaceAllString(strings.TrimSpace(f), "$1 VALUE")
		all[strings.Join(command, " ")+" "+meaning.ReplaceAllString(f, " $1")] = true
	}
	for _, c := range subcommand.FindAllStringSubmatch(usage, -1) {
		maps.Copy(all, flags(t, program, append(slices.Clip(command), c[1])...))
	}
	return all
}

// commandLines end with the same status as ever. {samples} are the release's own configurations.
var commandLines = []string{
	"", "help", "nonsense", "--nonsense", "version", "version nonsense", "types",
	"-config nowhere.xml", "-config {samples}/bad-C-1-name.xml", "-config {samples}/good-empty.xml -log nonsense", "-config {samples}/good-empty.xml -D nonsense",
	"check", "check nowhere.xml", "check {samples}/good-services.xml", "check --strict {samples}/good-vendor-sizes.xml", "check --resolve {samples}/good-cluster.xml",
	"check {samples}/good-services.xml {samples}/bad-C-1-name.xml",
	"client", "client nonsense", "client ws://127.0.0.1:9/ --message hello --timeout 1ms", "client ws://127.0.0.1:9/ -n 1 -r 1 -q --json --timeout 1ms",
	"demo nonsense", "demo --clients -1", "profile", "profile nowhere",
	"certs {samples}/good-empty.xml", "new - --behind echo --front ws://127.0.0.1:8080/",
	"migrate {samples}/legacy/gateway-config.xml -o -",
	"healthcheck --socket nowhere.sock", "members --nonsense", "members --socket nowhere.sock", "alarms --socket nowhere.sock",
}

// Scripts that look at the exit status go on as they did.
func TestReleasesExitStatus(t *testing.T) {
	t.Parallel()
	samples := filepath.Join(harness.Latest.Source(t), "conf/testdata")
	status := func(program, line string) (int, string) {
		cmd := exec.Command(program, strings.Fields(strings.ReplaceAll(line, "{samples}", samples))...)
		cmd.Dir = t.TempDir()
		out, _ := cmd.CombinedOutput()
		return cmd.ProcessState.ExitCode(), string(out)
	}
	for _, line := range commandLines {
		was, said := status(harness.Latest.Program(t), line)
		if is, says := status(harness.Kzfast(t), line); is != was {
			t.Errorf("kzfast %s ended with %d in %s and ends with %d; it said\n%s\nand says\n%s", line, was, harness.Latest.Commit, is, said, says)
		}
	}
}

// What a configuration could name it can name, by the tables of the command that printed them in
// the release. For 'kzfast services' that was, and is, where no gateway runs.
func TestReleasesTables(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"services", "types"} {
		was, wasErr := withoutGateways(t, harness.Latest.Program(t), command)
		is, err := withoutGateways(t, harness.Kzfast(t), command)
		if err := errors.Join(wasErr, err); err != nil || len(was) == 0 {
			t.Errorf("kzfast %s: %d rows, %v", command, len(was), err)
		}
		for row := range was {
			if !is[row] && !isRetired(row) {
				t.Errorf("kzfast %s has no more %s of %s", command, row, harness.Latest.Commit)
			}
		}
	}
}

// isRetired reports whether a row describes a version of the defaults, or an option that is now ignored.
func isRetired(row string) bool {
	return strings.HasPrefix(row, versionsSection) || slices.ContainsFunc(retiredOptions, func(name string) bool { return strings.Contains(row, "`"+name+"`") })
}

// withoutGateways runs a command as on a machine where no gateway runs, and answers the names in
// the tables that it prints.
func withoutGateways(t *testing.T, program, command string) (map[string]bool, error) {
	t.Helper()
	const alone = "mount -t tmpfs tmpfs /run"
	unshare := []string{harness.Installed(t, "unshare", "util-linux"), "--map-root-user", "--mount", "sh", "-c"}
	if out, err := exec.Command(unshare[0], append(unshare[1:], alone)...).CombinedOutput(); err != nil {
		t.Skipf("no file systems of one's own: %v\n%s", err, out)
	}
	cmd := exec.Command(unshare[0], append(unshare[1:], alone+` && TMPDIR=/run XDG_RUNTIME_DIR=/run exec "$0" "$@"`, program, command)...)
	text, err := cmd.Output()
	all, section := make(map[string]bool), ""
	for line := range strings.Lines(string(text)) {
		if name, found := strings.CutPrefix(line, "## "); found {
			section = strings.TrimSpace(name)
		} else if cells := strings.Split(line, "|"); len(cells) > 2 && strings.Contains(cells[1], "`") {
			all[section+cells[1]] = true
		}
	}
	return all, err
}
