//go:build linux

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A project is a repository with the scripts of CI, in which a stage only prints its command.
type project struct {
	t   *testing.T
	dir string
}

// newProject returns a clone whose origin has one commit on main.
func newProject(t *testing.T) project {
	t.Helper()
	harness.Installed(t, "git", "git")
	p := project{t, t.TempDir()}
	p.run(`mkdir -p origin/.ci origin/engine && cd origin
		cp "$1"/{run,full,lanes,gate,select,changed,touched} .ci
		cat >.ci/stages <<-'END'
			stage() { echo "stage $1"; }
			passed() { :; }
			lanes() { local lane; for lane in "${@:2}"; do ("$lane"); done; }
		END
		echo /bin/ >.gitignore && echo text >README.md && echo code >engine/loop.go
		git init -q -b main && git add . && git commit -qm first && git clone -q . ../clone`, harness.Absolute(t, "../.ci"))
	p.dir = filepath.Join(p.dir, "clone")
	return p
}

// run runs a script without the user's settings of git, and returns its output.
func (p project) run(script string, args ...string) string {
	p.t.Helper()
	cmd := exec.CommandContext(p.t.Context(), "bash", append([]string{"-euc", script, "bash"}, args...)...)
	cmd.Dir = p.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1", "GIT_AUTHOR_NAME=test", "GIT_COMMITTER_NAME=test", "EMAIL=test@localhost"}
	out, err := cmd.CombinedOutput()
	if err != nil {
		p.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// stagesIn returns the sorted names of the stages in the output of a run.
func stagesIn(out string) []string {
	var names []string
	for _, m := range regexp.MustCompile(`(?m)^stage (\S+)$`).FindAllStringSubmatch(out, -1) {
		names = append(names, m[1])
	}
	slices.Sort(names)
	return names
}

func TestGateSelectsStagesByChangedPaths(t *testing.T) {
	t.Parallel()
	const (
		documents = "install build bare pages docs touched must-run"
		common    = "install build bare lint cross docs cost race skipped restarts touched simulation must-run"
		fixed     = common + " latest"
		commit    = " && git add -A && git commit -qm change"
	)
	for name, c := range map[string]struct {
		change, stages string
		isUnknown      bool
	}{
		"code":                   {change: "mkdir -p internal/front && touch internal/front/a.go" + commit, stages: fixed},
		"unlisted path":          {change: "touch Makefile" + commit, stages: fixed},
		"documents":              {change: "echo more >>README.md && touch 'é b.md'" + commit, stages: documents},
		"document and code":      {change: "echo more >>README.md && echo more >>engine/loop.go" + commit, stages: fixed + " kqueue"},
		"document after code":    {change: "echo more >>engine/loop.go" + commit + " && echo more >>README.md" + commit, stages: fixed + " kqueue"},
		"test data in Markdown":  {change: "mkdir -p conf/testdata && touch conf/testdata/a.md" + commit, stages: fixed},
		"code renamed to a page": {change: "git mv engine/loop.go loop.md" + commit, stages: fixed + " kqueue"},
		"uncommitted":            {change: "echo more >>README.md" + commit + " && rm engine/loop.go", stages: fixed + " kqueue"},
		"untracked":              {change: "echo more >>README.md && mkdir wsproto release && touch {wsproto,release}/a", stages: fixed + " autobahn dist packages"},
		"formats":                {change: "mkdir -p internal/snapshot/formats && touch internal/snapshot/formats/a.go", stages: common + " releases"},
		"byte streams":           {change: "mkdir -p internal/{session,service/proxy} && touch internal/{session,service/proxy}/a.go", stages: fixed + " streams"},
		"document with a lane":   {change: "mkdir docs && touch docs/install.md", stages: documents + " dist packages"},
		"main has moved on": {
			change: "(cd ../origin && echo more >>engine/loop.go" + commit + ") && git fetch -q && echo more >>README.md" + commit,
			stages: documents,
		},
		"named base":          {change: "echo more >>engine/loop.go" + commit + " && echo more >>README.md" + commit + " && export CI_BASE=HEAD^", stages: documents},
		"no origin":           {change: "git remote remove origin && git switch -qc topic && echo more >>README.md" + commit, stages: documents},
		"fresh clone":         {change: "true", stages: fixed, isUnknown: true},
		"main without origin": {change: "git remote remove origin && echo more >>engine/loop.go" + commit + " && touch notes.md", stages: fixed, isUnknown: true},
		"unknown base":        {change: "echo more >>README.md && export CI_BASE=" + strings.Repeat("0", 40), stages: fixed, isUnknown: true},
		"no repository":       {change: "echo more >>README.md && rm -rf .git", stages: fixed, isUnknown: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out := newProject(t).run(c.change + "; bash .ci/run")
			if got, want := stagesIn(out), slices.Sorted(strings.FieldsSeq(c.stages)); !slices.Equal(got, want) {
				t.Errorf("got the stages %v, want %v\n%s", got, want, out)
			}
			if got := strings.Contains(out, "only the fixed part runs"); got != c.isUnknown {
				t.Errorf("the gate reports an unknown change: %v, want %v\n%s", got, c.isUnknown, out)
			}
		})
	}
}

func TestGateRunsTheTestsThatAChangeTouches(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.run(`mkdir -p e2e/{a,compatibility,streams} && cd e2e
		printf 'func TestOne(t *testing.T) {}\nfunc TestMain(m *testing.M) {}\n' | tee {a,streams}/one_test.go >compatibility/one_test.go
		echo 'func TestPage(t *testing.T) { read("../docs/page.md") }' >a/page_test.go
		echo 'func helper() {}' >a/helper_test.go`)
	for path, want := range map[string]string{
		"e2e/a/one_test.go":             "./a TestOne\n",
		"docs/page.md":                  "./a TestPage\n",
		"e2e/a/helper_test.go":          "./a TestOne\n./a TestPage\n",
		"e2e/a/deleted_test.go":         "",
		"e2e/compatibility/one_test.go": "",
		"e2e/streams/one_test.go":       "",
		"docs/other.md":                 "",
		"engine/loop.go":                "",
	} {
		if got := p.run(`.ci/touched <<<"$1"`, path); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}

func TestFullRunHasEveryStageOfTheSharedLanes(t *testing.T) {
	t.Parallel()
	want := []string{"complete"}
	for _, m := range regexp.MustCompile(`(?m)(?:^ +|\{ )stage (\S+)`).FindAllSubmatch(harness.ReadFile(t, "../.ci/lanes"), -1) {
		want = append(want, string(m[1]))
	}
	slices.Sort(want)
	if got := stagesIn(newProject(t).run("echo more >>README.md; bash .ci/full")); !slices.Equal(got, want) {
		t.Errorf("got the stages %v, want %v", got, want)
	}
}

// A row that names a folder which has moved, or a lane which does not exist, would go unnoticed until it is needed.
func TestGateHasNoStaleRow(t *testing.T) {
	t.Parallel()
	harness.Latest.Source(t) // skips the test without the history
	files := project{t, ".."}.run("git -c safe.directory='*' ls-files")
	lanes := string(harness.ReadFile(t, "../.ci/lanes")) + string(harness.ReadFile(t, "../.ci/run"))
	for row := range strings.Lines(string(harness.ReadFile(t, "../.ci/gate"))) {
		fields := strings.Fields(row)
		if len(fields) == 0 || fields[0] == "#" {
			continue
		}
		if !regexp.MustCompile(`(?m)^` + strings.ReplaceAll(regexp.QuoteMeta(fields[0]), `\*`, ".*") + `$`).MatchString(files) {
			t.Errorf("no file matches %s", fields[0])
		}
		for _, lane := range fields[1:] {
			if !strings.Contains(lanes, "\n"+lane+"() {") {
				t.Errorf("%s names the lane %s, which does not exist", fields[0], lane)
			}
		}
	}
}
