package cluster

import (
	"bytes"
	"errors"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/recorded"
)

// Members of the latest release are understood.
func TestRecorded(t *testing.T) {
	m := sampleMeta()
	recorded.Test(t, recorded.Format{Name: "metadata", Write: func() []byte { return m.encode() }, Read: func(b []byte) (any, error) {
		m, err := parseMeta(b)
		return map[string]any{"flags": m.flags, "instance": m.instance, "stamp": m.stamp, "product": m.product}, err
	}})
	r := sampleRecord()
	recorded.Test(t, recorded.Format{Name: "record", Write: func() []byte { return r.raw }, Read: func(b []byte) (any, error) {
		r, err := parseRecord(b)
		return valuesOf(r), err
	}})
	recorded.Test(t, recorded.Format{Name: "want", Write: func() []byte { return appendWant(nil, "1.1.1.1:1", "2.2.2.2:2", stamp{3, 4}) }, Read: func(b []byte) (any, error) {
		m, err := parseMessage(b)
		return map[string]any{"type": m.typ, "from": m.from, "name": m.name, "stamp": m.stamp}, err
	}})
	recorded.Test(t, recorded.Format{Name: "push-pull", Write: func() []byte {
		return appendState(appendState(nil, appendRecord(nil, r)), appendRecord(nil, r))
	}, Read: func(b []byte) (any, error) {
		var list []any
		for len(b) > 0 {
			msg, rest, ok := cutState(b)
			if !ok {
				return nil, errMessage
			}
			m, err := parseMessage(msg)
			if err != nil {
				return nil, err
			}
			list, b = append(list, valuesOf(m.record)), rest
		}
		return list, nil
	}})
	load := []byte("the load")
	recorded.Test(t, recorded.Format{Name: "heartbeats", Write: func() []byte { return slices.Concat(heartbeat(nil, nil), heartbeat(&load, nil)) }, Read: func(b []byte) (any, error) {
		var in inbox
		load := in.take(b)
		return map[string]any{"load": load, "all is read": len(in.part) == 0}, nil
	}})
}

func valuesOf(r *record) map[string]any {
	if r == nil {
		return nil
	}
	return map[string]any{"name": r.name, "instance": r.instance, "stamp": r.stamp, "state": r.state, "advert": r.advert}
}

// So are both sides of a greeting: what the one said has today's other side agree, and say the same as then.
func TestRecordedGreeting(t *testing.T) {
	nonce := bytes.Repeat([]byte{'n'}, nonceLen)
	key, dialler, acceptor := []byte("0123456789abcdef"), life{"127.0.0.4:5942", 11}, life{"127.0.0.5:5942", 22}
	dial := func(c net.Conn) error { return greet(c, 1, nonce, key, dialler, acceptor) }
	accept := func(c net.Conn) error {
		first := make([]byte, 1)
		if _, err := io.ReadFull(c, first); err != nil || first[0] != linkByte {
			return errors.Join(errGreeting, err)
		}
		from, err := welcome(c, first[0], nonce, [][]byte{key}, acceptor, func(name string) (uint64, bool) { return dialler.instance, name == dialler.name })
		if err == nil && from != dialler {
			err = errGreeting
		}
		return err
	}
	for _, side := range []struct {
		name        string
		says, hears func(net.Conn) error
	}{{"greeting-dialler", dial, accept}, {"greeting-acceptor", accept, dial}} {
		recorded.Test(t, recorded.Format{Name: side.name, Write: func() []byte {
			here, there := net.Pipe()
			go side.hears(there)
			c := &heard{Conn: here}
			if err := side.says(c); err != nil {
				t.Fatal(err)
			}
			return c.said.Bytes()
		}, Read: func(b []byte) (any, error) {
			here, there := net.Pipe()
			defer there.Close()
			go there.Write(b)
			c := &heard{Conn: here}
			go io.Copy(io.Discard, there)
			err := side.hears(c)
			return map[string]any{"answer": c.said.Bytes()}, err
		}})
	}
}

// A heard connection remembers what is written to it.
type heard struct {
	net.Conn
	said bytes.Buffer
}

func (h *heard) Write(b []byte) (int, error) {
	h.said.Write(b)
	return h.Conn.Write(b)
}
