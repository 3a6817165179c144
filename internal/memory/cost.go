package memory

// SocketBytes is the kernel's memory for one idle TCP socket that an event loop watches.
const SocketBytes = 4300
