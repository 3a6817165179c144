package run

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/load"
)

// An operation is what make count reports the cost of.
type operation struct {
	name        string
	setup       setup
	load        load.Options
	short, long int // operations in the two runs
}

// operations have the loads of the headline table, with other numbers of clients.
func operations() []operation {
	like := func(row string, conns int) load.Options {
		o := contestNamed(row).load
		o.Conns = conns
		return o
	}
	calm := func(url string) load.Options {
		o := messages(url, 1, 125)
		o.Calm = true
		return o
	}
	return []operation{
		{"redirect", oneLoop, like("redirect", 1000), 1000, 6000}, // a storm: kzfast keeps the connections of the first 16 in each tick
		{"handshake", oneLoop, fromBrowsers(load.Options{Mode: load.Handshake, URL: proxiedWS, Conns: 50}), 200, 1700},
		{"open-close", oneLoop, like("open-close", 50), 200, 1700},
		{"calm", oneLoop, calm(proxiedWS), 200, 8200},
		{"calm-tls", oneLoop, calm(proxiedWSS), 200, 8200},
		{"busy", oneLoop, like("busy", 50), 1000, 16000},
		{"busy-tls", oneLoop, like("busy-tls", 50), 1000, 16000},
		{"broadcast", broadcasting, like("broadcast", 500), 2000, 502000},
		{"page", site, like("browser-page", 32), 320, 1600},
		{"post", site, like("browser-post", 32), 320, 1600},
	}
}

// peer is the nginx that can do op.
func (op operation) peer() string {
	if op.setup == broadcasting {
		return nchan
	}
	return "nginx"
}

// backend is the address that op's server connects to.
func (op operation) backend() string {
	if op.setup.isSite() {
		return conf.BackHTTP
	}
	return conf.BackWS
}

// CountedOperations lists the names that [Counter.Count] takes.
func CountedOperations() (names []string) {
	for _, op := range operations() {
		names = append(names, op.name)
	}
	return names
}

func findOperation(name string) (operation, error) {
	if i := slices.Index(CountedOperations(), name); i >= 0 {
		return operations()[i], nil
	}
	return operation{}, fmt.Errorf("no operation %q: there are %s", name, strings.Join(CountedOperations(), ", "))
}
