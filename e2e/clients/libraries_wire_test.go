//go:build linux

package clients

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"net/url"
	"os"
	"sync"
	"testing"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// upgrades listens on the loopback interface to requests and responses, and
// knows from them how each client of the balancer got in. No client notices.
type upgrades struct {
	file     *os.File
	balancer netip.AddrPort

	mu    sync.Mutex
	names map[netip.AddrPort]string // clients by their own address
	ways  map[string]string
}

// watchUpgrades needs root; without it every way is unknown.
func watchUpgrades(t *testing.T, balancer string) *upgrades {
	t.Helper()
	u := &upgrades{balancer: netip.MustParseAddrPort(balancer), names: map[netip.AddrPort]string{}, ways: map[string]string{}}
	file, err := httpPackets(u.balancer.Addr())
	if err != nil {
		t.Logf("how the clients get in is not seen: %v", err)
		return u
	}
	u.file = file
	done := make(chan struct{})
	go func() {
		defer close(done)
		u.read()
	}()
	t.Cleanup(func() {
		file.Close()
		<-done
	})
	return u
}

// httpPackets receives the IPv4 packets from or to the network of an address
// whose TCP payload begins like an HTTP request or response.
func httpPackets(addr netip.Addr) (*os.File, error) {
	ip := addr.As4()
	network := binary.BigEndian.Uint32(ip[:]) >> 8
	filter, err := bpf.Assemble([]bpf.Instruction{
		bpf.LoadAbsolute{Off: 12, Size: 4}, // source
		bpf.ALUOpConstant{Op: bpf.ALUOpShiftRight, Val: 8},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: network, SkipTrue: 3},
		bpf.LoadAbsolute{Off: 16, Size: 4}, // destination
		bpf.ALUOpConstant{Op: bpf.ALUOpShiftRight, Val: 8},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: network, SkipTrue: 11},
		bpf.LoadAbsolute{Off: 9, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: unix.IPPROTO_TCP, SkipTrue: 9},
		bpf.LoadMemShift{Off: 0}, // X is the length of the IP header
		bpf.LoadIndirect{Off: 12, Size: 1},
		bpf.ALUOpConstant{Op: bpf.ALUOpAnd, Val: 0xf0},
		bpf.ALUOpConstant{Op: bpf.ALUOpShiftRight, Val: 2},
		bpf.ALUOpX{Op: bpf.ALUOpAdd},
		bpf.TAX{}, // and now that of both headers
		bpf.LoadIndirect{Off: 0, Size: 4},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: binary.BigEndian.Uint32([]byte("GET ")), SkipTrue: 2},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: binary.BigEndian.Uint32([]byte("HTTP")), SkipTrue: 1},
		bpf.RetConstant{Val: 0},
		bpf.RetConstant{Val: 1024},
	})
	if err != nil {
		return nil, err
	}
	const ipv4 = unix.ETH_P_IP>>8 | unix.ETH_P_IP<<8&0xff00 // in network order
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, ipv4)
	if err != nil {
		return nil, err
	}
	program := make([]unix.SockFilter, len(filter))
	for i, f := range filter {
		program[i] = unix.SockFilter{Code: f.Op, Jt: f.Jt, Jf: f.Jf, K: f.K}
	}
	if err := unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER,
		&unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]}); err != nil {
		unix.Close(fd)
		return nil, err
	}
	return os.NewFile(uintptr(fd), "packets"), nil
}

// read is the watcher's goroutine.
func (u *upgrades) read() {
	p := make([]byte, 2048)
	for {
		n, err := u.file.Read(p)
		if err != nil {
			return
		}
		ip := p[:n]
		tcp := ip[int(ip[0]&0xf)*4:]
		from := netip.AddrPortFrom(netip.AddrFrom4([4]byte(ip[12:])), binary.BigEndian.Uint16(tcp))
		to := netip.AddrPortFrom(netip.AddrFrom4([4]byte(ip[16:])), binary.BigEndian.Uint16(tcp[2:]))
		u.note(from, to, tcp[int(tcp[12]>>4)*4:])
	}
}

// note learns from the first packet of a request or response. A member that
// relays repeats the query of the client; a redirect drops it.
func (u *upgrades) note(from, to netip.AddrPort, payload []byte) {
	u.mu.Lock()
	defer u.mu.Unlock()
	line, _, _ := bytes.Cut(payload, []byte("\r\n"))
	if _, query, ok := bytes.Cut(line, []byte("?client=")); ok {
		escaped, _, _ := bytes.Cut(query, []byte(" "))
		name, _ := url.QueryUnescape(string(escaped))
		if to == u.balancer {
			u.names[from], u.ways[name] = name, "served"
		} else {
			u.ways[name] = "relayed"
		}
	} else if from == u.balancer && bytes.HasPrefix(line, []byte("HTTP/1.1 302 ")) {
		u.ways[u.names[to]] = "redirected"
	}
}

// way is how a client got in when it last asked.
func (u *upgrades) way(name string) string {
	u.mu.Lock()
	defer u.mu.Unlock()
	if way := u.ways[name]; way != "" {
		return way
	}
	return "?"
}
