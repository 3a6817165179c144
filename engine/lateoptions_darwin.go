package engine

import (
	"encoding/binary"

	"golang.org/x/sys/unix"
)

// allowLateOptions lets options be set on fd, and on the sockets that it accepts, after both directions have been shut
// down. macOS refuses that by default, although the socket may still hold unsent data. SO_LINGER could then neither
// request a reset nor withdraw such a request.
func allowLateOptions(fd int) {
	const setOptShut = 1 // SONPX_SETOPTSHUT, which package unix lacks
	flags := binary.NativeEndian.AppendUint32(nil, setOptShut)
	flagsAndMask := binary.NativeEndian.AppendUint32(flags, setOptShut)
	_ = unix.SetsockoptString(fd, unix.SOL_SOCKET, unix.SO_NP_EXTENSIONS, string(flagsAndMask)) // fd works without it
}
