package check

import (
	"fmt"
	"io/fs"
	"strings"

	"github.com/kzfast/kzfast/internal/util/memory"
)

// filesFor returns the open file limit that l needs. A member uses at most 80% of the limit for connections. The other
// limits that count sockets get the same margin.
func filesFor(l PlannedLoad) int64 { return divideUp(l.sockets(), 8) * 10 }

func (h HostLimits) checkOpenFiles(l PlannedLoad) CapacityResult {
	if h.OpenFiles == 0 {
		return unreadable("open files", "the limit")
	}
	place, setting, where := Unit, "LimitNOFILE=", " in the unit kzfast"
	if h.InShell {
		place, setting, where = Shell, "ulimit -n ", " in this shell (ulimit -Hn)"
	}
	r := compare("open files", h.OpenFiles, filesFor(l), "files", place, fmt.Sprint(setting, filesFor(l)))
	r.Text += where
	return r
}

func (h HostLimits) checkSysctl(check, name string, need int64, unit string) CapacityResult {
	have := h.numbers(name, 1)
	if have == nil {
		return unreadable(check, name)
	}
	return compare(check, have[0], need, unit, Sysctl, fmt.Sprintf("%s = %d", name, need))
}

// checkTCPMemory checks that tcp_mem allows one page per socket before the kernel shrinks buffers. One small message to
// every client takes that much.
func (h HostLimits) checkTCPMemory(l PlannedLoad) CapacityResult {
	const name = "net.ipv4.tcp_mem"
	have := h.numbers(name, 3)
	if have == nil {
		return unreadable("tcp_mem", name)
	}
	need := l.sockets()
	line := fmt.Sprintf("%s = %d %d %d", name, max(have[0], need*3/4), need, max(have[2], need*3/2))
	return compare("tcp_mem", have[1], need, fmt.Sprintf("pages (%d MiB) of socket buffers", divideUp(need*h.PageBytes, 1<<20)), Sysctl, line)
}

func (h HostLimits) checkConntrack(l PlannedLoad) CapacityResult {
	const name = "net.netfilter.nf_conntrack_max"
	if h.numbers(name, 1) == nil && h.numbers("fs.nr_open", 1) != nil {
		return CapacityResult{Check: "conntrack", Text: "the kernel tracks no connections"}
	}
	return h.checkSysctl("conntrack", name, filesFor(l), "entries")
}

// This is the widest range of ephemeral ports that is recommended. It leaves out the usual ports of servers.
const lowestPort, highestPort = 10240, 65535

// checkPorts checks that there are enough ephemeral ports for proxied clients. It assumes one backend address; each
// further pair of source and backend address has its own ports.
func (h HostLimits) checkPorts(l PlannedLoad) CapacityResult {
	const name = "net.ipv4.ip_local_port_range"
	if !l.Proxied {
		return CapacityResult{Check: "ports", Text: "clients that are not proxied need no ephemeral port"}
	}
	ports := h.numbers(name, 2)
	if ports == nil {
		return unreadable("ports", name)
	}
	percent := h.usablePortsPercent()
	usable := func(low, high int64) int64 { return max((high-low+1)*percent/100, 1) }
	have, low := usable(ports[0], ports[1]), min(ports[0], lowestPort)
	r := compare("ports", have, l.Clients, "ports to one backend address", Sysctl, fmt.Sprintf("%s = %d %d", name, low, highestPort))
	r.Text += fmt.Sprintf(" (%d %% of the range)", percent)
	if l.Clients > usable(low, highestPort) {
		sources := divideUp(l.Clients, have)
		r.Verdict, r.Place = Undecided, Configuration
		r.Text += fmt.Sprintf(", so it takes %d backend addresses, or as many source addresses", sources)
		r.Line = fmt.Sprintf("<kz:connect.source><!-- %d addresses of this host --></kz:connect.source>", sources)
	}
	return r
}

// usablePortsPercent returns the percentage of the port range at which the alarm ports_scarce is raised. Before Linux
// 6.8, connecting is slow beyond half of the range.
func (h HostLimits) usablePortsPercent() int64 {
	release, _ := fs.ReadFile(h.Sysctl, "kernel/osrelease")
	var major, minor int
	if _, err := fmt.Sscanf(strings.TrimSpace(string(release)), "%d.%d", &major, &minor); err == nil && (major > 6 || major == 6 && minor >= 8) {
		return 80
	}
	return 40
}

func (h HostLimits) checkMemory(l PlannedLoad) CapacityResult {
	if h.Memory == 0 {
		return unreadable("memory", "its size")
	}
	need := divideUp(memory.LimitFor(memory.BaseBytes+l.Clients*(l.ProcessBytes()+l.KernelBytes())), 1<<20)
	r := compare("memory", h.Memory>>20, need, "MiB", "", "")
	r.Text += fmt.Sprintf("; an idle client takes %d bytes in the process and %d in the kernel, and a fifth stays free", l.ProcessBytes(), l.KernelBytes())
	if r.Verdict == TooLow {
		r.Text += ": add memory or a member, or raise the limit of the container or MemoryMax"
	}
	return r
}
