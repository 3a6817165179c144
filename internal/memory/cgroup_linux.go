package memory

import (
	"cmp"
	"errors"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"github.com/prometheus/procfs"
)

// A group is a control group with the memory controller.
type group interface {
	// readLimit returns math.MaxInt64, or nearly so, for a group without a limit.
	readLimit(*reader) (int64, error)
	// readUsed returns what the kernel cannot reclaim, given the number of open sockets.
	readUsed(r *reader, sockets int64) (int64, error)
}

// findGroups returns the group of this process, followed by those of its ancestors that are visible.
func findGroups(proc string) ([]group, error) {
	fs, err := procfs.NewFS(proc)
	if err != nil {
		return nil, err
	}
	self, err := fs.Self()
	if err != nil {
		return nil, err
	}
	memberships, err := self.Cgroups()
	if err != nil {
		return nil, err
	}
	mounts, err := self.MountInfo()
	if err != nil {
		return nil, err
	}
	var groups []group
	if i := slices.IndexFunc(memberships, func(c procfs.Cgroup) bool { return slices.Contains(c.Controllers, "memory") }); i >= 0 {
		for _, dir := range directories(memberships[i].Path, mounts, isMemoryV1) {
			groups = append(groups, groupV1(dir))
		}
	} else if i := slices.IndexFunc(memberships, func(c procfs.Cgroup) bool { return c.HierarchyID == 0 }); i >= 0 {
		for _, dir := range directories(memberships[i].Path, mounts, isV2) {
			groups = append(groups, groupV2(dir))
		}
	}
	return groups, nil
}

func isV2(m *procfs.MountInfo) bool { return m.FSType == "cgroup2" }

func isMemoryV1(m *procfs.MountInfo) bool {
	_, memory := m.SuperOptions["memory"]
	return m.FSType == "cgroup" && memory
}

// unescape undoes the escapes of /proc/self/mountinfo.
var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace

// directories returns the directory of the group at path and those above it, in the mount that shows
// the most of them. A container's mount begins at the container's own group.
func directories(path string, mounts []*procfs.MountInfo, matches func(*procfs.MountInfo) bool) (most []string) {
	for _, m := range mounts {
		below, err := filepath.Rel(unescape(m.Root), path)
		foreign := strings.HasPrefix(m.Root, "/..") // mounted outside the process's cgroup namespace
		if !matches(m) || foreign || err != nil || !filepath.IsLocal(below) {
			continue
		}
		top := unescape(m.MountPoint)
		var dirs []string
		for ; below != "."; below = filepath.Dir(below) {
			dirs = append(dirs, filepath.Join(top, below))
		}
		if len(dirs) >= len(most) {
			most = append(dirs, top)
		}
	}
	return most
}

// reclaimableCache is the page cache without the pages that are mapped: a program whose code is
// evicted stalls instead of serving.
func reclaimableCache(active, inactive, mapped int64) int64 { return max(active+inactive-mapped, 0) }

// A groupV2 is the directory of a group of version 2, which charges socket buffers to memory.current.
type groupV2 string

// pinnedSlabBytes bounds the inode and the dentry of a socket. The kernel lists them as reclaimable,
// which they are not while the socket is open.
const pinnedSlabBytes = 1280

// readLimit includes memory.high, above which the kernel throttles the process.
func (g groupV2) readLimit(r *reader) (int64, error) {
	hard, hardErr := r.readNumber(string(g)+"/memory.max", math.MaxInt64)
	high, highErr := r.readNumber(string(g)+"/memory.high", math.MaxInt64)
	return min(hard, high), errors.Join(hardErr, highErr)
}

func (g groupV2) readUsed(r *reader, sockets int64) (int64, error) {
	charged, chargedErr := r.readNumber(string(g)+"/memory.current", 0)
	stat, statErr := r.read(string(g) + "/memory.stat")
	cache := reclaimableCache(field(stat, "active_file"), field(stat, "inactive_file"), field(stat, "file_mapped"))
	slab := max(field(stat, "slab_reclaimable")-sockets*pinnedSlabBytes, 0)
	return max(charged-cache-slab, 0), errors.Join(chargedErr, statErr)
}

// A groupV1 is the directory of a group of version 1, which counts socket buffers separately.
type groupV1 string

// Version 1 does not say how much of the kernel's memory is reclaimable. What exceeds these bounds
// is taken to be cached inodes and dentries.
const (
	kernelBaseBytes   = 4 << 20
	kernelSocketBytes = SocketBytes * 5 / 4
	pageTableShare    = 256 // of anonymous memory
)

// readLimit includes the limits of ancestors that a container cannot see.
func (g groupV1) readLimit(r *reader) (int64, error) {
	stat, err := r.read(string(g) + "/memory.stat")
	return cmp.Or(field(stat, "hierarchical_memory_limit"), math.MaxInt64), err
}

func (g groupV1) readUsed(r *reader, sockets int64) (int64, error) {
	charged, chargedErr := r.readNumber(string(g)+"/memory.usage_in_bytes", 0)
	kernel, kernelErr := r.readNumber(string(g)+"/memory.kmem.usage_in_bytes", 0)
	buffers, buffersErr := r.readNumber(string(g)+"/memory.kmem.tcp.usage_in_bytes", 0)
	stat, statErr := r.read(string(g) + "/memory.stat")
	cache := reclaimableCache(field(stat, "total_active_file"), field(stat, "total_inactive_file"), field(stat, "total_mapped_file"))
	slab := max(kernel-kernelBaseBytes-sockets*kernelSocketBytes-field(stat, "total_rss")/pageTableShare, 0)
	return max(charged+buffers-cache-slab, 0), errors.Join(chargedErr, kernelErr, buffersErr, statErr)
}
