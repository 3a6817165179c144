package takeover

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// variable names the state and the program before to the new process.
const variable = "KZFAST_TAKEOVER"

// Supported reports whether this system can replace a running process.
const Supported = true

// NewSpool returns an empty spool, which the caller has to close.
func NewSpool() (Spool, error) {
	fd, err := unix.MemfdCreate("kzfast-state", unix.MFD_CLOEXEC)
	if err != nil {
		return -1, fmt.Errorf("memory for the state: %w", err)
	}
	return Spool(fd), nil
}

// Replace becomes program, with the arguments and the environment of this process. last is called
// last and may prevent it. Replace only returns if it fails, and then nothing has changed.
func Replace(program string, state []byte, files []int, last func() error) error {
	spool, err := NewSpool()
	if err != nil {
		return err
	}
	memory := int(spool)
	defer unix.Close(memory)
	if _, err := spool.Write(state); err != nil {
		return fmt.Errorf("state not written: %w", err)
	}
	own, err := unix.Open("/proc/self/exe", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("program of this process: %w", err)
	}
	defer unix.Close(own)
	files = append(slices.Clip(files), memory, own)
	defer inherit(files, false)
	inherit(files, true)
	if err := last(); err != nil {
		return err
	}
	return become(program, fmt.Sprintf("%d %d", memory, own))
}

// inherit says whether the new process gets the files, of which there may be thousands while
// clients wait.
func inherit(files []int, yes bool) {
	flag := unix.FD_CLOEXEC
	if yes {
		flag = 0
	}
	var all sync.WaitGroup
	for some := range slices.Chunk(files, len(files)/runtime.GOMAXPROCS(0)+1) {
		all.Go(func() {
			for _, fd := range some {
				_, _ = unix.FcntlInt(uintptr(fd), unix.F_SETFD, flag)
			}
		})
	}
	all.Wait()
}

func become(program, value string) error {
	defer keepParentSignal()()
	env := slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, variable+"=") || strings.HasPrefix(v, pathVariable+"=")
	})
	var files unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &files); err == nil {
		_ = unix.Setrlimit(unix.RLIMIT_NOFILE, &files) // or else Exec restores the limits of the start, and undoes a prlimit
	}
	// The timer of a CPU profile survives execve, and its SIGPROF would kill a program that has no handler yet.
	_, _ = unix.Setitimer(unix.ItimerProf, unix.Itimerval{})
	return fmt.Errorf("%s: %w", program, unix.Exec(program, os.Args, append(env, variable+"="+value, pathVariable+"="+startPath)))
}

// Receive returns what the old process has left; nil when this process has just begun. After an error all
// that the old process had open is closed, so that its clients come back.
func Receive() (r *Received, err error) {
	value := os.Getenv(variable)
	if value == "" {
		return nil, nil
	}
	os.Unsetenv(variable)
	defer func() {
		if err != nil {
			eachFile(closeInherited)
		}
	}()
	r = new(Received)
	n, _ := fmt.Sscanf(value, "%d %d %q", &r.memory, &r.before, &r.Why)
	if n < 2 {
		return nil, fmt.Errorf("%s=%q", variable, value)
	}
	r.Returned = n > 2
	var about unix.Stat_t
	if err := unix.Fstat(r.memory, &about); err != nil {
		return nil, fmt.Errorf("state of the old process: %w", err)
	}
	r.State = make([]byte, about.Size)
	if _, err := Spool(r.memory).ReadAt(r.State, 0); err != nil {
		return nil, fmt.Errorf("state of the old process: %w", err)
	}
	return r, nil
}

// maxWhy bounds what the old process is told.
const maxWhy = 16 << 10

// Return becomes the program before again, which goes on from the same state. All files are as
// they were received. It only returns if that fails.
func (r *Received) Return(why string) error {
	return become(fmt.Sprintf("/proc/self/fd/%d", r.before), fmt.Sprintf("%d %d %q", r.memory, r.before, why[:min(len(why), maxWhy)]))
}

// Share exempts a descriptor from Commit if path names one that the process was started with, such as /dev/fd/63 for a
// shell's >(command). The path then stays valid in later rehearsals and upgrades.
func (r *Received) Share(path string) {
	dir, name := filepath.Split(path)
	fd, err := strconv.Atoi(name)
	if err == nil && (dir == "/dev/fd/" || dir == "/proc/self/fd/") && isInherited(fd) {
		r.shared = fd
	}
}

// Commit says that there is no way back. Programs that this one starts get none of the files.
func (r *Received) Commit() {
	unix.Close(r.memory)
	unix.Close(r.before)
	r.State = nil
	if unix.CloseRange(3, math.MaxUint32, unix.CLOSE_RANGE_CLOEXEC) != nil {
		eachFile(unix.CloseOnExec) // before Linux 5.11
	}
	if r.shared > 0 {
		inherit([]int{r.shared}, true)
	}
}

func eachFile(fn func(fd int)) {
	list, _ := os.ReadDir("/proc/self/fd")
	for _, f := range list {
		if fd, err := strconv.Atoi(f.Name()); err == nil && fd > 2 {
			fn(fd)
		}
	}
}

// closeInherited leaves alone what this process has opened itself.
func closeInherited(fd int) {
	if isInherited(fd) {
		unix.Close(fd)
	}
}

func isInherited(fd int) bool {
	flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
	return err == nil && flags&unix.FD_CLOEXEC == 0
}
