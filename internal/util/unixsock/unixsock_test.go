package unixsock

import (
	"errors"
	"net/netip"
	"os"
	"syscall"
	"testing"
)

// Snapshots and the API store addresses in both of netip's encodings.
func TestAddressKeepsItsPath(t *testing.T) {
	for _, path := range []string{"/run/app.sock", "@app", "/run/my app/ü.sock", "/run/a]:80%b"} {
		addr := Addr(path)
		if Path(addr) != path || Format(addr) != "unix:"+path || !addr.IsValid() || !addr.Addr().IsLoopback() {
			t.Errorf("%q: address %v, path %q, text %q", path, addr, Path(addr), Format(addr))
		}
		if parsed, err := netip.ParseAddrPort(addr.String()); parsed != addr {
			t.Errorf("%q: parsed as %v, %v", path, parsed, err)
		}
		var decoded netip.AddrPort
		encoded, _ := addr.MarshalBinary()
		if err := decoded.UnmarshalBinary(encoded); decoded != addr {
			t.Errorf("%q: decoded as %v, %v", path, decoded, err)
		}
	}
}

func TestOtherAddressesAreNoSockets(t *testing.T) {
	for _, text := range []string{"127.0.0.1:0", "[::1]:0", "[::1%lo]:0", "[::1%unix:/a]:80", "[::%unix:/a]:0"} {
		if addr := netip.MustParseAddrPort(text); Is(addr) || Format(addr) != text {
			t.Errorf("%s has the path %q and the text %q", text, Path(addr), Format(addr))
		}
	}
}

func TestConnectError(t *testing.T) {
	for errno, want := range map[syscall.Errno]error{
		syscall.ENOENT: ErrMissing, syscall.ENOTDIR: ErrMissing, syscall.EACCES: ErrDenied, syscall.EPROTOTYPE: ErrNotStream,
		syscall.EAGAIN: ErrQueueFull, syscall.ECONNREFUSED: syscall.ECONNREFUSED, syscall.EMFILE: syscall.EMFILE,
	} {
		if got := ConnectError(os.NewSyscallError("connect", errno)); !errors.Is(got, want) {
			t.Errorf("%v: got %v, want %v", errno, got, want)
		}
	}
}
