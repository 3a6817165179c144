package check

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/kzfast/kzfast/internal/util/memory"
)

// smallHost has the defaults of a machine with 4 GiB.
func smallHost() (HostLimits, fstest.MapFS) {
	sysctl := fstest.MapFS{}
	for name, text := range map[string]string{
		"fs/nr_open": "1048576", "fs/file-max": "400000", "fs/epoll/max_user_watches": "880000", "kernel/osrelease": "6.12.0-1-amd64",
		"net/ipv4/tcp_mem": "45000\t60000\t90000", "net/ipv4/ip_local_port_range": "32768\t60999", "net/netfilter/nf_conntrack_max": "65536",
	} {
		sysctl[name] = &fstest.MapFile{Data: []byte(text + "\n")}
	}
	return HostLimits{Sysctl: sysctl, OpenFiles: 524288, Memory: 4 << 30, PageBytes: 4096}, sysctl
}

func checksWith(v CapacityVerdict, results []CapacityResult) (checks []string) {
	for _, r := range results {
		if r.Verdict == v {
			checks = append(checks, r.Check)
		}
	}
	return checks
}

func TestLimitsThatAreTooLow(t *testing.T) {
	proxied := memory.Client{Proxied: true}
	for name, c := range map[string]struct {
		load PlannedLoad
		want []string
	}{
		"few":                     {PlannedLoad{Clients: 10_000, Client: proxied}, nil},
		"80 % of conntrack":       {PlannedLoad{Clients: 52_424}, nil},
		"just above":              {PlannedLoad{Clients: 52_432}, []string{"conntrack"}},
		"two sockets for each":    {PlannedLoad{Clients: 31_000, Client: proxied}, []string{"tcp_mem", "ports", "conntrack"}},
		"a million":               {PlannedLoad{Clients: 1_000_000}, []string{"open files", "nr_open", "file-max", "tcp_mem", "epoll watches", "conntrack", "memory"}},
		"memory for plain ones":   {PlannedLoad{Clients: 700_000}, []string{"open files", "file-max", "tcp_mem", "conntrack"}},
		"but not for as many TLS": {PlannedLoad{Clients: 700_000, Client: memory.Client{TLS: true}}, []string{"open files", "file-max", "tcp_mem", "conntrack", "memory"}},
	} {
		h, _ := smallHost()
		if got := checksWith(TooLow, h.Check(c.load)); !slices.Equal(got, c.want) {
			t.Errorf("%s: too low are %q, want %q", name, got, c.want)
		}
	}
}

func TestPrintedLinesSuffice(t *testing.T) {
	for _, load := range []PlannedLoad{{Clients: 1_000_001}, {Clients: 40_001, Client: memory.Client{Proxied: true}}} {
		h, sysctl := smallHost()
		h.Memory = 64 << 30
		for _, r := range h.Check(load) {
			name, value, _ := strings.Cut(r.Line, "=")
			switch r.Place {
			case Sysctl:
				sysctl[strings.ReplaceAll(strings.TrimSpace(name), ".", "/")].Data = []byte(value)
			case Unit:
				h.OpenFiles = HostLimits{Sysctl: fstest.MapFS{"n": {Data: []byte(value)}}}.numbers("n", 1)[0]
			}
		}
		if got := checksWith(Enough, h.Check(load)); len(got) != 8 {
			t.Errorf("%+v: only %q suffice", load, got)
		}
	}
}

func TestSourceAddressesAreCounted(t *testing.T) {
	for release, want := range map[string]string{"6.8.0": "5 addresses", "6.1.0-18-amd64": "9 addresses"} {
		h, sysctl := smallHost()
		sysctl["kernel/osrelease"].Data = []byte(release)
		if r := h.checkPorts(PlannedLoad{Clients: 100_000, Client: memory.Client{Proxied: true}}); r.Place != Configuration || !strings.Contains(r.Line, want) {
			t.Errorf("Linux %s: got %+v, want %s", release, r, want)
		}
	}
}

func TestUnreadableLimitsAreNotJudged(t *testing.T) {
	results := HostLimits{Sysctl: fstest.MapFS{"fs/file-max": {Data: []byte("many")}}}.Check(PlannedLoad{Clients: 1, Client: memory.Client{Proxied: true}})
	if got := checksWith(Undecided, results); len(got) != len(results) {
		t.Errorf("only %q are undecided", got)
	}
}

func TestOpenFilesAreJudgedWhereTheAdviceApplies(t *testing.T) {
	shell := HostLimits{OpenFiles: 1024, InShell: true}
	for properties, want := range map[string]string{
		"": "ulimit -n 125000",
		"LimitNOFILE=524288\nLoadState=not-found\n": "ulimit -n 125000",
		"LimitNOFILE=16777216\nLoadState=loaded\n":  "",
		"LimitNOFILE=infinity\nLoadState=loaded\n":  "",
		"LimitNOFILE=4096\nLoadState=loaded\n":      "LimitNOFILE=125000",
	} {
		if got := shell.withUnit(properties).checkOpenFiles(PlannedLoad{Clients: 100_000}); got.Line != want {
			t.Errorf("%q: got %+v, want the advice %q", properties, got, want)
		}
	}
}
