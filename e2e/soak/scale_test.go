//go:build linux

package soak

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The one big cluster of "make scale" (docs/dev/drills.md).
var (
	scaleMembers = flag.Int("members", 0, "make scale: members of the cluster")
	scaleClients = flag.Int("clients", 50_000, "make scale: clients, as many of them as the machine holds")
	scaleRate    = flag.Int("rate", 300, "make scale: clients that arrive each second; 0 is as fast as they get in, which saturates the machine")
	scaleProfile = flag.String("profile", "lan", "make scale: kz:profile of the cluster, as all members share this machine's processors")
	scaleApart   = flag.Bool("apart", false, "make scale: start each member when the one before serves, where all at once are too much for the machine")
	scaleWithin  = flag.Duration("within", 10*time.Minute, "make scale: no more clients come after this time")
	scaleOut     = flag.String("out", "", "make scale: the file whose section between the marks gets the table")
)

const (
	sparedFiles  = 1500    // of each process: links, operators, and the clients that come from a killed member
	sparedMemory = 2 << 30 // bytes that stay available
	clientMemory = 12 << 10
	wholeWithin  = 5 * time.Minute
)

// TestScale is make scale.
func TestScale(t *testing.T) {
	harness.UsePlainBuild(t)
	if *scaleMembers == 0 {
		t.Skip("the big cluster runs by make scale")
	}
	deepenLoopback(t)
	began := time.Now()
	s := &scaling{members: max(*scaleMembers, 2), clients: *scaleClients, rate: *scaleRate, rest: 30 * time.Second, watch: 15 * time.Second}
	s.machine = describe()
	for _, n := range slices.Compact([]int{max(s.members/5, 2), max(s.members/2, 2)}) {
		if n < s.members {
			t.Run(fmt.Sprint(n), func(t *testing.T) { s.gossip(t, n) })
		}
	}
	t.Run(fmt.Sprint(s.members), func(t *testing.T) { s.all(t) })
	if t.Failed() {
		return
	}
	s.took = time.Since(began)
	table := s.table()
	fmt.Print("\n" + table)
	if *scaleOut != "" {
		if err := writeSection(*scaleOut, table); err != nil {
			t.Error(err)
		}
	}
}

// deepenLoopback has the loopback interface keep more packets while t runs, if root runs it. The
// kernel probes thousands of idle connections in one moment. A network card's queue that is full makes
// it try again; loopback drops the probes, and connections end for lack of an answer.
func deepenLoopback(t *testing.T) {
	const setting = "/proc/sys/net/core/netdev_max_backlog"
	before, err := os.ReadFile(setting)
	if err != nil || os.WriteFile(setting, []byte("100000"), 0) != nil {
		return
	}
	restore := func() { _ = os.WriteFile(setting, before, 0) }
	harness.Parting.Store(&restore)
	t.Cleanup(restore)
}

// TestScaleWorks is make scale in a few seconds.
//
//ci:slow
func TestScaleWorks(t *testing.T) {
	t.Parallel()
	harness.UsePlainBuild(t)
	s := &scaling{members: 3, clients: 300, crowd: 100, rate: 1000}
	s.all(t)
	if t.Failed() {
		return
	}
	if s.inside != s.clients || s.stopped != "" || s.back.Orphans == 0 || s.back.Out+s.back.Others > 0 || len(s.costs) != 1 {
		t.Errorf("%+v", s)
	}
	if table := s.table(); !strings.Contains(table, "| 300 |") {
		t.Errorf("the table does not tell of 300 clients:\n%s", table)
	}
}

// A scaling is one run: what was asked for and what came out.
type scaling struct {
	members, clients int
	crowd            int           // clients of one program; 0 = as many as it may have files for
	rate             int           // clients that arrive each second; 0 = as fast as they get in
	rest, watch      time.Duration // before a cost is measured, and while it is

	machine string
	costs   []cost        // by cluster size
	inside  int           // clients that got in
	stopped string        // why there were no more
	filling time.Duration // until they were in
	spread  [3]int        // clients of the member with the fewest, of the mean, and of that with the most
	memory  struct{ member, client, kernel int64 }
	back    harness.Storm
	load    machineLoad
	took    time.Duration
}

func (s *scaling) say(format string, args ...any) {
	if s.rest > 0 {
		fmt.Fprintf(os.Stderr, "%s  %s\n", time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
	}
}

// form starts a cluster, all members at once if the machine is up to that.
func (s *scaling) form(t *testing.T, members int) (*harness.Fleet, *cost) {
	f := harness.NewFleet(t, harness.FleetSpec{
		Members: members,
		Env:     []string{"GOMAXPROCS=1"},
		Cluster: []harness.Setting{{Name: "kz:profile", Text: *scaleProfile}, {Name: "kz:key-file", Text: harness.ClusterKey(t)}},
		Gateway: []harness.Setting{{Name: "kz:maximum.connections", Text: harness.Itoa(allowedFiles() - sparedFiles/3)}},
	})
	for i, m := range f.Members {
		seeds := f.Members[:min(3, members)]
		m.Conf.Cluster.Connects = nil
		for _, o := range seeds {
			if o != m {
				m.Conf.Cluster.Connects = append(m.Conf.Cluster.Connects, o.ID())
			}
		}
		m.Conf.Gateway = append(slices.Clone(m.Conf.Gateway), harness.Setting{Name: "kz:admin.socket", Text: filepath.Join(f.Dir, fmt.Sprint(i+1, ".sock"))})
	}
	began := time.Now()
	for _, m := range f.Members {
		m.Launch()
		if *scaleApart {
			m.WaitFor(harness.Started, m.Began, wholeWithin)
		}
	}
	for _, m := range f.Members {
		m.WaitFor(harness.Started, m.Began, wholeWithin)
	}
	serving := time.Since(began)
	s.whole(f, f.Members)
	c := &cost{members: members, serving: serving, formed: time.Since(began)}
	s.say("%d members: all serve after %s, all know all after %s", members, harness.Seconds(c.serving), harness.Seconds(c.formed))
	return f, c
}

// whole waits until each of the members hands out exactly these.
func (s *scaling) whole(f *harness.Fleet, members []*harness.Member) {
	f.T.Helper()
	for _, m := range members {
		said := time.Now()
		harness.Eventually(f.T, wholeWithin, func() bool {
			if time.Since(said) > 10*time.Second {
				said = time.Now()
				s.say("%s does not know %d members yet", m.Name, len(members))
			}
			text := m.Text(m.Began)
			at := strings.LastIndex(text, "balance URI: "+f.URI())
			line, _, _ := strings.Cut(text[max(at, 0):], "\n")
			return strings.Count(line, "/echo") == len(members)+1 || !pause(50*time.Millisecond)
		}, "%s does not hand out %d members", m.Name, len(members))
	}
}

// pause sleeps and reports true.
func pause(d time.Duration) bool { time.Sleep(d); return true }

// gossip measures what a cluster without clients costs.
func (s *scaling) gossip(t *testing.T, members int) {
	f, c := s.form(t, members)
	s.measure(f, c)
	for _, m := range f.Members {
		m.Kill()
	}
}

// measure looks at a cluster at rest and while its last member dies.
func (s *scaling) measure(f *harness.Fleet, c *cost) {
	time.Sleep(s.rest)
	c.idle = f.Expense(f.Members, s.watch)
	last := f.Members[len(f.Members)-1]
	rest := f.But(last)
	began := time.Now()
	c.death = f.Expense(rest, s.watch/3, func() {
		last.Kill()
		s.whole(f, rest)
		c.noticed = time.Since(began)
	})
	s.costs = append(s.costs, *c)
	s.say("%d members: at rest %v each; a death is known to all after %s, %v each meanwhile", c.members, c.idle, harness.Seconds(c.noticed), c.death)
}

// all measures the whole cluster, fills it with clients and kills a member.
func (s *scaling) all(t *testing.T) {
	f, c := s.form(t, s.members)
	s.measure(f, c)
	last := f.Members[s.members-1]
	last.Start()
	s.whole(f, f.Members)
	time.Sleep(s.rest / 2)

	cluster := newAudience(t, f)
	empty, slab := f.Resident(), meminfo(t, "Slab")
	machine := readMachineTime(t)
	s.fill(cluster)
	s.load.filling = busySince(t, machine)
	if t.Failed() || s.inside == 0 {
		t.Fatalf("no client is in: %s", s.stopped)
	}
	machine = readMachineTime(t)
	time.Sleep(s.rest / 2)
	s.load.resting, s.load.average = busySince(t, machine), loadAverage()
	s.memory.member = empty / int64(s.members)
	s.memory.client = (f.Resident() - empty) / int64(s.inside)
	s.memory.kernel = (meminfo(t, "Slab") - slab) / int64(s.inside)
	places := cluster.places()
	for _, m := range f.Members {
		n := places[m.Addr()]
		s.spread[2] = max(s.spread[2], n)
		if s.spread[0] == 0 || n < s.spread[0] {
			s.spread[0] = n
		}
	}
	s.spread[1] = s.inside / s.members
	s.say("%d clients after %s; %d to %d at a member; each takes %d bytes of its member and %d of the kernel",
		s.inside, harness.Seconds(s.filling), s.spread[0], s.spread[2], s.memory.client, s.memory.kernel)

	victim := f.Members[s.members/2]
	s.back, s.load.returning = cluster.lose(victim)
	s.say("%s killed: %v", victim.Name, s.back)
}

// fill lets clients in until all are there or the machine is full.
func (s *scaling) fill(a *audience) {
	began := time.Now()
	room := allowedFiles() - sparedFiles
	each := s.crowd
	if each == 0 {
		each = room
	}
	want := min(s.clients, room*s.members)
	if want < s.clients {
		s.stopped = fmt.Sprintf("a process may open %d files", allowedFiles())
	}
	programs := 4 // whose clients arrive at the same time
	if s.rate > 0 {
		programs = 1
	}
	said, moved, held := time.Now(), time.Now(), int64(0)
	for s.inside < want || a.entering() > 0 {
		a.listen()
		if n := a.f.Files(); n != held || n == 0 {
			held, moved = n, time.Now()
		} else if time.Since(moved) > harness.Patience {
			a.t.Fatalf("%d clients are in, and for %v no other has come in", s.inside, harness.Patience)
		}
		free := meminfo(a.t, "MemAvailable")
		coming := a.hired - s.inside
		if free < sparedMemory {
			s.stopped = fmt.Sprintf("%d MB of memory were left", free>>20)
			a.dismissLast()
			want = a.hired
		} else if time.Since(began) > *scaleWithin && a.hired < want {
			s.stopped = fmt.Sprintf("%v were over", *scaleWithin)
			want = a.hired
		} else if n := min(each, want-a.hired); n > 0 && a.entering() < programs {
			if free-int64(coming+n)*clientMemory < sparedMemory {
				s.stopped = fmt.Sprintf("%d MB of memory were left", free>>20)
				want = a.hired
			} else {
				a.hire(n, s.rate)
			}
		}
		s.inside = a.inside()
		if time.Since(said) > 10*time.Second {
			said = time.Now()
			s.say("%d connections at the members, %d clients hired; %d MB of memory left", held, a.hired, free>>20)
		}
		time.Sleep(20 * time.Millisecond)
	}
	s.filling = time.Since(began)
}

// allowedFiles is how many files a process may open.
func allowedFiles() int {
	var l syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l) != nil {
		return 1024
	}
	return int(min(l.Max, 1<<20))
}

// meminfo reads a line of /proc/meminfo, in bytes.
func meminfo(t *testing.T, name string) int64 {
	t.Helper()
	text, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(text), name+":")
	return harness.Atoi(t, strings.Fields(rest)[0]) << 10
}

// describe says where a run takes place.
func describe() string {
	commit, _ := exec.Command("git", "rev-parse", "--short=12", "HEAD").Output()
	return fmt.Sprintf("%s, commit %s, load average before it %s", time.Now().UTC().Format("2006-01-02 15:04 UTC"), strings.TrimSpace(string(commit)), loadAverage())
}
