package login

import (
	"crypto/sha256"
	"encoding/base64"
	"math"
	"net/netip"
	"testing"
	"time"
)

// FuzzVoucher has a member with our key say anything, and what we write ourselves is read in all formats.
func FuzzVoucher(f *testing.F) {
	f.Add([]byte{0, 1, 2}, uint32(1), uint16(80))
	f.Add([]byte{2, 1, 1, 9, 2, 3, 1, 2, 3}, uint32(math.MaxUint32), uint16(0))
	v, request := NewVouchers([][]byte{[]byte("0123456789abcdef")}), []byte("request")
	f.Fuzz(func(t *testing.T, said []byte, ip uint32, port uint16) {
		b := append(make([]byte, sha256.Size), said...)
		copy(b, mac(v[0], b, request))
		v.read([]byte(base64.StdEncoding.EncodeToString(b)), request, time.Unix(0, 0))

		now := time.Unix(1+int64(ip), 0)
		client := RelayedClient{Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{byte(ip >> 24), byte(ip >> 16), byte(ip >> 8), byte(ip)}), port)}
		for _, format := range []byte{1, 2} {
			if got, ok := v.read([]byte(v.write(format, client, request, now)), request, now); !ok || got.Addr != client.Addr {
				t.Errorf("format %d: %v becomes %v, %v", format, client.Addr, got.Addr, ok)
			}
		}
	})
}
