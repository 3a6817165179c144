package snmp

import (
	"encoding/asn1"
	"errors"
	"math"

	"golang.org/x/crypto/cryptobyte"
	ber "golang.org/x/crypto/cryptobyte/asn1"
)

// An oid is the name of an object.
type oid = asn1.ObjectIdentifier

// The kinds of messages. The last two are KAAZING Gateway's own.
const (
	get       ber.Tag = 0xa0
	getNext   ber.Tag = 0xa1
	response  ber.Tag = 0xa2
	set       ber.Tag = 0xa3
	getBulk   ber.Tag = 0xa5
	trap      ber.Tag = 0xa7
	subscribe ber.Tag = 0xaa
	subtree   ber.Tag = 0xab
)

// An element is a value as a client has sent it. Any other value is an int (INTEGER), a uint64
// (Counter64), a string (OCTET STRING), ticks, an oid, an exception or nil (NULL): the page
// reads no other types.
type element []byte

// ticks are hundredths of a second.
type ticks uint32

// An exception stands for a value that there is not.
type exception ber.Tag

const (
	noSuchObject   exception = 0x80
	noSuchInstance exception = 0x81
	endOfMIB       exception = 0x82
)

// A binding is an object's name with its value.
type binding struct {
	name  oid
	value any
}

// A request is one message of a client.
type request struct {
	kind ber.Tag
	// id goes back as it came: the page leaves out the sign octet, so that 128 looks
	// like -128.
	id            element
	first, second int // of a GETBULK: non-repeaters and max-repetitions
	bindings      []binding
}

// maxBindings bounds the work for one request. The page sends up to 25.
const maxBindings = 1000

var (
	errMalformed = errors.New("no SNMP message")
	errVersion   = errors.New("the version is not SNMPv2c")
)

// parse reads a request. It keeps nothing of p.
func parse(p []byte) (*request, error) {
	var msg, community, pdu, list cryptobyte.String
	var version int
	r, in := new(request), cryptobyte.String(append([]byte(nil), p...))
	if !in.ReadASN1(&msg, ber.SEQUENCE) || !in.Empty() || !msg.ReadASN1Integer(&version) || !msg.ReadASN1(&community, ber.OCTET_STRING) {
		return nil, errMalformed
	}
	if version != 1 {
		return nil, errVersion
	}
	if !msg.ReadAnyASN1(&pdu, &r.kind) || !msg.Empty() {
		return nil, errMalformed
	}
	if r.kind == subscribe {
		return r, nil
	}
	if !pdu.ReadASN1Element((*cryptobyte.String)(&r.id), ber.INTEGER) || !pdu.ReadASN1Integer(&r.first) || !pdu.ReadASN1Integer(&r.second) ||
		!pdu.ReadASN1(&list, ber.SEQUENCE) || !pdu.Empty() {
		return nil, errMalformed
	}
	for !list.Empty() {
		var one, value cryptobyte.String
		var b binding
		if len(r.bindings) == maxBindings || !list.ReadASN1(&one, ber.SEQUENCE) || !one.ReadASN1ObjectIdentifier(&b.name) ||
			!one.ReadAnyASN1Element(&value, nil) || !one.Empty() {
			return nil, errMalformed
		}
		b.value = element(value)
		r.bindings = append(r.bindings, b)
	}
	return r, nil
}

// number reads an INTEGER that is not negative, with or without its sign octet.
func (e element) number() (n int, ok bool) {
	var p cryptobyte.String
	if s := cryptobyte.String(e); !s.ReadASN1(&p, ber.INTEGER) || len(p) == 0 || len(p) > 5 {
		return 0, false
	}
	for _, b := range p {
		n = n<<8 | int(b)
	}
	return n, true
}

// encode writes a message of ours. status and index are those of an error; 0 for none.
func encode(kind ber.Tag, id element, status, index int, bindings []binding) []byte {
	b := cryptobyte.NewBuilder(nil)
	b.AddASN1(ber.SEQUENCE, func(b *cryptobyte.Builder) {
		b.AddASN1Int64(1)
		b.AddASN1OctetString([]byte("public"))
		b.AddASN1(kind, func(b *cryptobyte.Builder) {
			b.AddBytes(id)
			b.AddASN1Int64(int64(status))
			b.AddASN1Int64(int64(index))
			b.AddASN1(ber.SEQUENCE, func(b *cryptobyte.Builder) {
				for _, v := range bindings {
					b.AddASN1(ber.SEQUENCE, v.append)
				}
			})
		})
	})
	p, _ := b.Bytes() // fails for a name that parse lets through no more than we have one
	return p
}

func (v *binding) append(b *cryptobyte.Builder) {
	b.AddASN1ObjectIdentifier(v.name)
	switch v := v.value.(type) {
	case element:
		b.AddBytes(v)
	case int:
		b.AddASN1Int64(int64(v))
	case uint64:
		b.AddASN1Int64WithTag(int64(min(v, math.MaxInt64)), ber.Tag(0x46))
	case string:
		b.AddASN1OctetString(latin1(v))
	case ticks:
		b.AddASN1Int64WithTag(int64(v), ber.Tag(0x43))
	case oid:
		b.AddASN1ObjectIdentifier(v)
	case exception:
		b.AddASN1(ber.Tag(v), func(*cryptobyte.Builder) {})
	default:
		b.AddASN1NULL()
	}
}

// latin1 is what the page takes text for.
func latin1(s string) []byte {
	p := make([]byte, 0, len(s))
	for _, r := range s {
		if r > 0xff {
			r = '?'
		}
		p = append(p, byte(r))
	}
	return p
}
