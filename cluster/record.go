package cluster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/kzfast/kzfast/internal/snapshot/formats"
)

const (
	maxName   = 64        // bytes of a member name
	maxRecord = 256 << 10 // bytes of an encoded record

	// MaxAdvert is the largest advert, in bytes.
	MaxAdvert = maxRecord - 256

	// maxEpoch is the year 10889. Above it nothing could ever be newer.
	maxEpoch = 1 << 48
)

// A state is what a member says about itself.
type state byte

const (
	stateUp      state = 2
	stateLeaving state = 4
)

// A stamp orders the records of one name: epochs first, then versions.
type stamp struct{ Epoch, Version uint64 }

func (s stamp) less(o stamp) bool {
	return s.Epoch < o.Epoch || s.Epoch == o.Epoch && s.Version < o.Version
}

// time is when a record was made, by its owner's clock: the version is at least the
// number of milliseconds since the epoch.
func (s stamp) time() time.Time { return time.UnixMilli(int64(s.Epoch + s.Version)) }

// next is the stamp of the record that follows. Its version tells the time as well.
func (s stamp) next() stamp {
	age := time.Since(time.UnixMilli(int64(s.Epoch))).Milliseconds()
	return stamp{s.Epoch, max(s.Version+1, uint64(max(0, age)))}
}

// A recordHead is what an encoded record begins with.
type recordHead struct {
	Format   byte
	State    state
	Instance uint64
	Stamp    stamp
}

// A record is what one member tells all others. It is immutable: raw is its
// one encoding, kept so that a relay passes on what it does not understand: a
// recordHead, the name behind its length in 2 bytes, the advert behind its length
// in 4, and the fields of later formats.
type record struct {
	name     string
	instance uint64
	stamp    stamp
	state    state
	advert   []byte // aliases raw
	raw      []byte

	attachment []byte // see [Cluster.Attach]
}

var errRecord = errors.New("malformed record")

// newRecord encodes a record; advert is copied.
func newRecord(name string, instance uint64, at stamp, st state, advert []byte) *record {
	b := encode(nil, recordHead{formats.Record.Writes, st, instance, at})
	b = appendName(b, name)
	b = binary.BigEndian.AppendUint32(b, uint32(len(advert)))
	b = append(b, advert...)
	return &record{name: name, instance: instance, stamp: at, state: st, advert: b[len(b)-len(advert):], raw: b}
}

// parseRecord decodes b, which the record keeps.
func parseRecord(b []byte) (*record, error) {
	var h recordHead
	rest := decode(b, &h)
	name, rest := cutName(rest)
	if len(rest) < 4 || len(b) > maxRecord {
		return nil, errRecord
	}
	if err := formats.Record.Known(h.Format); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(rest)
	if rest = rest[4:]; uint64(size) > uint64(len(rest)) {
		return nil, errRecord
	}
	if _, ok := parseName(name); !ok || h.Stamp.Epoch > maxEpoch {
		return nil, fmt.Errorf("%w: member %q, epoch %d", errRecord, name, h.Stamp.Epoch)
	}
	return &record{name: name, instance: h.Instance, stamp: h.Stamp, state: h.State, advert: rest[:size:size], raw: b, attachment: attachmentIn(rest[size:])}, nil
}

// replaces decides between two records of one name. Two with one stamp come from
// two claims to one identity: all members then choose the same.
func (r *record) replaces(old *record) bool {
	if r.stamp != old.stamp {
		return old.stamp.less(r.stamp)
	}
	return bytes.Compare(r.raw, old.raw) > 0
}

// encode appends a value of fixed size.
func encode(dst []byte, v any) []byte {
	dst, err := binary.Append(dst, binary.BigEndian, v)
	if err != nil {
		panic(err) // not of fixed size
	}
	return dst
}

// decode reads a value of fixed size from the front of b and gives what follows,
// nil when b is too short. Like that, the last of several reads tells for all.
func decode(b []byte, v any) (rest []byte) {
	n, err := binary.Decode(b, binary.BigEndian, v)
	if err != nil {
		return nil
	}
	return b[n:]
}

func appendName(b []byte, s string) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(len(s)))
	return append(b, s...)
}

// cutName splits a name from the front of b; see decode.
func cutName(b []byte) (s string, rest []byte) {
	var n uint16
	if rest = decode(b, &n); n > maxName || len(rest) < int(n) {
		return "", nil
	}
	return string(rest[:n]), rest[n:]
}
