package run

import (
	"cmp"
	"context"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/load"
)

// Debian builds the nchan module for its own nginx, and no other can load it.
const (
	nchan        = "nginx-nchan"
	nchanPackage = "libnginx-mod-nchan"
	nchanModule  = "/usr/lib/nginx/modules/ngx_nchan_module.so"
	debianNginx  = "/usr/sbin/nginx"
)

func broadcastContests() []contest {
	row := func(name, url string, burst int, title string) contest {
		return contest{name: name, setup: broadcasting, peers: []string{"uwebsockets", nchan},
			load:   load.Options{Mode: load.Broadcast, URL: url, Conns: 10000, Burst: burst},
			turn:   50 * time.Millisecond, // about one broadcast
			rounds: 4,                     // connecting the subscribers takes long
			lines: []headlineLine{
				{title + ", per delivery", cpuTime, goal{0.8, betterPeer}},
				{title + ", time to the last subscriber", roundTrip, goal{0.9, betterPeer}},
			}}
	}
	const plain, secure = "ws://" + conf.Front + "/all", "wss://" + conf.FrontTLS + "/all"
	return []contest{
		row("broadcast", plain, 1, "broadcast"),
		row("broadcast-burst", plain, 8, "burst of 8"),
		row("broadcast-tls", secure, 1, "broadcast over TLS"),
		row("broadcast-tls-burst", secure, 8, "burst of 8 over TLS"),
	}
}

// nchanCommand returns the command for nginx with nchan, or how to get it.
func (b *Bench) nchanCommand(e *entrant) (args []string, missing string) {
	if _, err := os.Stat(nchanModule); err != nil {
		return nil, "nchan is not installed (apt-get install " + nchanPackage + ")"
	}
	args = b.mixedNginx(e)
	args[0] = debianNginx
	return withModule(args, nchanModule), ""
}

// broadcastTurns keeps the subscribers of the previous contest if it had the same URL, because connecting them takes seconds.
func (b *Bench) broadcastTurns(ctx context.Context, e *entrant, o load.Options) turn {
	burst := strconv.Itoa(o.Burst)
	if e.subscribedTo == o.URL {
		_, _ = e.subscribers.playWith(burst) // a warm-up; the next round repeats its error
	} else {
		e.unsubscribe()
		e.subscribers, e.subscribedTo = b.startPlayer(ctx, o), o.URL
	}
	return func() (*load.Result, error) { return e.subscribers.playWith(burst) }
}

func (e *entrant) unsubscribe() {
	if e.subscribers != nil {
		e.subscribers.stop()
	}
	e.subscribers, e.subscribedTo = nil, ""
}

// broadcastConditions says which nchan took part.
func (r *Report) broadcastConditions() (notes []string) {
	hasRun := slices.ContainsFunc(r.Samples, func(s Sample) bool { return s.Server == nchan && s.Result != nil })
	if version := r.Machine.releaseOf("nchan"); version != "" && hasRun {
		notes = append(notes, "nchan "+version+" ran in nginx "+cmp.Or(r.Machine.releaseOf(nchan), "of Debian")+".")
	}
	return notes
}
