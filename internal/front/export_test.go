package front

// Many tests of this package speak KAAZING's protocols. They cannot import package kaazing, which imports this one, so
// kaazing_test.go fills in these variables.
var (
	NewKaazing     func(*Worker) Extension
	KaazingOptions func(KaazingSettings) any
)

// KaazingSettings has the fields of kaazing.Options.
type KaazingSettings = struct{ Strict, NoExtended, NoEmulated, NoCookieAPI bool }

// These limits are those of package kaazing.
const maxChallenges, maxInnerFrames = 10, 1024
