package profiles

import (
	"slices"
	"strconv"
)

// MaxSeconds is the longest duration of a profile that the admin API takes.
const MaxSeconds = 60

// A Kind is a type of profile that operators ask for by name.
type Kind struct {
	Name      string
	About     string // what the profile shows
	Seconds   int    // the default duration; 0 for a snapshot, which has none
	Exclusive bool   // the runtime takes only one such profile at a time
	Trace     bool   // an execution trace, which pprof can neither show nor merge
	target    string // the URL path and query, relative to Prefix
}

// Kinds returns all kinds.
func Kinds() []Kind {
	return []Kind{
		{Name: "cpu", About: "where CPU time is spent", Seconds: 10, Exclusive: true, target: "profile"},
		{Name: "heap", About: "which code allocated the memory in use", target: "heap?gc=1"},
		{Name: "goroutine", About: "what every goroutine is doing", target: "goroutine"},
		{Name: "mutex", About: "which locks make goroutines wait", Seconds: 10, target: "mutex"},
		{Name: "block", About: "where goroutines wait for locks and channels", Seconds: 10, target: "block"},
		{Name: "trace", About: "scheduling, system calls and garbage collection over time", Seconds: 1, Exclusive: true, Trace: true, target: "trace"},
	}
}

// Lookup returns the kind with this name.
func Lookup(name string) (Kind, bool) {
	kinds := Kinds()
	i := slices.IndexFunc(kinds, func(k Kind) bool { return k.Name == name })
	if i < 0 {
		return Kind{}, false
	}
	return kinds[i], true
}

// Target returns the path and query at which [Serve] takes the profile. A snapshot ignores seconds.
func (k Kind) Target(seconds int) string {
	if k.Seconds == 0 {
		return Prefix + k.target
	}
	return Prefix + k.target + "?seconds=" + strconv.Itoa(seconds)
}
