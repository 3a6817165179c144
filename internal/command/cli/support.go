package cli

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// supportParts are what a gateway is asked for, by the file that its answer becomes.
var supportParts = []struct{ file, path, query string }{
	{"cluster.json", apiPath + "cluster", ""},
	{"services.json", apiPath + "services", ""},
	{"balancer.json", apiPath + "balancer", ""},
	{"tunnels.json", apiPath + "tunnels", ""},
	{"config.json", apiPath + "config", ""},
	{"config-diff.json", apiPath + "config/diff", ""},
	{"certificates.json", apiPath + "certificates", ""},
	{"alarms.json", apiPath + "alarms", ""},
	{"events.json", apiPath + "events", ""},
	{"refusals.json", apiPath + "refusals", ""},
	{"ready.json", "ready", "verbose"},
	{"metrics.txt", "metrics", ""},
	{"levels.json", apiPath + "levels", ""},
	{"log.txt", apiPath + "log", "lines=" + strconv.Itoa(allLines)},
	{"goroutines.txt", apiPath + "stacks", ""},
	{"cpu.pprof", apiPath + "profiles/cpu", "seconds=2"},
	{"heap.pprof", apiPath + "profiles/heap", ""},
}

// maxPart bounds a file of the archive.
const maxPart = 64 << 20

func newSupport(o Options) *cobra.Command {
	var file string
	c := command(o, &cobra.Command{
		Use:   "support",
		Short: "Write a support bundle",
		Long: `Write an archive with versions, configuration, members, services, session counts, events,
rejections, metrics, recent log lines, goroutine stacks, a CPU profile of two seconds, a heap
profile and process limits. It contains no passwords, keys or message payloads, but it does
contain client addresses and user names: review it before you share it.`,
		Args: cobra.NoArgs,
	}, func(t *talk, _ []string) error {
		if file == "" {
			file = "kzfast-support-" + time.Now().Format("20060102-150405") + ".tar.gz"
		}
		if err := fileutil.CheckOutput(file, false); err != nil {
			return fail(Usage, "--output: %v", err)
		}
		var text bytes.Buffer
		missing, err := t.pack(&text, o.Version)
		if err != nil {
			return err
		}
		if err := fileutil.WriteOutput(file, text.Bytes(), 0o600, false); err != nil {
			return err
		}
		if t.json {
			return t.printJSON(map[string]any{"file": file, "missing": missing})
		}
		t.println(file)
		for _, m := range missing {
			t.note("without %s", m)
		}
		return nil
	})
	c.Flags().StringVar(&file, "output", "", "output `file` (default: a new file in the current directory)")
	return c.Command
}

// An archive is a .tar.gz that is being written.
type archive struct {
	*tar.Writer
	folder string
}

func (a *archive) add(name string, text []byte) error {
	h := tar.Header{Name: path.Join(a.folder, name), Mode: 0o600, Size: int64(len(text)), ModTime: time.Now()}
	if err := a.WriteHeader(&h); err != nil {
		return err
	}
	_, err := a.Write(text)
	return err
}

// pack writes the archive, and says what the gateway did not give.
func (t *talk) pack(w io.Writer, version string) (missing []string, err error) {
	z := gzip.NewWriter(w)
	a := &archive{tar.NewWriter(z), "kzfast-support"}
	add := func(name string, text []byte, problem error) {
		if problem != nil {
			missing = append(missing, name+": "+problem.Error())
		} else if err == nil {
			err = a.add(name, text)
		}
	}
	for _, p := range supportParts {
		text, problem := t.part(p.path, p.query)
		add(p.file, text, problem)
	}
	text, problem := t.countSessions()
	add("sessions.txt", text, problem)
	text, problem = t.limits()
	add("limits.txt", text, problem)
	about := fmt.Sprintf("asked by kzfast %s %s/%s %s\nat %s\n\nmissing:\n%s\n", version, runtime.GOOS, runtime.GOARCH, runtime.Version(),
		time.Now().Format(time.RFC3339), strings.Join(missing, "\n"))
	add("about.txt", []byte(about), nil)
	for _, end := range []func() error{a.Close, z.Close} {
		if err == nil {
			err = end()
		}
	}
	return missing, err
}

func (t *talk) part(path, query string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(t.ctx, patience)
	defer cancel()
	q, err := url.ParseQuery(query)
	if err != nil {
		return nil, err
	}
	r, err := t.open(ctx, http.MethodGet, path, q, nil)
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	return io.ReadAll(io.LimitReader(r.Body, maxPart))
}

// countSessions tells how many there are and nothing of who has them.
func (t *talk) countSessions() ([]byte, error) {
	page, err := t.sessions(url.Values{}, 1)
	return fmt.Appendf(nil, "%d open\n", page.Total), err
}

// limits are those of the process, when it runs on this machine.
func (t *talk) limits() ([]byte, error) {
	c, err := get[api.Cluster](t.gateway, "cluster", nil)
	if err != nil {
		return nil, err
	}
	if t.token != "" || len(c.Members) == 0 || c.Members[0].Process == nil {
		return nil, fail(No, "it runs on another machine")
	}
	return os.ReadFile(fmt.Sprintf("/proc/%d/limits", c.Members[0].Process.PID))
}
