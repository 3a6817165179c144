package h2server

// A few bytes of HPACK can expand to a 64 kB request head, and one read can hold thousands of them. A connection
// therefore counts the work that a read causes, measured in bytes of request head, and yields to the loop's other
// connections once it reaches workPerTurn.
const (
	workPerTurn = 256 << 10
	requestWork = 512 // cost of a header block, in addition to its bytes
	frameWork   = 64  // cost of each frame written, and of each stream that a SETTINGS frame changes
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

// resumeReading resumes reads from the transport, unless the connection is still paused for another reason.
func (c *Conn) resumeReading() {
	if !c.full && !c.yielded && !c.ended {
		c.t.Resume()
	}
}
