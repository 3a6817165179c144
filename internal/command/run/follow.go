package run

import (
	"math/rand/v2"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway"
	"github.com/kzfast/kzfast/internal/util/missing"
	"github.com/kzfast/kzfast/internal/util/watch"
)

const (
	// unchangedFor is how long the files of a configuration have to stay as they are before
	// they are loaded: several are rarely written at once.
	unchangedFor = time.Second
	// reloadSpread is the time over which the members of a cluster that share a change load it.
	reloadSpread = 5 * time.Second
)

// follow reloads, as SIGHUP does, when the files of the configuration have changed, until end is
// called. What could not be loaded is tried again when it has changed once more.
func (r *reloader) follow(clustered bool) (end func()) {
	w, err := watch.New()
	if err != nil {
		r.log.Warn("configuration folder not watched, files are read every minute", "err", err)
	}
	done := make(chan struct{})
	var next conf.Files // what was found at the last look, if that was new
	look := func() (again bool) {
		tried := r.latest()
		w.Add(tried.Paths()...)
		now := tried.Again()
		if now.Equal(tried) {
			next = nil
			return false
		}
		if !now.Equal(next) {
			next = now
			return true
		}
		next = nil
		if inUse := r.running(); inUse.Equal(inUse.Again()) { // a bad change was taken back
			r.try(inUse)
			return false
		}
		r.try(now)
		r.log.Info("configuration changed on the disk")
		if clustered && !wait(done, rand.N(reloadSpread)) {
			return false
		}
		r.signals.askForReload()
		return false
	}
	missing.Await(missing.Go(func() { w.Add(r.latest().Paths()...) }))
	go func() {
		defer w.Close()
		w.Run(done, unchangedFor, look)
	}()
	return func() { close(done) }
}

// wait reports whether d has passed before done is closed.
func wait(done <-chan struct{}, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-done:
		return false
	}
}

// use makes g, which was built from cfg, the running generation. After a return to the configuration before, that on the
// disk has been tried.
func (r *reloader) use(g *gateway.Gateway, cfg *conf.Config, returned bool) {
	r.gateway, r.accessLog, r.accessJSON = g, cfg.Gateway.AccessLog, cfg.Gateway.AccessLogJSON
	r.logs.SetTimestamps(r.options.timestamps(cfg))
	r.stopFollowing()
	files := cfg.Files()
	r.mu.Lock()
	r.inUse = files
	r.mu.Unlock()
	r.try(files)
	if returned {
		missing.Await(missing.Go(func() { r.try(files.Again()) }))
	}
	if cfg.Gateway.ReloadOnChange {
		r.unfollow = r.follow(cfg.Cluster != nil)
	}
	if !returned && cfg.Gateway.ReloadOnChange { // before the watch began
		missing.Await(missing.Go(func() { r.reloadIfChanged(cfg) }))
	}
}

func (r *reloader) stopFollowing() {
	if r.unfollow != nil {
		r.unfollow()
		r.unfollow = nil
	}
}

func (r *reloader) running() conf.Files {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.inUse
}

func (r *reloader) try(config conf.Files) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tried = config
}

func (r *reloader) latest() conf.Files {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.tried
}
