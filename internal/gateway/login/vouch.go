package login

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/trust"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/snapshot/formats"
)

// Vouchers are the keys with which members sign and verify vouchers: statements about who the client of a relayed
// request is. The first key signs. There are none without a cluster key.
type Vouchers [][]byte

// NewVouchers derives the voucher keys from the cluster keys.
func NewVouchers(clusterKeys [][]byte) Vouchers {
	return trust.DeriveKeys(clusterKeys, "kzfast relayed client")
}

// A RelayedClient holds what the relaying member knows about its client.
type RelayedClient struct {
	Addr  netip.AddrPort
	Chain []*x509.Certificate // see [accept.CertificateOn]
}

const (
	noVoucher  = "none"          // sent in place of a voucher if there is no key
	voucherAge = 5 * time.Minute // the maximum age of a voucher, which also allows for clock skew between members
)

// A voucher starts with a MAC of the rest. In format 1, the rest is the time in seconds, whose first byte is 0, the
// client's address and port, and its certificates. Later formats have a version number followed by fields (see package
// formats). These constants are the offsets in format 1.
const (
	voucherTime  = sha256.Size
	voucherAddr  = voucherTime + 8
	voucherPort  = voucherAddr + 16
	voucherChain = voucherPort + 2
)

// The field tags of a voucher, from format 2 on.
const (
	voucherMade   = iota + 1 // the time in seconds
	voucherClient            // address and port, as [netip.AddrPort] marshals them
	voucherCertificates
)

// RequestTo identifies the relayed request that a voucher is for, by its Host, path and Sec-WebSocket-Key, so that a
// stolen voucher gives access to no other service.
func RequestTo(host, path, key []byte) []byte {
	return bytes.Join([][]byte{host, path, key}, []byte{'\n'})
}

// Voucher returns the value of the [front.RelayedClient] header for the client c. request is a result of [RequestTo].
func (v Vouchers) Voucher(c RelayedClient, request []byte, now time.Time) string {
	return v.write(formats.Statement.Writes, c, request, now)
}

func (v Vouchers) write(format byte, c RelayedClient, request []byte, now time.Time) string {
	if len(v) == 0 {
		return noVoucher
	}
	var chain []byte
	for _, x := range c.Chain {
		chain = append(chain, x.Raw...)
	}
	var room [sha256.Size]byte // for the MAC
	b := room[:]
	if format == 1 {
		ip := c.Addr.Addr().As16()
		b = binary.BigEndian.AppendUint64(b, uint64(now.Unix()))
		b = binary.BigEndian.AppendUint16(append(b, ip[:]...), c.Addr.Port())
		b = append(b, chain...)
	} else {
		client, _ := c.Addr.MarshalBinary() // it never fails
		b = formats.AppendNumber(append(b, format), voucherMade, uint64(now.Unix()))
		b = formats.AppendText(formats.AppendText(b, voucherClient, client), voucherCertificates, chain)
	}
	copy(b, mac(v[0], b, request))
	return base64.StdEncoding.EncodeToString(b)
}

func mac(secret, b, request []byte) []byte {
	h := hmac.New(sha256.New, secret)
	h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(request))))
	h.Write(request)
	h.Write(b[voucherTime:])
	return h.Sum(nil)
}

// read verifies a voucher, and returns its client. ok is false unless a member has made the voucher for request, within
// voucherAge of now.
func (v Vouchers) read(text, request []byte, now time.Time) (c RelayedClient, ok bool) {
	b, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil || len(b) <= sha256.Size || !slices.ContainsFunc(v, func(key []byte) bool { return hmac.Equal(mac(key, b, request), b[:sha256.Size]) }) {
		return c, false
	}
	var made time.Time
	if format := b[sha256.Size]; format == 0 {
		c, made, err = readFormat1(b)
	} else if err = formats.Statement.Known(format); err == nil {
		c, made, err = readFields(b[sha256.Size+1:])
	}
	return c, err == nil && now.Sub(made).Abs() <= voucherAge
}

// readFormat1 decodes a voucher in format 1.
func readFormat1(b []byte) (c RelayedClient, made time.Time, err error) {
	if len(b) < voucherChain {
		return c, made, errors.New("voucher too short")
	}
	ip := netip.AddrFrom16([16]byte(b[voucherAddr:voucherPort])).Unmap()
	c.Addr = netip.AddrPortFrom(ip, binary.BigEndian.Uint16(b[voucherPort:]))
	c.Chain, err = certs.ParseChain(b[voucherChain:])
	return c, time.Unix(int64(binary.BigEndian.Uint64(b[voucherTime:])), 0), err
}

func readFields(b []byte) (c RelayedClient, made time.Time, err error) {
	err = formats.Each(b, func(tag uint64, v []byte) (err error) {
		switch tag {
		case voucherMade:
			var n uint64
			n, err = formats.Number(v, math.MaxInt64)
			made = time.Unix(int64(n), 0)
		case voucherClient:
			err = c.Addr.UnmarshalBinary(v)
		case voucherCertificates:
			c.Chain, err = certs.ParseChain(v)
		}
		return err
	})
	return c, made, err
}

// Relayed returns the client for which another member relays r. The second result reports whether r claims to be
// relayed, and ok whether its voucher is valid. If the voucher is genuine but out of date, as between members whose
// clocks differ, ok is false but c is set.
func (v Vouchers) Relayed(r *http1.Request) (c RelayedClient, claimsRelay, ok bool) {
	text, claimsRelay := r.Header(front.RelayedClient)
	if !claimsRelay {
		return c, false, false
	}
	host, _ := r.Header("Host")
	key, _ := r.Header("Sec-WebSocket-Key")
	c, ok = v.vouched(text, host, r.Target, key)
	return c, true, ok
}

// vouched verifies the voucher text for a request with the given Host, target and Sec-WebSocket-Key, and returns its
// client.
func (v Vouchers) vouched(text, host, target, key []byte) (RelayedClient, bool) {
	path, _, _ := bytes.Cut(target, []byte{'?'})
	return v.read(text, RequestTo(host, path, key), time.Now())
}
