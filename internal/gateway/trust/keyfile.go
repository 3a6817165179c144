package trust

import (
	"bytes"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/util/missing"
	"github.com/kzfast/kzfast/internal/util/watch"
)

// settle is the time that a writer has to finish a key file before it is read.
const settle = 250 * time.Millisecond

// A keyFile follows the file from which a jwt module takes its keys.
type keyFile struct {
	*conf.KeyFile
	log     *slog.Logger
	current atomic.Pointer[keyFileState]

	refreshing sync.Mutex // held for each refresh, and never on a loop
	done       chan struct{}
	following  sync.WaitGroup
}

// A keyFileState is the last good version of a key file. It is immutable.
type keyFileState struct {
	data    []byte
	keys    *auth.FileKeys
	refusal string // why the file on disk is not in use, or ""
}

// OpenKeyFile reads the file of a jwt module, and follows it from then on. The result returns the current keys, and is
// safe for any goroutine. Call OpenKeyFile only while the gateway is being built.
func (st *Stores) OpenKeyFile(c *conf.KeyFile) (keys func() *auth.FileKeys, err error) {
	f := &keyFile{KeyFile: c, log: st.log, done: make(chan struct{})}
	data, isInherited := st.cfg.InheritedStores()[c.Path]
	if !isInherited {
		data, err = check.ReadKeyFile(c)
	}
	if err == nil {
		err = f.use(data)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.Pos, err)
	}
	if isInherited { // A file that has changed since the snapshot counts before any client is served.
		missing.Await(missing.Go(f.refresh))
	}
	f.following.Go(f.follow)
	st.keyFiles = append(st.keyFiles, f)
	return func() *auth.FileKeys { return f.current.Load().keys }, nil
}

func (f *keyFile) use(data []byte) error {
	keys, err := check.ParseKeyFile(f.KeyFile, data)
	if err != nil {
		return err
	}
	if reason := keys.Skipped(); reason != "" {
		f.log.Warn("keys of a file skipped", "file", f.Path, "reason", reason)
	}
	f.current.Store(&keyFileState{data: data, keys: keys})
	return nil
}

func (f *keyFile) follow() {
	watcher, err := watch.New()
	if err != nil {
		f.log.Warn("folder of keys not watched, the file is read every minute", "file", f.Path, "err", err)
	}
	defer watcher.Close()
	watcher.Add(f.Path)
	watcher.Run(f.done, settle, func() (again bool) {
		watcher.Add(f.Path)
		f.refresh()
		return false
	})
}

// refresh reads the file again. If it is unusable, the previous keys stay in use, and the cause is logged once.
func (f *keyFile) refresh() {
	f.refreshing.Lock()
	defer f.refreshing.Unlock()
	state := *f.current.Load()
	data, err := check.ReadKeyFile(f.KeyFile)
	if err == nil && !bytes.Equal(data, state.data) {
		if err = f.use(data); err == nil {
			f.log.Info("token keys changed", "file", f.Path)
			return
		}
	}
	refusal := ""
	if err != nil {
		refusal = err.Error()
	}
	if refusal != "" && refusal != state.refusal {
		f.log.Error("changed token keys refused, the old ones stay in use", "err", err)
	}
	state.refusal = refusal
	f.current.Store(&state)
}

func (f *keyFile) close() {
	close(f.done)
	f.following.Wait()
}
