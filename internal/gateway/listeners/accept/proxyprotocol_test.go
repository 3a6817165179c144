package accept

import (
	"bytes"
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/pires/go-proxyproto"
)

// proxyHead is a head of version 2 with length bytes behind its length field.
func proxyHead(command, family byte, length int, rest string) string {
	return proxySignature + string([]byte{0x20 | command, family, byte(length >> 8), byte(length)}) + rest
}

const (
	v4 = "\xc6\x33\x64\x07\x0a\x00\x00\x01\x11\x5c\x00\x50"
	v6 = "\x20\x01\x0d\xb8\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x07" + "\x20\x01\x0d\xb8\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01" + "\x11\x5c\x00\x50"
)

func proxyHeads() map[string]string {
	return map[string]string{ // head to client
		"PROXY TCP4 198.51.100.7 10.0.0.1 4444 80\r\n":      "198.51.100.7:4444",
		"PROXY TCP6 2001:db8::7 2001:db8::1 4444 80\r\n":    "[2001:db8::7]:4444",
		"PROXY TCP6 ::ffff:198.51.100.7 ::1 4444 80\r\n":    "198.51.100.7:4444",
		"PROXY TCP6 2001:db8::7 10.0.0.1 4444 80\r\n":       "[2001:db8::7]:4444", // nginx mixes the families
		"PROXY TCP6 fe80::7%eth0 fe80::1%eth0 4444 80\r\n":  "[fe80::7]:4444",
		"PROXY TCP4 198.51.100.7 10.0.0.1 4444 80 \r\n":     "198.51.100.7:4444",
		"PROXY UNKNOWN\r\n":                                 "invalid AddrPort",
		"PROXY UNKNOWN ffff::1 ffff::2 65535 65535\r\n":     "invalid AddrPort",
		proxyHead(1, 0x11, 12, v4):                          "198.51.100.7:4444",
		proxyHead(1, 0x21, 36, v6):                          "[2001:db8::7]:4444",
		proxyHead(1, 0x11, 17, v4+"\x04\x00\x02ab"):         "198.51.100.7:4444", // with a TLV
		proxyHead(0, 0x11, 12, v4):                          "invalid AddrPort",  // LOCAL
		proxyHead(0, 0x00, 0, ""):                           "invalid AddrPort",
		proxyHead(1, 0x11, maxProxyHead-16, v4+zeros(4068)): "198.51.100.7:4444",
	}
}

func zeros(n int) string { return strings.Repeat("\x00", n) }

// A head gives the same client in whatever pieces it comes, and takes nothing behind it.
func TestProxyHead(t *testing.T) {
	for head, want := range proxyHeads() {
		for cut := 1; cut < len(head); cut++ {
			if _, _, err := parseProxyHead([]byte(head[:cut])); !errors.Is(err, errPartialHead) {
				t.Fatalf("%.60q cut at %d: %v", head, cut, err)
			}
		}
		for _, rest := range []string{"", "GET / HTTP/1.1\r\n", head} {
			client, n, err := parseProxyHead([]byte(head + rest))
			if client.String() != want || n != len(head) || err != nil {
				t.Errorf("%.60q: %v, %d, %v; want %s, %d", head, client, n, err, want, len(head))
			}
		}
	}
}

func TestProxyHeadRefused(t *testing.T) {
	for _, head := range []string{
		"PROXY TCP4 198.51.100.7 10.0.0.1 4444\r\n",
		"PROXY TCP4 198.51.100.7 10.0.0.1 4444 80\n",
		"PROXY TCP4 2001:db8::7 10.0.0.1 4444 80\r\n",
		"PROXY TCP4 198.51.100.7 10.0.0.1 70000 80\r\n",
		"PROXY UDP4 198.51.100.7 10.0.0.1 4444 80\r\n",
		"PROXY " + strings.Repeat("x", maxProxyLine),
		"PROXY UNKNOWN " + strings.Repeat("x", maxProxyLine) + "\r\n",
		proxyHead(2, 0x11, 12, v4),
		proxyHead(1, 0x11, 11, v4[:11]),
		proxyHead(1, 0x11, maxProxyHead, ""),
		proxySignature + "\x11\x11\x00\x0c" + v4,
	} {
		if client, _, err := parseProxyHead([]byte(head)); err == nil || errors.Is(err, errPartialHead) {
			t.Errorf("%.80q: client %v, %v", head, client, err)
		}
	}
	for _, other := range []string{"GET / HTTP/1.1\r\n", "PUT /", "PROPFIND", "\x16\x03\x01", "\r\nGET"} {
		if _, n, err := parseProxyHead([]byte(other)); n != 0 || err != nil {
			t.Errorf("%q: %d, %v; want it left alone", other, n, err)
		}
	}
}

func FuzzProxyHead(f *testing.F) {
	for head := range proxyHeads() {
		f.Add([]byte(head))
	}
	f.Fuzz(func(t *testing.T, p []byte) {
		client, n, err := parseProxyHead(p)
		if n > len(p) || n > maxProxyHead || err != nil && (n != 0 || client.IsValid()) {
			t.Fatalf("%d bytes: client %v, %d, %v", len(p), client, n, err)
		}
		if errors.Is(err, errPartialHead) && len(p) >= maxProxyHead {
			t.Fatalf("%d bytes are held", len(p))
		}
		if n == 0 {
			return
		}
		same, m, err := parseProxyHead(append(bytes.Clone(p[:n]), "GET /"...))
		if same != client || m != n || err != nil {
			t.Fatalf("alone %v, %d; with more behind %v, %d, %v", client, n, same, m, err)
		}
	})
}

// What the library writes, we read.
func TestProxyHeadsOfOthers(t *testing.T) {
	from, to := &net.TCPAddr{IP: net.IPv4(198, 51, 100, 7), Port: 4444}, &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 80}
	for version := byte(1); version <= 2; version++ {
		head, err := proxyproto.HeaderProxyFromAddrs(version, from, to).Format()
		if err != nil {
			t.Fatal(err)
		}
		if client, n, err := parseProxyHead(head); client.String() != from.String() || n != len(head) || err != nil {
			t.Errorf("version %d: %v, %d, %v", version, client, n, err)
		}
	}
}
