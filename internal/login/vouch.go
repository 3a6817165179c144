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

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/reload/formats"
	"github.com/kzfast/kzfast/internal/trust"
)

// Vouchers are keys by which members believe each other who the client of a relayed request
// is: the first is for new statements. There are none without a cluster key.
type Vouchers [][]byte

// NewVouchers derives them from the keys of the cluster.
func NewVouchers(clusterKeys [][]byte) Vouchers {
	return trust.DeriveKeys(clusterKeys, "kzfast relayed client")
}

// A RelayedClient is what the member that a client came to knows of it.
type RelayedClient struct {
	Addr  netip.AddrPort
	Chain []*x509.Certificate // see [accept.CertificateOn]
}

const (
	noVoucher  = "none"          // there is no key
	voucherAge = 5 * time.Minute // how far clocks of members may be apart
)

// A voucher is the MAC of what follows. In format 1 that is the time in seconds, whose first byte is 0, the
// client's address and port, and its certificates; later ones have their number and fields (see package formats).
const (
	voucherTime  = sha256.Size
	voucherAddr  = voucherTime + 8
	voucherPort  = voucherAddr + 16
	voucherChain = voucherPort + 2
)

// Fields of a voucher.
const (
	voucherMade   = iota + 1 // the time in seconds
	voucherClient            // address and port, as [netip.AddrPort] marshals them
	voucherCertificates
)

// RequestTo names the relayed request that a voucher is for, by its Host, path and
// Sec-WebSocket-Key: one that is stolen opens no other service.
func RequestTo(host, path, key []byte) []byte {
	return bytes.Join([][]byte{host, path, key}, []byte{'\n'})
}

// Voucher is the value of [front.RelayedClient] in request.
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

// read returns the client of a voucher. It reports false unless a member has made it for request.
func (v Vouchers) read(text, request []byte, now time.Time) (c RelayedClient, ok bool) {
	b, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil || len(b) <= sha256.Size || !slices.ContainsFunc(v, func(key []byte) bool { return hmac.Equal(mac(key, b, request), b[:sha256.Size]) }) {
		return c, false
	}
	var made time.Time
	if format := b[sha256.Size]; format == 0 {
		c, made, err = readFirst(b)
	} else if err = formats.Statement.Known(format); err == nil {
		c, made, err = readFields(b[sha256.Size+1:])
	}
	return c, err == nil && now.Sub(made).Abs() <= voucherAge
}

// readFirst reads format 1.
func readFirst(b []byte) (c RelayedClient, made time.Time, err error) {
	if len(b) < voucherChain {
		return c, made, errors.New("voucher too short")
	}
	ip := netip.AddrFrom16([16]byte(b[voucherAddr:voucherPort])).Unmap()
	c.Addr = netip.AddrPortFrom(ip, binary.BigEndian.Uint16(b[voucherPort:]))
	c.Chain, err = x509.ParseCertificates(b[voucherChain:])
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
			c.Chain, err = x509.ParseCertificates(v)
		}
		return err
	})
	return c, made, err
}

// Relayed returns the client for whom another member relays r. says reports whether r says
// that it is relayed, and ok whether a member has said so. If the voucher is genuine but out of date, as
// between members whose clocks differ, ok is false and c is set.
func (v Vouchers) Relayed(r *http1.Request) (c RelayedClient, says, ok bool) {
	text, says := r.Header(front.RelayedClient)
	if !says {
		return c, false, false
	}
	host, _ := r.Header("Host")
	key, _ := r.Header("Sec-WebSocket-Key")
	c, ok = v.vouched(text, host, r.Target, key)
	return c, true, ok
}

// vouched returns the client that text is about, in a request for target with these headers.
func (v Vouchers) vouched(text, host, target, key []byte) (RelayedClient, bool) {
	path, _, _ := bytes.Cut(target, []byte{'?'})
	return v.read(text, RequestTo(host, path, key), time.Now())
}
