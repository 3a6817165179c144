package gateway

import (
	"bytes"
	"cmp"
	"encoding/gob"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/record"
	"github.com/kzfast/kzfast/internal/backends/backenddrain"
	"github.com/kzfast/kzfast/internal/backends/backendrelay"
	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/resume"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/admin"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/listeners/datagrams"
	"github.com/kzfast/kzfast/internal/listeners/refusals"
	"github.com/kzfast/kzfast/internal/members"
	"github.com/kzfast/kzfast/internal/reload/columns"
	"github.com/kzfast/kzfast/internal/reload/formats"
	"github.com/kzfast/kzfast/internal/reload/inherit"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/panics"
)

// A state, in a format of [formats.State], is the snapshot that an upgrade gives to the new process: the connections
// of each loop, and the fields of the [components].
type state struct {
	Format     int
	Release    string
	Config     conf.Files     // the configuration that counts from now on
	Previous   conf.Files     // and the one before
	Frozen     time.Time      // when the loops stopped
	Number     int64          // of the reload
	Closed     map[string]int // connections that could not go on, by reason
	Journal    record.KeptJournal
	LastID     uint32
	Member     *cluster.Past // nil: standalone
	Members    members.KeptMembers
	Began      time.Time // the process
	Reloads    int       // of it so far
	Secret     []byte    // of the process, for session tickets
	Log        []byte    // see [Log]
	Steering   keptSteering
	Doors      []inherit.Kept // listeners for operators and probes, and the pipe of an access log
	Background []byte         // a background
	Routes     []keptRoute
	Realms     map[string]*keptRealm
	Listeners  []engine.KeptListener
	Datagrams  []datagrams.KeptSocket
	Loops      [][]byte // a keptLoop each
	Files      []int    // all that the new process gets
}

// A wholeState is a state of which nothing is left to read.
type wholeState struct {
	*state
	loops []loopState
	seen  background
	err   error // of a component that cannot be restored
}

// A keptRoute names the route of conversations.
type keptRoute struct {
	Service, Accept string
	Rules           *keptRules
	Paced           bool     // its sockets have a rate
	Connects        []string // of its service; nil from releases before 1.3.0
}

// serviceIdentities describes the services of the old process that have routes.
func (s *state) serviceIdentities() (list []serviceIdentity) {
	for _, r := range s.Routes { // those of one service are adjacent
		if len(list) == 0 || list[len(list)-1].name != r.Service {
			list = append(list, serviceIdentity{name: r.Service, connects: r.Connects})
		}
		id := &list[len(list)-1]
		id.accepts = append(id.accepts, r.Accept)
		if r.Rules != nil {
			id.kind = r.Rules.Type
		}
	}
	return list
}

// A keptLoop is what one event loop does.
type keptLoop struct {
	Uptime        time.Duration  // of its worker
	Streams       *columns.Table // of KeptStream
	Conversations *columns.Table // of session.Kept
	Requests      []accept.KeptRequest
	Arrivals      []accept.KeptRequest // of which it is not clear yet who they are, or that speak TLS
	Endings       []int                // streams that only have to be closed
	Tallies       []session.KeptTally
	Services      *columns.Table // of keptService
	Spool         *keptSpool     // in place of Streams and Conversations
	RelayLinks    []backendrelay.LinkSnapshot
	Poller        *engine.KeptPoller
}

// A background is the part of a state that is about operators and counts. It is decoded beside the loops.
type background struct {
	Operators *admin.Kept
	Counts    keptCounts
	Closed    []api.ClosedSession
}

// keptCounts are the counts that the Command Center shows, and those by which somebody has to wait.
// What only Prometheus gets is in [admin.Kept].
type keptCounts struct {
	Requests   []session.KeptTally // that net/http served until release 1.2.0; read only
	Refusals   []refusals.Kept
	SentOn     map[string]uint64 // by balancer
	Sent       []balance.KeptSent
	Failures   map[string][]auth.KeptFailures // by realm
	Returns    map[int]resume.StatsSnapshot   // by route
	Handshakes []clientlimit.KeptBucket
}

// keptSteering is what operators have made of this member.
type keptSteering struct {
	State  balance.State
	Since  time.Time
	Full   bool
	Off    [][2]string // balance and accept URIs to which balancers send no clients
	Halted []string    // services
	Drain  *keptDrain  // nil: an operator wants none

	PreviousProbe, LatestProbe int64 // of readiness, in Unix nanoseconds

	BackEnds []backenddrain.Drained
	Orders   []byte // the drains of backends and addresses; they replace BackEnds
	Down     []downEndpoints
}

// A Summary is what the new process has to know of a state before it builds a gateway.
type Summary struct {
	Config  conf.Files // with which the gateway goes on
	Sockets int        // the number of inherited descriptors
	// FromOlder says that the old program is release 1.6.0 or older, and may fail if it gets the state back.
	FromOlder bool

	doors []inherit.Kept
}

// AccessPipe returns a copy of the pipe or device that the old process had open as its access log at path, or nil.
func (s Summary) AccessPipe(path string) *os.File {
	for _, k := range s.doors {
		if k.Network == pipeNetwork && k.Addr == path {
			return inherit.File(k.FD)
		}
	}
	return nil
}

// What the new process allocates until it serves, in bytes: its own memory, and the decoded snapshot.
const (
	restoreBase      = 16 << 20
	restorePerSocket = 2 << 10
)

// RestoreBytes estimates how much restoring the state allocates, without the data that is queued for slow peers.
func (s Summary) RestoreBytes() int64 { return restoreBase + restorePerSocket*int64(s.Sockets) }

// Summarize reads the summary of a state. If the new process has returned the state, the previous configuration
// applies. release is that of this process.
func Summarize(b []byte, returned bool, release string) (Summary, error) {
	s, err := readState(b, release)
	if err != nil {
		return Summary{}, err
	}
	sum := Summary{Config: s.Config, Sockets: len(s.Files), FromOlder: !s.Previous.IsSnapshot(), doors: s.Doors}
	if returned {
		sum.Config = s.Previous
	}
	return sum, nil
}

// readState reads a state, but not what its loops and operators go on with: see readWhole.
func readState(b []byte, release string) (*state, error) {
	s := new(state)
	if err := decode(b, s); err != nil {
		var by struct{ Release string }
		_ = decode(b, &by)
		return nil, cannotGoOn(release, by.Release, err)
	}
	if err := formats.State.Known(byte(s.Format)); err != nil {
		return nil, cannotGoOn(release, s.Release, err)
	}
	return s, nil
}

// readWhole is called while the old process can still go on if that fails. release is that of this process.
func readWhole(b []byte, release string, p *panics.Catcher) (*wholeState, error) {
	read, err := readState(b, release)
	if err != nil {
		return nil, err
	}
	s := &wholeState{state: read, loops: make([]loopState, len(read.Loops))}
	errs := make([]error, len(s.Loops)+1)
	var all sync.WaitGroup
	for i := range s.Loops {
		all.Go(func() { errs[i] = p.Run("reload", func() error { return s.loops[i].decode(s.Loops[i]) }) })
	}
	all.Go(func() { errs[len(s.Loops)] = p.Run("reload", func() error { return decode(s.Background, &s.seen) }) })
	all.Wait()
	s.Loops, s.Background = nil, nil
	if err := cmp.Or(errs...); err != nil {
		return nil, cannotGoOn(release, s.Release, err)
	}
	if len(s.loops) > 0 {
		s.loops[0].Tallies = append(s.loops[0].Tallies, s.seen.Counts.Requests...)
	}
	return s, nil
}

func decode(b []byte, v any) error { return gob.NewDecoder(bytes.NewReader(b)).Decode(v) }

// cannotGoOn is told to the operator by the old process, which goes on.
func cannotGoOn(release, before string, why error) error {
	return fmt.Errorf("release %s cannot take over from release %s: %w; drain the member, and restart it with the new binary", release, before, why)
}

// unknownFiles returns the inherited files for which this release has no field.
func (s *wholeState) unknownFiles() []int {
	var known fdSet
	for _, d := range s.Doors {
		known.add(d.FD)
	}
	for _, l := range s.Listeners {
		known.add(l.FDs...)
	}
	for _, d := range s.Datagrams {
		known.add(d.FD)
	}
	if s.Member != nil {
		known.add(s.Member.Files()...)
	}
	for i := range s.loops {
		known.add(s.loops[i].files()...)
	}
	return known.missing(s.Files)
}

// An fdSet is a set of descriptors. It is faster than a map, as there may be many while clients wait.
type fdSet []bool

func (s *fdSet) add(files ...int) {
	for _, fd := range files {
		if fd >= len(*s) {
			*s = append(*s, make([]bool, fd+1-len(*s))...)
		}
		if fd >= 0 {
			(*s)[fd] = true
		}
	}
}

// missing returns the files that are not in s.
func (s fdSet) missing(files []int) (list []int) {
	for _, fd := range files {
		if fd >= len(s) || fd >= 0 && !s[fd] {
			list = append(list, fd)
		}
	}
	return list
}
