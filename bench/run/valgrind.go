package run

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/bench/count"
)

// unhandledSignal ends a server without the work of a shutdown, and unlike SIGKILL lets valgrind write its counts.
// It is SIGRTMIN, for which Go's runtime installs no handler.
const unhandledSignal = syscall.Signal(34)

// countedEnvironment turns off what would make counts depend on chance or on the machine: the collector, preemption by signals,
// the sampling of allocations, and io_uring unless the caller asks for it.
func countedEnvironment(sockets string) []string {
	return []string{"XDG_RUNTIME_DIR=" + sockets, "GOGC=off", "GODEBUG=asyncpreemptoff=1,memprofilerate=0",
		"KZFAST_SENDS=" + cmp.Or(os.Getenv("KZFAST_SENDS"), "no-ring")}
}

// kzfast watches the directory of its configuration, and would work for each line of a log in it.
func (c *Counter) valgrindLog() string    { return filepath.Join(c.temp, "valgrind.log") }
func (c *Counter) cachegrindFile() string { return filepath.Join(c.temp, "cachegrind.out") }

// underValgrind changes the command of e, and its configuration: nginx runs as one process, and kzfast serves profiles.
func (c *Counter) underValgrind(e *entrant) error {
	flag, before, setting := "-c", "events {", "master_process off;\n"
	if e.isKzfast() {
		flag, before, setting = "-config", "</gateway-config>", "<kz:gateway><kz:admin.pprof>enabled</kz:admin.pprof></kz:gateway>\n"
	}
	config := e.args[slices.Index(e.args, flag)+1]
	text, err := os.ReadFile(config)
	if err != nil {
		return err
	}
	e.args = append([]string{"valgrind", "--tool=cachegrind", "--cache-sim=no", "--vgdb=no", "--trace-syscalls=yes",
		"--cachegrind-out-file=" + c.cachegrindFile(), "--log-file=" + c.valgrindLog()}, e.args...)
	return os.WriteFile(config, []byte(strings.Replace(string(text), before, setting+before, 1)), 0o644)
}

// endValgrind ends the server, and reads its instructions and system calls into t.
func (c *Counter) endValgrind(ctx context.Context, e *entrant, t *count.Totals) (err error) {
	_ = os.Remove(c.cachegrindFile()) // that of an earlier run
	e.process.signal(unhandledSignal)
	select {
	case <-e.process.ended:
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(time.Minute):
		return errors.New("the server has not ended after a minute")
	}
	if t.Functions, err = parseFile(c.cachegrindFile(), count.ParseCachegrind); err != nil {
		return err
	}
	t.Calls, err = parseFile(c.valgrindLog(), count.ParseSyscalls)
	return err
}

func parseFile(path string, parse func(io.Reader) (map[string]int64, error)) (map[string]int64, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return parse(file)
}

// allocations asks a gateway how many heap allocations it has made.
func (p *process) allocations(ctx context.Context) (int64, error) {
	client, err := adminClient(p.log)
	if err != nil {
		return 0, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/debug/pprof/heap?debug=1", nil)
	if err != nil {
		return 0, err
	}
	request.Header.Set("Accept-Encoding", "identity")
	response, err := client.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	profile, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err
	}
	return count.ParseAllocations(profile)
}
