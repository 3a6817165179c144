package accept

// Unpaced is the rate that removes the send rate limit from a socket.
const Unpaced = -1

// RateLimit normalizes a configured rate in bytes per second. It returns 0, meaning no limit, for 2³²-1 and above
// (config.md §4).
func RateLimit(rate int64) int64 {
	if rate >= 1<<32-1 {
		return 0
	}
	return rate
}
