// Package profiles serves Go's profiles. Mutex and block events are recorded only while such a profile is being taken.
package profiles

import (
	"net/http"
	"net/http/pprof"
	"runtime"
	"sync"
)

// Prefix is the URL path of the profile index, and the prefix of all profiles' paths.
const Prefix = "/debug/pprof/"

// Serve handles a request below [Prefix]. It leaves out the command line, which may have secrets.
func Serve(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case Prefix + "profile":
		pprof.Profile(w, r)
	case Prefix + "trace":
		pprof.Trace(w, r)
	case Prefix + "symbol":
		pprof.Symbol(w, r)
	case Prefix + "mutex":
		mutex.serve(w, r)
	case Prefix + "block":
		block.serve(w, r)
	default:
		pprof.Index(w, r)
	}
}

var (
	mutex = sampler{rate: 1, setRate: func(rate int) { runtime.SetMutexProfileFraction(rate) }}
	block = sampler{rate: 10_000, setRate: runtime.SetBlockProfileRate} // nanoseconds; shorter waits are sampled
)

// A sampler makes the runtime record one kind of event while at least one request needs it.
type sampler struct {
	rate    int
	setRate func(int)

	mu       sync.Mutex
	requests int
}

func (s *sampler) serve(w http.ResponseWriter, r *http.Request) {
	s.addRequests(1)
	defer s.addRequests(-1)
	pprof.Index(w, r)
}

func (s *sampler) addRequests(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests += n
	s.setRate(s.rate * min(s.requests, 1))
}
