package memory

// The memory cost of an idle connection, in bytes, on Linux for amd64. TestMemoryPerClient in e2e/operations measures
// the real values, and fails if these are too low.
const (
	// SocketBytes is the kernel's memory for a TCP socket that an event loop watches.
	SocketBytes = 4300
	// ClientBytes is the process's resident memory for a WebSocket.
	ClientBytes = 450
	// TLSBytes is what TLS 1.3 adds to ClientBytes, once the connection has been idle for a few seconds.
	TLSBytes = 150
	// BackendBytes is what a connection to a backend adds, apart from its socket.
	BackendBytes = 650
)

// A Client describes a kind of client, for estimating its memory cost.
type Client struct {
	TLS     bool
	Proxied bool // the client has its own backend connection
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

// minReserve is the lower bound of [Usage.Reserve], unless that would be over a quarter of the limit.
const minReserve = 12 << 20

// Reserve returns the memory that a member keeps free when it is full, for messages in transit, for redirecting new
// clients, and for a reload. It is a fifth of the memory that other processes leave available.
func (u Usage) Reserve() int64 { return max((u.Own+u.Free())/5, min(minReserve, u.Limit/4)) }

// LimitFor returns the smallest memory limit under which a member can use that many bytes before it counts as full.
func LimitFor(bytes int64) int64 { return bytes + max(bytes/4, minReserve) }
