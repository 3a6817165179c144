package upgrade

import (
	"bytes"
	"cmp"
	"encoding/gob"
	"fmt"
	"os"
	"slices"
	"sync"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/snapshot/formats"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/util/panics"
)

// This file encodes and decodes the state that a binary upgrade passes from the old process to the new one.

// A Snapshot is the decoded state that the old process passes to the new one in a binary upgrade: its connections,
// sessions, listeners and counters.
type Snapshot struct {
	*wire.State
	LoopStates []LoopState     // LoopStates is State.Loops, decoded.
	Monitoring wire.Background // Monitoring is State.Background, decoded.
	RestoreErr error           // RestoreErr is set by a component that cannot be restored.
}

// A Summary is the part of a snapshot that the new process needs before it builds a gateway.
type Summary struct {
	Config  conf.Files // Config has the configuration files to load.
	Sockets int        // Sockets is the number of inherited descriptors.

	listeners []inherit.Kept
}

// AccessLogPipe returns a copy of the pipe or device that the old process had open as its access log at path, or nil.
func (s Summary) AccessLogPipe(path string) *os.File {
	for _, k := range s.listeners {
		if k.Network == PipeNetwork && k.Addr == path {
			return inherit.File(k.FD)
		}
	}
	return nil
}

// These estimate the bytes that the new process allocates before it serves: a fixed part, and a part for each socket.
const (
	restoreBase      = 16 << 20
	restorePerSocket = 2 << 10
)

// RestoreBytes estimates how much restoring the state allocates, without the data that is queued for slow peers.
func (s Summary) RestoreBytes() int64 { return restoreBase + restorePerSocket*int64(s.Sockets) }

// Summarize reads the summary of an encoded snapshot. rolledBack means that the upgrade has failed and was rolled back,
// so the previous configuration applies. release is this program's version, for error messages.
func Summarize(b []byte, rolledBack bool, release string) (Summary, error) {
	s, err := readState(b, release)
	if err != nil {
		return Summary{}, err
	}
	sum := Summary{Config: s.Config, Sockets: len(s.Files), listeners: s.Doors}
	if rolledBack {
		sum.Config = s.Previous
	}
	return sum, nil
}

// readState decodes only the top level of a snapshot, and checks its version.
func readState(b []byte, release string) (*wire.State, error) {
	s := new(wire.State)
	if err := decode(b, s); err != nil {
		var by struct{ Release string }
		_ = decode(b, &by)
		return nil, TakeoverError(release, by.Release, err)
	}
	if err := cmp.Or(formats.CheckTakeover(s.Release, byte(s.Format)), formats.State.Known(byte(s.Format))); err != nil {
		return nil, TakeoverError(release, s.Release, err)
	}
	return s, nil
}

// ReadSnapshot decodes a whole snapshot. It changes no socket, so the upgrade can still be rolled back if it fails.
// release is this program's version, for error messages.
func ReadSnapshot(b []byte, release string, p *panics.Catcher) (*Snapshot, error) {
	read, err := readState(b, release)
	if err != nil {
		return nil, err
	}
	s := &Snapshot{State: read, LoopStates: make([]LoopState, len(read.Loops))}
	errs := make([]error, len(s.Loops)+1)
	var all sync.WaitGroup
	for i := range s.Loops {
		all.Go(func() { errs[i] = p.Run("reload", func() error { return s.LoopStates[i].Decode(s.Loops[i]) }) })
	}
	all.Go(func() {
		errs[len(s.Loops)] = p.Run("reload", func() error { return decode(s.Background, &s.Monitoring) })
	})
	all.Wait()
	s.Loops, s.Background = nil, nil
	if err := cmp.Or(errs...); err != nil {
		return nil, TakeoverError(release, s.Release, err)
	}
	return s, nil
}

func decode(b []byte, v any) error { return gob.NewDecoder(bytes.NewReader(b)).Decode(v) }

// TakeoverError wraps why in an error that tells the operator that a binary upgrade has failed, and what to do. release
// is the version of the new binary, and before is the version whose saved state it cannot restore.
func TakeoverError(release, before string, why error) error {
	return fmt.Errorf("release %s cannot take over from release %s: %w; drain the member, and restart it with the new binary", release, before, why)
}

// UnknownFiles returns the inherited descriptors that no decoded field refers to, such as those that a later release
// has added. The caller closes them.
func (s *Snapshot) UnknownFiles() []int {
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
	for i := range s.LoopStates {
		known.add(s.LoopStates[i].Files()...)
	}
	return known.missing(s.Files)
}

// An fdSet is a set of file descriptors. It is a slice because a map would be slower, and clients wait while it is
// filled.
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
		if fd < 0 {
			continue
		}
		if fd >= len(s) || !s[fd] {
			list = append(list, fd)
		}
	}
	return list
}

// PipeNetwork is the network name under which the access log's pipe is listed among the listeners that a binary upgrade
// passes on.
const PipeNetwork = "pipe"

// EncodeMonitoring gob-encodes s.Monitoring, the counters and the admin API's state, into s.Background for the new
// process.
func (s *Snapshot) EncodeMonitoring() error {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(&s.Monitoring); err != nil {
		return fmt.Errorf("what operators see: %w", err)
	}
	s.Background = b.Bytes()
	return nil
}

// InheritedFiles merges files, the descriptors that a snapshot refers to, with conns, the sockets that are already set
// to survive exec. all is their union. closeOnExec has those that are only in files, whose close-on-exec flag must
// still be cleared.
func InheritedFiles(files []int, conns engine.Inheritable) (all, closeOnExec []int) {
	var referenced, open fdSet
	referenced.add(files...)
	sockets := slices.AppendSeq(make([]int, 0, len(files)), conns.FDs())
	open.add(sockets...)
	return append(files, referenced.missing(sockets)...), open.missing(files)
}
