package memory

import (
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
)

const mib = 1 << 20

// fakeSystem makes a system of files. In their texts, DIR stands for the directory that holds them.
func fakeSystem(t *testing.T, files map[string]string) (s *system, dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range files {
		write(t, filepath.Join(dir, name), strings.ReplaceAll(text, "DIR", dir))
	}
	if err := os.Symlink("1", filepath.Join(dir, "self")); err != nil {
		t.Fatal(err)
	}
	s = new(system)
	if err := s.find(dir); err != nil {
		t.Fatal(err)
	}
	return s, dir
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

const mountV2 = "30 23 0:26 / DIR/fs rw - cgroup2 cgroup2 rw\n"

func TestTightestLimitIsReported(t *testing.T) {
	const own, sockets = 5 * mib, 1024
	for name, c := range map[string]struct {
		files map[string]string
		want  Usage
	}{
		"version 2 without page cache and dentries": {map[string]string{
			"1/cgroup": "0::/\n", "1/mountinfo": mountV2,
			"fs/memory.max": "67108864\n", "fs/memory.high": "max\n", "fs/memory.current": "62914560\n",
			"fs/memory.stat": "file_mapped 2097152\ninactive_file 20971520\nactive_file 12582912\nslab_reclaimable 11796480\n",
		}, Usage{Source: ControlGroup, Limit: 64 * mib, Used: 20 * mib}},
		"memory.high": {map[string]string{
			"1/cgroup": "0::/\n", "1/mountinfo": mountV2,
			"fs/memory.max": "max\n", "fs/memory.high": "33554432\n", "fs/memory.current": "1048576\n",
		}, Usage{Source: ControlGroup, Limit: 32 * mib, Used: mib}},
		"a parent that others have filled": {map[string]string{
			"1/cgroup": "0::/pod/app\n", "1/mountinfo": mountV2,
			"fs/pod/app/memory.max": "67108864\n", "fs/pod/app/memory.current": "1048576\n",
			"fs/pod/memory.max": "134217728\n", "fs/pod/memory.current": "125829120\n",
		}, Usage{Source: ControlGroup, Limit: 128 * mib, Used: 120 * mib}},
		"version 1 in a container, with socket buffers": {map[string]string{
			"1/cgroup":                 "4:memory:/docker/a b\n0::/\n",
			"1/mountinfo":              mountV2 + `40 36 0:36 /docker/a\040b DIR/v1 rw - cgroup cgroup rw,memory` + "\n",
			"v1/memory.usage_in_bytes": "41943040\n", "v1/memory.kmem.usage_in_bytes": "5242880\n", "v1/memory.kmem.tcp.usage_in_bytes": "3145728\n",
			"v1/memory.stat": "inactive_file 1\nhierarchical_memory_limit 67108864\ntotal_inactive_file 10485760\n",
		}, Usage{Source: ControlGroup, Limit: 64 * mib, Used: 33 * mib}},
		"a machine with less free than the group": {map[string]string{
			"1/cgroup": "0::/\n", "1/mountinfo": mountV2, "fs/memory.max": "67108864\n",
			"meminfo": "MemTotal:        1048576 kB\nMemFree:            1024 kB\nMemAvailable:      24576 kB\n",
		}, Usage{Source: Machine, Limit: 1024 * mib, Used: 1000 * mib}},
		"a machine with nothing available": {map[string]string{
			"meminfo": "MemTotal:        1048576 kB\nMemAvailable:          0 kB\n",
		}, Usage{Source: Machine, Limit: 1024 * mib, Used: 1024 * mib}},
		"no control groups": {map[string]string{
			"meminfo": "MemTotal:        1048576 kB\nMemAvailable:     524288 kB\n",
		}, Usage{Source: Machine, Limit: 1024 * mib, Used: 512 * mib}},
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := fakeSystem(t, c.files)
			if got, err := s.read(own, sockets); got != c.want || err != nil {
				t.Errorf("got %+v, %v; want %+v", got, err, c.want)
			}
		})
	}
}

func TestHiddenMeminfoCountsOnlyTheProcess(t *testing.T) {
	s, _ := fakeSystem(t, nil)
	if got, err := s.read(5*mib, 0); err != nil || got.Used != 5*mib || got.Limit != s.limit || got.Limit == 0 {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestLimitSetLaterIsFollowed(t *testing.T) {
	for _, group := range []string{"pod/app", "pod"} {
		s, dir := fakeSystem(t, map[string]string{"1/cgroup": "0::/pod/app\n", "1/mountinfo": mountV2, "fs/pod/app/memory.max": "max\n", "fs/pod/memory.max": "max\n"})
		m := &Meter{system: *s}
		for _, limit := range []int64{80 * mib, 160 * mib, 40 * mib} {
			write(t, filepath.Join(dir, "fs", group, "memory.max"), strconv.FormatInt(limit, 10))
			if got, err := m.Read(0); err != nil || got.Limit != limit || got.Budget != limit/5*4 || Share(8) != limit/10 {
				t.Errorf("%s has the limit %d: got %+v, %v, and a share of %d", group, limit, got, err, Share(8))
			}
		}
	}
}

func TestGOMEMLIMITOffLeavesTheRuntimeWithoutALimit(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "off")
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	if m, _ := NewMeter(); m.RuntimeLimit() != math.MaxInt64 || m.Budget() != m.Limit()/5*4 {
		t.Errorf("the runtime's limit is %d, and the budget %d of %d", m.RuntimeLimit(), m.Budget(), m.Limit())
	}
}

func TestOddMountHidesNoLimit(t *testing.T) {
	for name, mounts := range map[string]string{
		"a source named -":          "29 23 0:25 / /mnt rw shared:1 - tmpfs - rw\n" + mountV2,
		"the cgroup's source is -":  "30 23 0:26 / DIR/fs rw shared:2 master:1 - cgroup2 - rw\n",
		"the cgroup has no source":  "30 23 0:26 / DIR/fs rw - cgroup2  rw\n",
		"a separator in an option":  mountV2 + "31 23 0:27 / /mnt rw - 9p C: rw,path=a - b\n",
		"a line longer than 64 KiB": "29 23 0:25 / / rw - overlay overlay lowerdir=" + strings.Repeat("/layer:", 10_000) + "\n" + mountV2,
		"truncated lines":           "\n29 23\n29 23 0:25 / /mnt rw -\n29 23 0:25 / /mnt rw - cgroup\n" + mountV2,
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := fakeSystem(t, map[string]string{"1/cgroup": "0::/\n", "1/mountinfo": mounts, "fs/memory.max": "67108864\n"})
			if s.limit != 64*mib {
				t.Errorf("got a limit of %d bytes, want %d", s.limit, 64*mib)
			}
		})
	}
}
