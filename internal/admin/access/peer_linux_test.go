package access

import (
	"errors"
	"net"
	"os/user"
	"syscall"
	"testing"
)

// Some programs have IPv6 sockets for IPv4 addresses too.
func TestCallerOf(t *testing.T) {
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	here := l.Addr().(*net.TCPAddr).AddrPort()
	for family, to := range map[int]syscall.Sockaddr{
		syscall.AF_INET:  &syscall.SockaddrInet4{Addr: here.Addr().As4(), Port: int(here.Port())},
		syscall.AF_INET6: &syscall.SockaddrInet6{Addr: here.Addr().As16(), Port: int(here.Port())},
	} {
		fd, err := syscall.Socket(family, syscall.SOCK_STREAM, 0)
		if errors.Is(err, syscall.EAFNOSUPPORT) {
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		defer syscall.Close(fd)
		if err := syscall.Connect(fd, to); err != nil {
			t.Fatal(err)
		}
		c, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if who := callerOf(c.RemoteAddr().(*net.TCPAddr).AddrPort(), here); who != me.Username {
			t.Errorf("family %d: %q, want %s", family, who, me.Username)
		}
	}
}
