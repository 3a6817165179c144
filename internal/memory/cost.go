package memory

// What an idle connection costs, in bytes, on Linux for amd64. TestMemoryPerClient in e2e/operations
// measures these figures, and fails when they are too low.
const (
	// SocketBytes is the kernel's memory for a TCP socket that an event loop watches.
	SocketBytes = 4300
	// ClientBytes is the process's resident memory for a WebSocket.
	ClientBytes = 450
	// TLSBytes is what TLS 1.3 adds to that, once the connection has been idle for a few seconds.
	TLSBytes = 150
	// BackendBytes is what a connection to a backend adds, apart from its socket.
	BackendBytes = 650
)

// A Client is a kind of client.
type Client struct {
	TLS     bool
	Proxied bool // it has a connection of its own to a backend
}

// Sockets is the number of sockets that the client takes.
func (c Client) Sockets() int64 {
	if c.Proxied {
		return 2
	}
	return 1
}

// KernelBytes is the kernel's memory for the client while it is idle.
func (c Client) KernelBytes() int64 { return c.Sockets() * SocketBytes }

// ProcessBytes is the process's memory for the client while it is idle.
func (c Client) ProcessBytes() int64 {
	n := ClientBytes + (c.Sockets()-1)*BackendBytes
	if c.TLS {
		n += TLSBytes
	}
	return n
}

// HandshakeBytes bounds what a TLS handshake holds while it runs: a goroutine, buffers and keys.
const HandshakeBytes = 48 << 10

// BaseBytes is what a member needs without clients, the mapped pages of its program included.
const BaseBytes = 36 << 20

// minReserve is the least that a full member keeps free, unless that is over a quarter of its limit.
const minReserve = 12 << 20

// Reserve is the memory that a full member keeps free for messages in transit, for answering the clients
// that it sends elsewhere, and for a reload: a fifth of what other processes leave it.
func (u Usage) Reserve() int64 { return max((u.Own+u.Free())/5, min(minReserve, u.Limit/4)) }

// LimitFor returns the smallest limit under which a member can use so many bytes before it is full.
func LimitFor(bytes int64) int64 { return bytes + max(bytes/4, minReserve) }
