package cgroup

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/prometheus/procfs"
)

// Directories returns the directory of this process's group for a controller such as "memory", followed by those of
// its ancestors that are visible. v2 reports whether they are of version 2. proc is the mount point of procfs.
func Directories(proc, controller string) (dirs []string, v2 bool, err error) {
	fs, err := procfs.NewFS(proc)
	if err != nil {
		return nil, false, err
	}
	self, err := fs.Self()
	if err != nil {
		return nil, false, err
	}
	memberships, err := self.Cgroups()
	if err != nil {
		return nil, false, err
	}
	mounts, err := readMounts(filepath.Join(proc, "self", "mountinfo"))
	if err != nil {
		return nil, false, err
	}
	if i := slices.IndexFunc(memberships, func(c procfs.Cgroup) bool { return slices.Contains(c.Controllers, controller) }); i >= 0 {
		return directories(memberships[i].Path, mounts, func(m mount) bool {
			return m.fsType == "cgroup" && slices.Contains(strings.Split(m.options, ","), controller)
		}), false, nil
	}
	if i := slices.IndexFunc(memberships, func(c procfs.Cgroup) bool { return c.HierarchyID == 0 }); i >= 0 {
		return directories(memberships[i].Path, mounts, func(m mount) bool { return m.fsType == "cgroup2" }), true, nil
	}
	return nil, false, nil
}

// directories returns the directories of the cgroup at path and of its ancestors, in the mount that shows the most
// ancestors. A container's mount begins at the container's own cgroup.
func directories(path string, mounts []mount, matches func(mount) bool) (most []string) {
	for _, m := range mounts {
		below, err := filepath.Rel(m.root, path)
		foreign := strings.HasPrefix(m.root, "/..") // mounted outside the process's cgroup namespace
		if !matches(m) || foreign || err != nil || !filepath.IsLocal(below) {
			continue
		}
		var dirs []string
		for ; below != "."; below = filepath.Dir(below) {
			dirs = append(dirs, filepath.Join(m.point, below))
		}
		if len(dirs) >= len(most) {
			most = append(dirs, m.point)
		}
	}
	return most
}
