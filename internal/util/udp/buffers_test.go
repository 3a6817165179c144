package udp

import (
	"errors"
	"testing"

	"golang.org/x/sys/unix"
)

func TestGrowBuffersFitsTheLargestDatagram(t *testing.T) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = unix.Close(fd) }()
	const bsdDefault, largest = 9216, 65507
	err = errors.Join(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, bsdDefault), unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, bsdDefault))
	if err != nil {
		t.Fatal(err)
	}
	GrowBuffers(fd, 1<<30) // more than any system allows by default
	for name, option := range map[string]int{"send": unix.SO_SNDBUF, "receive": unix.SO_RCVBUF} {
		if size, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, option); err != nil || size <= largest {
			t.Errorf("the %s buffer has %d bytes, want more than %d: %v", name, size, largest, err)
		}
	}
}
