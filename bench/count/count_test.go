package count

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const cachegrindOutput = `desc: I1 cache: 32768 B, 64 B, 8-way associative
cmd: kzfast -config mixed.xml
events: Ir
fl=a.go
fn=main.find[go.shape.struct { a int }]
12 30
13 5
fn=runtime.memmove
0 100
fl=inlined.go
fn=main.find[go.shape.struct { a int }]
7 1
summary: 136
`

func TestParseCachegrindSumsEachFunctionOverItsFiles(t *testing.T) {
	got, err := ParseCachegrind(strings.NewReader(cachegrindOutput))
	if want := map[string]int64{"main.find[go.shape.struct { a int }]": 36, "runtime.memmove": 100}; err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

func TestParseCachegrindRejectsDamagedFiles(t *testing.T) {
	for name, edit := range map[string][2]string{
		"cut short":     {"summary: 136\n", ""},
		"line lost":     {"13 5\n", ""},
		"no number":     {"13 5", "13 x"},
		"another event": {"events: Ir", "events: Dr Ir"},
	} {
		if got, err := ParseCachegrind(strings.NewReader(strings.Replace(cachegrindOutput, edit[0], edit[1], 1))); err == nil {
			t.Errorf("%s: got %v, want an error", name, got)
		}
	}
}

func TestParseSyscallsCountsABlockingCallOnce(t *testing.T) {
	const log = `==7== Cachegrind, a cache and branch-prediction profiler
SYSCALL[7,1](281) sys_epoll_pwait ( 5, 0x10, 128, -1, 0x0, 0 ) --> [async] ...
SYSCALL[7,2](228) sys_clock_gettime( 1, 0x20 )[sync] --> Success(0x0)
SYSCALL[7,1](281) ... [async] --> Success(0x1)
SYSCALL[7,1](3) sys_close ( 9 )SYSCALL[7,3](3) sys_close ( 8 )[sync] --> Success(0x0)
SYSCALL[7,1](24) sched_yield() --> [async] ...
`
	got, err := ParseSyscalls(strings.NewReader(log))
	if want := map[string]int64{"epoll_pwait": 1, "clock_gettime": 1, "close": 2, "sched_yield": 1}; err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	if got, err := ParseSyscalls(strings.NewReader("==7== no trace\n")); err == nil {
		t.Errorf("without a trace: got %v, want an error", got)
	}
}

func TestParseAllocations(t *testing.T) {
	if got, err := ParseAllocations([]byte("# Lookups = 0\n# Mallocs = 4711\n# Frees = 3\n")); got != 4711 || err != nil {
		t.Errorf("got %d, %v; want 4711", got, err)
	}
	if got, err := ParseAllocations([]byte(`{"title":"profiling is disabled"}`)); err == nil {
		t.Errorf("an error page: got %d, want an error", got)
	}
}

func TestPerOperationCancelsTheStart(t *testing.T) {
	short := Totals{Operations: 10, Allocations: 1020, Functions: map[string]int64{"start": 9000, "serve": 500, "early": 100}, Calls: map[string]int64{"read": 30, "futex": 5}}
	long := Totals{Operations: 110, Allocations: 1220, Functions: map[string]int64{"start": 9000, "serve": 5500, "runtime.sysmon": 300}, Calls: map[string]int64{"read": 330, "futex": 900}}
	c := PerOperation(short, long)
	if c.Instructions != 52 || c.OutsideRuntime != 49 || c.Syscalls != 3 || c.Allocations != 2 {
		t.Errorf("got %+v, want 52 instructions, 49 outside the runtime, 3 system calls and 2 allocations", c)
	}
	var parts strings.Builder
	WriteParts(&parts, Row{Cost: c}, 1)
	for _, want := range []string{"50  96.2%  serve\n", "2   3.8%  all others\n", "3.00  read\n"} {
		if !strings.Contains(parts.String(), want) {
			t.Errorf("no %q in:\n%s", want, &parts)
		}
	}
}

func TestGrowth(t *testing.T) {
	r := Record{Costs: map[string]Cost{"page": {OutsideRuntime: 1000, Syscalls: 10}}}
	for _, c := range []struct {
		name, operation string
		cost            Cost
		want            []string
	}{
		{"smaller", "page", Cost{OutsideRuntime: 500, Syscalls: 5}, nil},
		{"at the limit", "page", Cost{OutsideRuntime: 1030, Syscalls: 10.5, Allocations: 0.5}, nil},
		{"instructions", "page", Cost{OutsideRuntime: 1031, Syscalls: 10}, []string{"page: instructions outside the runtime grew from 1000 to 1031"}},
		{"the others", "page", Cost{Syscalls: 11, Allocations: 1}, []string{"page: system calls grew from 10.00 to 11.00", "page: allocations grew from 0.00 to 1.00"}},
		{"new operation", "post", Cost{}, []string{"post: no count is recorded"}},
	} {
		if got := r.Growth(c.operation, c.cost); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestRecordKeepsOtherOperationsOfTheSameToolchain(t *testing.T) {
	old := Record{"go1 amd64", map[string]Cost{"page": {Instructions: 1}, "post": {Instructions: 2}}}
	for toolchain, want := range map[string]int{"go1 amd64": 2, "go2 amd64": 1} {
		path := filepath.Join(t.TempDir(), "counts.json")
		if err := old.Updated(Record{toolchain, map[string]Cost{"page": {Instructions: 6.7}}}).Write(path); err != nil {
			t.Fatal(err)
		}
		got, err := ReadRecord(path)
		if err != nil || got.Toolchain != toolchain || len(got.Costs) != want || got.Costs["page"].Instructions != 7 {
			t.Errorf("%s: got %+v, %v; want %d operations, and 7 instructions for a page", toolchain, got, err, want)
		}
	}
}
