package memory

import (
	"cmp"
	"errors"
	"math"

	"github.com/kzfast/kzfast/internal/util/cgroup"
)

// A group is a control group with the memory controller.
type group interface {
	// readLimit returns math.MaxInt64, or nearly so, for a group without a limit.
	readLimit(*reader) (int64, error)
	// readUsed returns the bytes that the kernel cannot reclaim, given the number of open sockets.
	readUsed(r *reader, sockets int64) (int64, error)
}

// findGroups returns the group of this process, followed by those of its ancestors that are visible.
func findGroups(proc string) ([]group, error) {
	dirs, v2, err := cgroup.Directories(proc, "memory")
	var groups []group
	for _, dir := range dirs {
		if v2 {
			groups = append(groups, groupV2(dir))
		} else {
			groups = append(groups, groupV1(dir))
		}
	}
	return groups, err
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

// Upper bounds on the kernel memory that cannot be reclaimed, which cgroup v1 does not report. Kernel memory above
// these bounds is assumed to be cached inodes and dentries, which can be reclaimed.
const (
	kernelBaseBytes   = 4 << 20
	kernelSocketBytes = SocketBytes * 5 / 4
	pageTableShare    = 256 // page tables are assumed to take 1/256 of anonymous memory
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
