package check

import (
	"context"
	"fmt"
	"io/fs"
	"math"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/util/memory"
)

// This file checks whether a host can hold a number of clients, and says what to set if it cannot.
// It only reads, and needs no running gateway.
//
//	for _, r := range check.ThisHost().Check(check.PlannedLoad{Clients: 500_000}) { ... }

// A PlannedLoad is the number and kind of clients that one member is planned to hold.
type PlannedLoad struct {
	Clients int64
	memory.Client
}

func (l PlannedLoad) sockets() int64 { return l.Clients * l.Sockets() }

// HostLimits holds the limits of this host that determine how many clients it can serve.
type HostLimits struct {
	Sysctl    fs.FS // Sysctl is laid out like /proc/sys.
	OpenFiles int64 // OpenFiles is the hard limit on open files, or 0 if unknown.
	InShell   bool  // There is no systemd unit, so OpenFiles is the limit of this process.
	Memory    int64 // Memory is the size of the machine or the cgroup in bytes, or 0 if unknown.
	PageBytes int64
}

// ThisHost returns the limits of the systemd unit kzfast or, if there is no such unit, those of this process.
func ThisHost() HostLimits {
	meter, _ := memory.NewMeter() // Without cgroups, the meter still knows the machine's memory.
	h := HostLimits{Sysctl: os.DirFS("/proc/sys"), OpenFiles: openFilesLimit(), InShell: true, Memory: meter.Limit(), PageBytes: int64(os.Getpagesize())}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	properties, _ := exec.CommandContext(ctx, "systemctl", "show", "kzfast", "--property=LoadState,LimitNOFILE,MemoryMax").Output() // The output is empty without systemd.
	return h.withUnit(string(properties))
}

// withUnit returns h with the limits in the output of systemctl show, if that describes an existing unit.
func (h HostLimits) withUnit(properties string) HostLimits {
	if !strings.Contains(properties, "LoadState=loaded") {
		return h
	}
	h.InShell, h.OpenFiles = false, math.MaxInt64 // The default applies if the limit is "infinity".
	for line := range strings.FieldsSeq(properties) {
		name, value, _ := strings.Cut(line, "=")
		switch n, err := strconv.ParseInt(value, 10, 64); {
		case err != nil:
		case name == "LimitNOFILE":
			h.OpenFiles = n
		case name == "MemoryMax":
			h.Memory = min(h.Memory, n)
		}
	}
	return h
}

// A CapacityVerdict says whether a limit suffices.
type CapacityVerdict int

// These are the results of comparing a limit with the need.
const (
	Enough    CapacityVerdict = iota
	Undecided                 // The limit cannot be read, or the result depends on the configuration.
	TooLow
)

// A Platform tells the operator where to apply a setting.
type Platform string

// These are the places where an operator can raise a limit, in the order in which the settings must be applied.
const (
	Sysctl        Platform = "In /etc/sysctl.d/90-kzfast.conf, then run 'sysctl --system'"
	Unit          Platform = "Under [Service] in 'systemctl edit kzfast', then restart the member"
	Shell         Platform = "As root in the shell that starts the member, or as the limit nofile of its container"
	Configuration Platform = "In the <connect-options> of the service"
)

// Platforms returns every [Platform], in the order in which the settings must be applied.
func Platforms() []Platform { return []Platform{Sysctl, Unit, Shell, Configuration} }

// A CapacityResult is the outcome of one check.
type CapacityResult struct {
	Check   string
	Verdict CapacityVerdict
	Text    string
	Place   Platform // Place is where to put Line.
	Line    string   // Line is the setting that raises the limit, or "" if none is needed or none helps.
}

// Check compares each limit of h with what l needs.
func (h HostLimits) Check(l PlannedLoad) []CapacityResult {
	return []CapacityResult{
		h.checkOpenFiles(l),
		h.checkSysctl("nr_open", "fs.nr_open", filesFor(l), "files for a process"),
		h.checkSysctl("file-max", "fs.file-max", filesFor(l), "files for the host"),
		h.checkTCPMemory(l),
		h.checkSysctl("epoll watches", "fs.epoll.max_user_watches", filesFor(l), "watches"),
		h.checkPorts(l),
		h.checkConntrack(l),
		h.checkMemory(l),
	}
}

// numbers returns the values of the named sysctl, or nil unless it exists and has exactly n numeric values.
func (h HostLimits) numbers(name string, n int) (values []int64) {
	text, _ := fs.ReadFile(h.Sysctl, strings.ReplaceAll(name, ".", "/"))
	for word := range strings.FieldsSeq(string(text)) {
		v, err := strconv.ParseUint(word, 10, 64)
		if err != nil {
			return nil
		}
		values = append(values, int64(min(v, 1<<63-1)))
	}
	if len(values) != n {
		return nil
	}
	return values
}

// compare returns the result of checking the limit have against need. If it is too low, the result recommends line.
func compare(check string, have, need int64, unit string, place Platform, line string) CapacityResult {
	r := CapacityResult{Check: check, Text: fmt.Sprintf("needs %d %s; the limit is %d", need, unit, have)}
	if have < need {
		r.Verdict, r.Place, r.Line = TooLow, place, line
	}
	return r
}

func unreadable(check, what string) CapacityResult {
	return CapacityResult{Check: check, Verdict: Undecided, Text: "not checked: " + what + " cannot be read here"}
}

func divideUp(a, b int64) int64 { return (a + b - 1) / b }
