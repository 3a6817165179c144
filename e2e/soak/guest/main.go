//go:build linux

// Command guest is process 1 of the virtual machine that make soak DRILL=large boots. It sets the limits of a large
// host, runs one scenario against /bin/kzfast, and powers off.
//
// Each measurement is a line "figure NAME VALUE" on the console, in seconds, bytes or as a count. The last one is
// "done". Other lines are for people.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"

	"golang.org/x/sys/unix"
)

var (
	scenario    = flag.String("scenario", "hold", "hold, proxy or limit")
	connections = flag.Int("connections", 0, "hold, proxy: number of clients")
	baseline    = flag.Int("baseline", 0, "hold, proxy: number of clients at which costs are measured for comparison")
	stepNames   = flag.String("steps", "", "hold: steps after filling, separated by commas")
	memoryLimit = flag.Int("limit", 0, "limit: bytes of the gateway's control group")
	overTLS     = flag.Bool("tls", false, "limit: clients use TLS")
)

func main() {
	if os.Getpid() != 1 {
		fmt.Fprintln(os.Stderr, "guest: this program changes system settings, and runs only in the machine of make soak DRILL=large")
		os.Exit(2)
	}
	flag.Parse()
	if err := run(); err != nil {
		fmt.Printf("failed: %v\n%s", err, logTail())
	} else {
		figure("done", 1)
	}
	_ = unix.IoctlSetInt(1, unix.TCSBRK, 1) // waits for the console
	_ = unix.Reboot(unix.LINUX_REBOOT_CMD_POWER_OFF)
}

func run() error {
	if err := setUpSystem(); err != nil {
		return err
	}
	// The probe must wait neither for a collection nor for a free P.
	debug.SetGCPercent(-1)
	runtime.GOMAXPROCS(4)
	// Clients on other machines would not wait for the gateway, so a batch of theirs arrives at once.
	if err := schedule(unix.SchedAttr{Nice: -20}); err != nil {
		return err
	}
	switch *scenario {
	case "hold":
		return runHold(strings.Split(*stepNames, ","))
	case "proxy":
		return runProxy()
	case "limit":
		return runLimit()
	}
	return fmt.Errorf("no scenario %q", *scenario)
}

func figure[T int | float64](name string, value T) { fmt.Println("figure", name, value) }

// setUpSystem mounts the kernel's file systems, raises its limits and starts the loopback interface.
func setUpSystem() error {
	for _, m := range [][2]string{{"proc", "/proc"}, {"sysfs", "/sys"}, {"devtmpfs", "/dev"}, {"cgroup2", cgroupRoot}, {"tmpfs", "/tmp"}} {
		if err := errors.Join(os.MkdirAll(m[1], 0o755), unix.Mount(m[0], m[1], m[0], 0, "")); err != nil {
			return fmt.Errorf("mount %s: %w", m[1], err)
		}
	}
	files := max(1<<21, 2**connections)
	for file, value := range map[string]any{
		cgroupRoot + "/cgroup.subtree_control":  "+memory +cpu",
		"/proc/sys/fs/nr_open":                  files,
		"/proc/sys/fs/file-max":                 4 * files,
		"/proc/sys/fs/epoll/max_user_watches":   2 * files,
		"/proc/sys/net/ipv4/tcp_mem":            fmt.Sprint(2*files, 2*files, 2*files),
		"/proc/sys/net/ipv4/tcp_max_orphans":    files,
		"/proc/sys/net/core/netdev_max_backlog": files, // loopback would drop a burst of keepalive probes
	} {
		if err := writeSetting(file, value); err != nil {
			return err
		}
	}
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: uint64(files), Max: uint64(files)}); err != nil {
		return fmt.Errorf("limit of open files: %w", err)
	}
	return raiseLoopback()
}

func writeSetting(file string, value any) error { return os.WriteFile(file, fmt.Append(nil, value), 0) }

func raiseLoopback() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(fd) }()
	request, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_UP)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, request)
}

// schedule binds the calling goroutine to its thread and sets the thread's priority, which children do not inherit.
func schedule(attr unix.SchedAttr) error {
	runtime.LockOSThread()
	attr.Flags = unix.SCHED_FLAG_RESET_ON_FORK
	return os.NewSyscallError("sched_setattr", unix.SchedSetAttr(0, &attr, 0))
}
