// Package watch tells when files may have changed.
package watch

import (
	"path/filepath"
	"time"

	"github.com/fsnotify/fsnotify"
)

// lookEvery finds what no event tells: changes behind symbolic links and on network file systems,
// and the time that passes.
const lookEvery = time.Minute

// A Watcher watches folders and not files: Kubernetes and many tools replace a file by a link or
// another file.
type Watcher struct {
	events *fsnotify.Watcher // nil: the system has none left
}

// New returns a Watcher that works also with an error, but only looks every minute then. The
// caller closes it.
func New() (*Watcher, error) {
	events, err := fsnotify.NewWatcher()
	if err != nil {
		events = nil
	}
	return &Watcher{events}, err
}

// Add watches the folders of files from now on. A folder that is not there yet, or another one by
// now, is found if its files are added again.
func (w *Watcher) Add(files ...string) {
	for _, file := range files {
		if w.events != nil && file != "" {
			_ = w.events.Add(filepath.Dir(file)) // one that fails is looked at every minute
		}
	}
}

// Run calls look when something may have changed, until done is closed: settle after the first
// event, since files are rarely written at once, and again after the same time while look asks
// for it. The first look is for what changed between the reading of the files and Add.
func (w *Watcher) Run(done <-chan struct{}, settle time.Duration, look func() (again bool)) {
	var events chan fsnotify.Event
	var faults chan error
	if w.events != nil {
		events, faults = w.events.Events, w.events.Errors
	}
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	settled := time.After(settle)
	for {
		select {
		case <-done:
			return
		case <-events:
			if settled == nil {
				settled = time.After(settle)
			}
			continue
		case <-faults: // events were lost
		case <-settled:
		case <-tick.C:
		}
		settled = nil
		if look() {
			settled = time.After(settle)
		}
	}
}

// Close ends watching. Run ends by its own channel.
func (w *Watcher) Close() {
	if w.events != nil {
		w.events.Close()
	}
}
