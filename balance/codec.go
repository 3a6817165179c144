package balance

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/kzfast/kzfast/internal/snapshot/formats"
)

// The wire form of an advert is the number of its format, followed by fields (see package formats)
// with tags in ascending order. An entry is fields as well.

const (
	tagState      = 1
	tagName       = 2
	tagConns      = 5
	tagEntry      = 7
	tagChallenges = 8
	tagManagement = 9
	tagMeeting    = 10
	tagBackends   = 11
)

const (
	tagPlace = iota + 1
	tagOwn
)

const (
	tagBalance = iota + 1
	tagService
	tagType
	tagTarget
	tagWeight
	tagDisabled
	tagPlain
	tagHasFeed
	_          // must not be reused
	tagAvoided // a target that release 1.9.0 lists as disabled too, while it is avoided
)

// Append appends the canonical wire form of a to dst and returns the result.
// Two adverts with the same content have the same wire form, whatever the
// order of their entries and targets. a is not changed.
func (a *Advert) Append(dst []byte) []byte {
	dst = append(dst, formats.Advert.Writes)
	dst = formats.AppendNumber(dst, tagState, uint64(a.State))
	dst = formats.AppendText(dst, tagName, a.Name)
	dst = formats.AppendNumber(dst, tagConns, uint64(a.Conns))
	var scratch []byte
	for _, e := range a.canonical() {
		scratch = e.append(scratch[:0])
		dst = binary.AppendUvarint(dst, tagEntry)
		dst = binary.AppendUvarint(dst, uint64(len(scratch)))
		dst = append(dst, scratch...)
	}
	dst = formats.AppendText(dst, tagChallenges, string(a.Challenges))
	for _, uri := range a.Management {
		dst = formats.AppendText(dst, tagManagement, uri)
	}
	for _, m := range a.Meetings {
		scratch = formats.AppendText(formats.AppendText(scratch[:0], tagPlace, m.Place), tagOwn, m.Own)
		dst = formats.AppendText(dst, tagMeeting, string(scratch))
	}
	return formats.AppendText(dst, tagBackends, a.Backends)
}

func (e *Entry) append(dst []byte) []byte {
	dst = formats.AppendText(dst, tagBalance, e.Balance)
	dst = formats.AppendText(dst, tagService, e.Service)
	dst = formats.AppendText(dst, tagType, e.Type)
	for _, t := range e.Targets {
		dst = formats.AppendText(dst, tagTarget, t)
	}
	dst = formats.AppendNumber(dst, tagWeight, uint64(e.Weight))
	for _, t := range e.Disabled {
		dst = formats.AppendText(dst, tagDisabled, t)
	}
	dst = formats.AppendNumber(dst, tagPlain, truth(e.Plain))
	return formats.AppendNumber(dst, tagHasFeed, truth(e.HasFeed))
}

// DecodeAdvert reads the wire form written by [Advert.Append] of this or any
// other release. Entries and targets come back in canonical order. Input
// beyond the bounds of an advert is an error, and nothing is allocated
// that the input does not carry. b is not retained.
func DecodeAdvert(b []byte) (*Advert, error) {
	if len(b) == 0 || len(b) > MaxAdvertBytes {
		return nil, fmt.Errorf("advert of %d bytes, limit 1 to %d", len(b), MaxAdvertBytes)
	}
	if err := formats.Advert.Known(b[0]); err != nil {
		return nil, err
	}
	a := new(Advert)
	if err := formats.Each(b[1:], a.field); err != nil {
		return nil, fmt.Errorf("advert: %w", err)
	}
	a.Entries = a.canonical()
	return a, nil
}

func (a *Advert) field(tag uint64, v []byte) (err error) {
	switch tag {
	case tagState:
		var n uint64
		n, err = formats.Number(v, math.MaxUint8)
		a.State = State(n)
	case tagName:
		a.Name, err = string(v), checkName("name", string(v))
	case tagConns:
		var n uint64
		n, err = formats.Number(v, math.MaxUint32)
		a.Conns = uint32(n)
	case tagEntry:
		if len(a.Entries) == MaxEntries {
			return fmt.Errorf("more than %d entries", MaxEntries)
		}
		var e Entry
		if err = formats.Each(v, e.field); err == nil {
			err = checkURI("balance", e.Balance)
		}
		a.Entries = append(a.Entries, e)
	case tagChallenges:
		a.Challenges = bytes.Clone(v)
	case tagBackends:
		a.Backends = bytes.Clone(v)
	case tagManagement:
		if len(a.Management) == MaxTargets {
			return fmt.Errorf("more than %d addresses for management", MaxTargets)
		}
		a.Management, err = append(a.Management, string(v)), checkURI("management", string(v))
	case tagMeeting:
		if len(a.Meetings) == MaxTargets {
			return fmt.Errorf("more than %d meeting places", MaxTargets)
		}
		var m Meeting
		if err = formats.Each(v, m.field); err == nil {
			err = checkURI("meeting place", m.Place)
		}
		a.Meetings = append(a.Meetings, m)
	}
	return err
}

func (m *Meeting) field(tag uint64, v []byte) (err error) {
	switch tag {
	case tagPlace:
		m.Place = string(v)
	case tagOwn:
		m.Own, err = string(v), checkURI("meeting place", string(v))
	}
	return err
}

func (e *Entry) field(tag uint64, v []byte) (err error) {
	switch tag {
	case tagBalance:
		e.Balance, err = string(v), checkURI("balance", string(v))
	case tagService:
		e.Service, err = string(v), checkName("service", string(v))
	case tagType:
		e.Type, err = string(v), checkName("type", string(v))
	case tagAvoided:
		e.Disabled = slices.DeleteFunc(e.Disabled, func(t string) bool { return t == string(v) })
		fallthrough
	case tagTarget:
		if len(e.Targets) == MaxTargets {
			return fmt.Errorf("more than %d targets in an entry", MaxTargets)
		}
		e.Targets, err = append(e.Targets, string(v)), checkURI("target", string(v))
	case tagDisabled:
		if len(e.Disabled) == MaxTargets {
			return fmt.Errorf("more than %d disabled targets in an entry", MaxTargets)
		}
		e.Disabled, err = append(e.Disabled, string(v)), checkURI("target", string(v))
	case tagWeight:
		var n uint64
		n, err = formats.Number(v, math.MaxUint16)
		e.Weight = uint16(n)
	case tagPlain:
		var n uint64
		n, err = formats.Number(v, 1)
		e.Plain = n == 1
	case tagHasFeed:
		var n uint64
		n, err = formats.Number(v, 1)
		e.HasFeed = n == 1
	}
	return err
}
