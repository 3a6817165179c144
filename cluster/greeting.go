package cluster

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/snapshot/formats"
)

// A member link begins with a greeting, in which both ends prove that they hold
// a cluster key, for this pair of lives. Behind it are heartbeats only.
//
//	          format 1                               format 2 and later
//	dialler   0x4B, nonce 16, its name and zeros 64  0x4C, hello
//	acceptor  nonce 16                               hello
//	dialler   proof 32                               proof 32
//	acceptor  proof 32                               proof 32
//
// A proof is an HMAC-SHA256 of the role, what both said first (of format 1 the nonces),
// and both names and instances. The dialler takes its first key, the acceptor the one that fits.
//
// A hello is the number of the format, the length of what follows in 2 bytes, and fields (see package
// formats). An acceptor that does not know the number says the one it knows, and ends.
const (
	greetingTimeout = 4 * time.Second
	nonceLen        = 16
	maxHello        = 4 << 10 // bytes of its fields
)

// Fields of a hello.
const (
	helloNonce = iota + 1
	helloName
)

var errGreeting = errors.New("link greeting")

// A life is one process under a member's name.
type life struct {
	name     string
	instance uint64
}

func proof(key []byte, role string, nonces []byte, dialler, acceptor life) []byte {
	h := hmac.New(sha256.New, key)
	fmt.Fprintf(h, "%s %x %v %v", role, nonces, dialler, acceptor)
	return h.Sum(nil)
}

// A talk is a connection whose first error ends what is said on it.
type talk struct {
	net.Conn
	err error
}

func newTalk(c net.Conn) *talk { return &talk{c, c.SetDeadline(time.Now().Add(greetingTimeout))} }

func (t *talk) say(b []byte) {
	if t.err == nil {
		_, t.err = t.Write(b)
	}
}

func (t *talk) hear(n int) []byte {
	b := make([]byte, n)
	if t.err == nil {
		_, t.err = io.ReadFull(t, b)
	}
	return b
}

// end gives the first error, which is that of the greeting if nothing else failed.
func (t *talk) end(proved bool, other string) error {
	switch {
	case t.err != nil:
		return t.err
	case !proved:
		return fmt.Errorf("%w: %s does not prove the cluster key", errGreeting, other)
	}
	return t.SetDeadline(time.Time{})
}

// greet does the dialler's part on c, in a format of [formats.Greeting].
func greet(c net.Conn, format byte, nonce, key []byte, self, to life) error {
	t := newTalk(c)
	var said, heard []byte
	if format == 1 {
		said = nonce
		t.say(slices.Concat([]byte{linkByte}, nonce, []byte(self.name), make([]byte, maxName-len(self.name))))
		heard = t.hear(nonceLen)
	} else {
		said = hello(format, nonce, self.name)
		t.say(append([]byte{helloByte}, said...))
		if heard, _ = t.hearHello(); t.err == nil && heard[0] != format {
			t.err = fmt.Errorf("%w: %s answers format %d in format %d", errGreeting, to.name, format, heard[0])
		}
	}
	all := slices.Concat(said, heard)
	t.say(proof(key, "dialler", all, self, to))
	return t.end(hmac.Equal(t.hear(sha256.Size), proof(key, "acceptor", all, self, to)), to.name)
}

// welcome does the acceptor's part behind the first byte. known gives the
// instance that counts here for a name.
func welcome(c net.Conn, first byte, nonce []byte, keys [][]byte, self life, known func(name string) (uint64, bool)) (from life, err error) {
	t := newTalk(c)
	said := nonce
	var heard []byte
	if first == linkByte {
		b := t.hear(nonceLen + maxName)
		heard, from.name = b[:nonceLen], string(bytes.TrimRight(b[nonceLen:], "\x00"))
	} else {
		heard, from.name = t.hearHello()
		if t.err == nil {
			err = formats.Greeting.Known(heard[0])
		}
		said = hello(min(heard[0], formats.Greeting.Reads), said, self.name)
	}
	var ok bool
	if from.instance, ok = known(from.name); !ok {
		return from, cmp.Or(t.err, fmt.Errorf("%w: not expected from %q", errGreeting, from.name))
	}
	if t.say(said); err != nil {
		return from, err
	}
	all, theirs := slices.Concat(heard, said), t.hear(sha256.Size)
	i := slices.IndexFunc(keys, func(k []byte) bool { return hmac.Equal(theirs, proof(k, "dialler", all, from, self)) })
	if i >= 0 {
		t.say(proof(keys[i], "acceptor", all, from, self))
	}
	return from, t.end(i >= 0, from.name)
}

func newNonce() []byte {
	b := make([]byte, nonceLen)
	rand.Read(b)
	return b
}

// hello is what an end says first.
func hello(format byte, nonce []byte, name string) []byte {
	fields := formats.AppendText(formats.AppendText(nil, helloNonce, nonce), helloName, name)
	return append(binary.BigEndian.AppendUint16([]byte{format}, uint16(len(fields))), fields...)
}

// hearHello reads the hello of the other end.
func (t *talk) hearHello() (all []byte, name string) {
	head := t.hear(3)
	size := binary.BigEndian.Uint16(head[1:])
	if t.err == nil && size > maxHello {
		t.err = fmt.Errorf("%w: %d bytes, limit %d", errGreeting, size, maxHello)
	}
	if t.err != nil {
		return head, ""
	}
	fields := t.hear(int(size))
	if t.err == nil {
		t.err = formats.Each(fields, func(tag uint64, v []byte) error {
			if tag == helloName {
				name = string(v)
			}
			return nil
		})
	}
	return append(head, fields...), name
}
