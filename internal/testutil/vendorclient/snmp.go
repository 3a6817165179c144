package vendorclient

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// The messages of the Command Center page (management.md §2.3).
const (
	SNMPGet       = 0xa0
	SNMPResponse  = 0xa2
	SNMPSet       = 0xa3
	SNMPTrap      = 0xa7
	SNMPSubscribe = 0xaa
	SNMPSubtree   = 0xab
)

// EncodeSNMP writes a message as the page does, its integers without a sign octet. value is
// that of an [SNMPSet]. A name is dotted.
func EncodeSNMP(kind byte, id, value int, names ...string) []byte {
	var pdu []byte
	if kind != SNMPSubscribe {
		var list []byte
		for _, name := range names {
			one := wrap(0x06, pageOID(name))
			if kind == SNMPSet {
				one = append(one, pageInteger(value)...)
			} else {
				one = append(one, 0x05, 0)
			}
			list = append(list, wrap(0x30, one)...)
		}
		pdu = append(append(pageInteger(id), 2, 1, 0, 2, 1, 0), wrap(0x30, list)...)
	}
	return wrap(0x30, append([]byte("\x02\x01\x01\x04\x06public"), wrap(kind, pdu)...))
}

// wrap puts a type and a length before p.
func wrap(kind byte, p []byte) []byte {
	head := []byte{kind}
	if n := len(p); n < 0x80 {
		head = append(head, byte(n))
	} else {
		var size []byte
		for ; n > 0; n >>= 8 {
			size = append([]byte{byte(n)}, size...)
		}
		head = append(append(head, 0x80|byte(len(size))), size...)
	}
	return append(head, p...)
}

func pageInteger(n int) []byte {
	p := []byte{byte(n)}
	for n >>= 8; n > 0; n >>= 8 {
		p = append([]byte{byte(n)}, p...)
	}
	return wrap(0x02, p)
}

func pageOID(name string) []byte {
	var p []byte
	for i, part := range strings.Split(name, ".") {
		n, _ := strconv.Atoi(part)
		if i == 1 {
			p[0] = 40*p[0] + byte(n)
			continue
		}
		q := []byte{byte(n & 0x7f)}
		for n >>= 7; n > 0; n >>= 7 {
			q = append([]byte{byte(n) | 0x80}, q...)
		}
		p = append(p, q...)
	}
	return p
}

// An SNMPMessage is what the page makes of a message.
type SNMPMessage struct {
	Kind   byte
	ID     int
	Status int
	Names  []string       // in the order of the message
	Values map[string]any // by name: int, string, or nil for NULL and exceptions
}

// errEnds is for a read behind the end of a message.
var errEnds = errors.New("the message ends too early")

// DecodeSNMP reads one WebSocket message as the page does. What opens an alert box there is an
// error: a type that it does not know, and bytes that are left when the values should end.
func DecodeSNMP(p []byte) (*SNMPMessage, error) {
	r := pageReader{p: p}
	m := &SNMPMessage{Values: make(map[string]any)}
	r.value() // the sequence; its length is not looked at
	if version := r.value(); version != 1 && r.err == nil {
		return nil, fmt.Errorf("version %v", version)
	}
	r.value()
	m.Kind = r.byte()
	r.length()
	m.ID, m.Status = r.int(), r.int()
	r.int()
	if n := r.value(); n == 0 {
		return m, r.err
	}
	for len(r.p) > 0 && r.err == nil { // to the end of the WebSocket message
		r.value()
		name, ok := r.value().(string)
		if !ok && r.err == nil {
			return nil, errors.New("a value without a name")
		}
		m.Names = append(m.Names, name)
		m.Values[name] = r.value()
	}
	return m, r.err
}

// A pageReader takes values from the front of p.
type pageReader struct {
	p   []byte
	err error
}

func (r *pageReader) byte() byte {
	if len(r.p) == 0 {
		r.err = errEnds
		return 0
	}
	b := r.p[0]
	r.p = r.p[1:]
	return b
}

// unsigned reads n bytes as one number.
func (r *pageReader) unsigned(n int) (v int) {
	for range n {
		v = v<<8 | int(r.byte())
	}
	return v
}

func (r *pageReader) length() int {
	n := int(r.byte())
	if n&0x80 != 0 {
		return r.unsigned(min(n&0x7f, 8))
	}
	return n
}

func (r *pageReader) int() int {
	n, _ := r.value().(int)
	return n
}

// value is the length for a sequence.
func (r *pageReader) value() any {
	switch kind := r.byte(); kind {
	case 0x02, 0x43, 0x46: // INTEGER, TimeTicks, Counter64
		n := int(r.byte())
		if n > 8 && r.err == nil {
			r.err = fmt.Errorf("a number of %d bytes", n)
			return nil
		}
		return r.unsigned(n)
	case 0x04:
		n := r.length()
		if n > len(r.p) {
			r.err = errEnds
			return nil
		}
		s := r.p[:n]
		r.p = r.p[n:]
		return string(s)
	case 0x05, 0x80, 0x81, 0x82: // NULL and the exceptions
		r.unsigned(int(r.byte()))
		return nil
	case 0x06:
		return r.oid(int(r.byte()))
	case 0x30:
		return r.length()
	default:
		if r.err == nil {
			r.err = fmt.Errorf("type %#x is not known to the page", kind)
		}
		return nil
	}
}

func (r *pageReader) oid(n int) string {
	first := int(r.byte())
	parts, part := []string{strconv.Itoa(first / 40), strconv.Itoa(first % 40)}, 0
	for range n - 1 {
		b := r.byte()
		part = part<<7 | int(b&0x7f)
		if b&0x80 == 0 {
			parts, part = append(parts, strconv.Itoa(part)), 0
		}
	}
	return strings.Join(parts, ".")
}
