//go:build linux

package backends

import (
	"net/http"
	"sync"
	"time"
)

func (r *trial) playEvent() {
	switch r.Get("event") {
	case "reload":
		r.checkAccepted(r.gateway.Reload(r.config(true)))
	case "upgrade":
		r.checkAccepted(r.gateway.Upgrade())
	case "drain":
		r.drain(0, map[string]any{"deadline": "1s"}, 2*time.Second)
	case "drain-all":
		r.drainAll()
	}
}

// drainAll takes all backends out of rotation for a moment, just as each later wave of a surge arrives.
func (r *trial) drainAll() {
	for range numWaves - 1 {
		var all sync.WaitGroup
		for i := range r.backends {
			all.Go(func() { r.drain(i, map[string]any{}, waveInterval/8) })
		}
		time.Sleep(waveInterval)
		all.Wait()
	}
}

// drain takes a backend out of rotation for a while, even if it is the last one.
func (r *trial) drain(index int, request map[string]any, duration time.Duration) {
	uri := r.connectURI(index)
	request["backEnd"], request["force"] = uri, true
	r.checkAccepted(r.gateway.Admin(http.MethodPost, "/api/v1/backends/drain", request, nil))
	time.Sleep(duration)
	r.checkAccepted(r.gateway.Admin(http.MethodPost, "/api/v1/backends/undrain", map[string]any{"backEnd": uri}, nil))
}

func (r *trial) checkAccepted(err error) {
	if err != nil {
		r.w.Failf("event-refused", "the %s fails: %v", r.Get("event"), err)
	}
}
