package accept

// Unpaced is the rate of sockets without one.
const Unpaced = -1

// Limited is a rate in bytes per second, 0 for none: 2³²-1 and above is no
// limit (config.md §4).
func Limited(rate int64) int64 {
	if rate >= 1<<32-1 {
		return 0
	}
	return rate
}
