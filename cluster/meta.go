package cluster

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"
	"unicode"

	"github.com/kzfast/kzfast/internal/snapshot/formats"
)

const (
	maxProduct  = 32
	metaLeaving = 1 << 0
)

// A metaHead is what the metadata that memberlist carries begins with, in all formats. Behind it
// are the product, and fields (see package formats).
type metaHead struct {
	Format, Flags byte
	Instance      uint64
	Stamp         stamp
	ProductLen    byte
}

const metaWrites = 1 // tag of the numbers of formats that the member writes

// meta is what gossip itself carries about a member: who this life is, and
// which record is its newest.
type meta struct {
	flags    byte
	instance uint64
	stamp    stamp
	product  string
	writes   string // see [formats.Written]
}

func (m *meta) leaving() bool { return m.flags&metaLeaving != 0 }

// member is the life that m is about.
func (m *meta) member(addr netip.AddrPort) Member {
	return Member{
		ID: idOf(nameOf(addr)), Addr: addr, Instance: m.instance, Epoch: m.stamp.Epoch,
		Started: time.UnixMilli(int64(m.stamp.Epoch)), Product: m.product, Writes: m.writes,
	}
}

func (m *meta) encode() []byte {
	b := encode(nil, metaHead{formats.Metadata.Writes, m.flags, m.instance, m.stamp, byte(len(m.product))})
	return formats.AppendText(append(b, m.product...), metaWrites, m.writes)
}

// parseMeta reads metadata. With an error it returns the product, as far as there is one.
func parseMeta(b []byte) (m meta, err error) {
	var h metaHead
	rest := decode(b, &h)
	if rest == nil || int(h.ProductLen) > min(maxProduct, len(rest)) {
		err = fmt.Errorf("member metadata of %d bytes, format %d", len(b), h.Format)
	} else {
		m = meta{flags: h.Flags, instance: h.Instance, stamp: h.Stamp, product: string(rest[:h.ProductLen])}
		err = m.parseFields(rest[h.ProductLen:])
	}
	if err == nil {
		err = formats.Metadata.Known(h.Format)
	}
	if err != nil {
		return meta{product: m.product}, err
	}
	if h.Instance == 0 || h.Stamp.Epoch > maxEpoch {
		return meta{}, fmt.Errorf("member metadata: instance %016x, epoch %d", h.Instance, h.Stamp.Epoch)
	}
	return m, nil
}

func (m *meta) parseFields(b []byte) error {
	if strings.ContainsFunc(m.product, unicode.IsControl) {
		return fmt.Errorf("member metadata: product %q", m.product)
	}
	return formats.Each(b, func(tag uint64, v []byte) error {
		switch tag {
		case 0:
			return errors.New("member metadata: field 0")
		case metaWrites:
			m.writes = string(v)
		}
		return nil
	})
}
