package h2server

// A few bytes of HPACK can stand for a head of 64 kB, and one read can hold thousands of them. So a connection counts the
// work that a read causes, in bytes of request heads, and lets the loop's other connections go first once that is enough.
const (
	workPerTurn = 256 << 10
	requestWork = 512 // for each header block, besides its bytes
	frameWork   = 64  // for each frame that is written, and each stream that a setting changes
)

// yield stops reading until the next turn of the loop. The frames that have arrived wait in c.in.
func (c *Conn) yield() {
	c.yielded = true
	c.t.Pause()
	c.w.loop.Post(func() {
		c.yielded = false
		c.Data(nil)
		c.resumeReading()
	})
}

// resumeReading reads from the transport again, unless a reason to pause is left.
func (c *Conn) resumeReading() {
	if !c.full && !c.yielded && !c.ended {
		c.t.Resume()
	}
}
