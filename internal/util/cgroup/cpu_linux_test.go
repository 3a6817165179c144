package cgroup

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCPUQuota(t *testing.T) {
	const mountV2, mountV1 = "30 23 0:26 / DIR/fs rw - cgroup2 cgroup2 rw\n", "30 23 0:26 / DIR/fs rw - cgroup cgroup rw,cpu,cpuacct\n"
	for name, c := range map[string]struct {
		files map[string]string // DIR stands for the directory that holds them
		want  float64
	}{
		"half a core": {map[string]string{"1/cgroup": "0::/\n", "1/mountinfo": mountV2, "fs/cpu.max": "50000 100000\n"}, 0.5},
		"no quota":    {map[string]string{"1/cgroup": "0::/\n", "1/mountinfo": mountV2, "fs/cpu.max": "max 100000\n"}, math.Inf(1)},
		"a tighter parent": {map[string]string{
			"1/cgroup": "0::/pod/app\n", "1/mountinfo": mountV2, "fs/pod/app/cpu.max": "400000 100000\n", "fs/pod/cpu.max": "200000 100000\n",
		}, 2},
		"version 1": {map[string]string{
			"1/cgroup": "3:cpu,cpuacct:/app\n0::/\n", "1/mountinfo": mountV1,
			"fs/app/cpu.cfs_quota_us": "150000\n", "fs/app/cpu.cfs_period_us": "100000\n",
			"fs/cpu.cfs_quota_us": "-1\n", "fs/cpu.cfs_period_us": "100000\n",
		}, 1.5},
		"a mount whose source is -": {map[string]string{
			"1/cgroup": "0::/\n", "1/mountinfo": "29 23 0:25 / /mnt rw - tmpfs - rw\n" + mountV2, "fs/cpu.max": "50000 100000\n",
		}, 0.5},
		"no control groups": {nil, math.Inf(1)},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			err := os.Symlink("1", filepath.Join(dir, "self"))
			for file, text := range c.files {
				file = filepath.Join(dir, file)
				err = errors.Join(err, os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(strings.ReplaceAll(text, "DIR", dir)), 0o644))
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := FindCPU(dir).Quota(); got != c.want {
				t.Errorf("got %v cores, want %v", got, c.want)
			}
		})
	}
}
