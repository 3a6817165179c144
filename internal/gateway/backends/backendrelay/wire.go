package backendrelay

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"strings"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/snapshot/formats"
)

// Both messages consist of fields (see package formats). An offer is a sequence of keys, each followed by its
// addresses. A key without any says that the member is cut off from that backend. A member that shuts down adds its
// deadline. A request is a 32-bit length, one key, one address and an optional prefix.
const (
	tagKey = iota + 1
	tagAddr
	tagPrefix
	tagDeadline // The value is in Unix milliseconds.
	tagFinishes // The value is 1 if kz:drain.mode is finish.
)

const (
	maxOfferBytes   = 64 << 10  // This is a quarter of an advert's limit.
	maxRequestBytes = 128 << 10 // This is twice the longest PROXY protocol header.
	lengthBytes     = 4
)

// A key identifies one <connect> of one service on all members.
type key string

// keyOf returns the key of a service's backend. It hashes the options on which both members must agree for the backend
// to understand the bytes, and the pinned certificates, because the relaying peer verifies the backend.
func keyOf(c *conf.Service, connect conf.URI) key {
	text := fmt.Appendf(nil, "%q %q %t %t", c.Name, connect.String(), c.Carrier(connect).TLS, c.ConnectOptions.ProxyProtocol)
	sum := sha256.Sum256(append(text, strings.Join(c.ConnectOptions.Fingerprints, ",")...))
	return key(sum[:12])
}

// An offer lists, for each backend, the addresses to which a member can relay connections for other members.
type offer map[key][]netip.AddrPort

// has reports whether the member has the backend, even if it cannot reach it.
func (o offer) has(k key) bool {
	_, ok := o[k]
	return ok
}

func appendKey(dst []byte, k key) []byte { return formats.AppendText(dst, tagKey, string(k)) }

func appendAddr(dst []byte, addr netip.AddrPort) []byte {
	raw, _ := addr.MarshalBinary() // MarshalBinary never fails.
	return formats.AppendText(dst, tagAddr, raw)
}

func decodeOffer(b []byte) (offer, error) {
	o, latest := make(offer), new(request)
	return o, formats.Each(b, func(tag uint64, v []byte) error {
		err := latest.setField(tag, v)
		switch {
		case err != nil || latest.key == "":
		case tag == tagKey && !o.has(latest.key):
			o[latest.key] = nil
		case tag == tagAddr:
			o[latest.key] = append(o[latest.key], latest.addr)
		}
		return err
	})
}

// A stop is a member's announcement of its shutdown.
type stop struct {
	deadline time.Time // deadline is by the member's own clock. It is zero unless the member is shutting down.
	finishes bool      // The member lets its clients stay until the deadline.
}

func (s *stop) append(dst []byte) []byte {
	if s.finishes {
		dst = formats.AppendNumber(dst, tagFinishes, 1)
	}
	return formats.AppendNumber(dst, tagDeadline, uint64(s.deadline.UnixMilli()))
}

// decodeStop returns the shutdown announcement in the encoded offer b.
func decodeStop(b []byte) (s stop, err error) {
	err = formats.Each(b, func(tag uint64, v []byte) error {
		switch tag {
		case tagFinishes:
			s.finishes = true
		case tagDeadline:
			ms, err := formats.Number(v, math.MaxInt64)
			if err != nil {
				return err
			}
			s.deadline = time.UnixMilli(int64(ms))
		}
		return nil
	})
	return s, err
}

// A request asks another member to open a relayed connection to a backend.
type request struct {
	key    key
	addr   netip.AddrPort
	prefix []byte // prefix is a PROXY protocol header, sent to the backend before the TLS handshake.
}

func (r *request) encode() []byte {
	b := formats.AppendText(appendAddr(appendKey(make([]byte, lengthBytes), r.key), r.addr), tagPrefix, r.prefix)
	binary.BigEndian.PutUint32(b, uint32(len(b)-lengthBytes))
	return b
}

// decode parses b into r. complete is false if b holds only part of a request. Trailing bytes are an error.
func (r *request) decode(b []byte) (complete bool, err error) {
	if len(b) < lengthBytes {
		return false, nil
	}
	switch n, fields := binary.BigEndian.Uint32(b), b[lengthBytes:]; {
	case n > maxRequestBytes || len(fields) > int(n):
		return false, errors.New("invalid length of a relay request")
	case len(fields) < int(n):
		return false, nil
	default:
		return true, formats.Each(fields, r.setField)
	}
}

func (r *request) setField(tag uint64, v []byte) error {
	switch tag {
	case tagKey:
		r.key = key(v)
	case tagAddr:
		return r.addr.UnmarshalBinary(v)
	case tagPrefix:
		r.prefix = v
	}
	return nil
}
