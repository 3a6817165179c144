//go:build linux

package security

import (
	"bytes"
	"compress/lzw"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// bombCost bounds the memory that strangers can make a member take.
const bombCost = 100 << 20

// TestBombsOfStrangers sends what would cost a member most: few bytes that
// unpack to many, that announce many, and long streams. The member stays small
// and stays a member, with a key and without.
//
//ci:slow
func TestBombsOfStrangers(t *testing.T) {
	t.Parallel()
	harness.UsePlainBuild(t)
	t.Run("no key", func(t *testing.T) { bombard(t) })
	t.Run("key", func(t *testing.T) {
		bombard(t, harness.Setting{Name: "kz:key-file", Text: harness.ClusterKey(t)})
	})
}

func bombard(t *testing.T, settings ...harness.Setting) {
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2, Cluster: settings})
	f.Start()
	m := f.Members[0]
	label := "ha1:" + m.Conf.Cluster.Name
	front := string([]byte{244, byte(len(label))}) + label
	before := m.Resident()
	for name, bomb := range map[string]string{
		"compressed":         front + compressedZeros(t, 40<<20),
		"announced message":  front + "\x08\x81\xaaUserMsgLen\xd2\x01\x30\x00\x00",
		"announced members":  front + "\x06\x83\xa4Join\xc3\xa5Nodes\xd2\x00\x0f\xff\xff\xacUserStateLen\x00",
		"long and encrypted": front + "\x0a\x00\x7f\x00\x00" + strings.Repeat("x", 0x7f0000),
		"long":               front + "\x08\x81\xaaUserMsgLen\xd2\x00\x7f\x00\x00" + strings.Repeat("x", 0x7f0000),
	} {
		highest := m.Peak()
		var attack sync.WaitGroup
		for range 72 {
			attack.Go(func() { throw(strings.TrimPrefix(m.ID(), "tcp://"), bomb) })
		}
		attack.Wait()
		grown := highest() - before
		t.Logf("72 streams, %s, %d bytes each: %d MB more", name, len(bomb), grown>>20)
		if grown > bombCost {
			t.Fatalf("%s: the member took %d MB, limit %d", name, grown>>20, bombCost>>20)
		}
	}
	packet, err := net.Dial("udp4", strings.TrimPrefix(m.ID(), "tcp://"))
	if err != nil {
		t.Fatal(err)
	}
	defer packet.Close()
	highest := m.Peak()
	for _, size := range []int{1 << 20, 40 << 20} {
		bomb := []byte(front + compressedZeros(t, size))
		for range 200 {
			_, _ = packet.Write(bomb)
		}
	}
	f.Targets(m.Addr(), f.Members...)
	if grown := highest() - before; grown > bombCost {
		t.Errorf("the member took %d MB after packets, limit %d", grown>>20, bombCost>>20)
	}
	if strings.Contains(m.Text(0), "has gone down") {
		t.Error("a member was lost")
	}
}

// compressedZeros is a message of n zeros as memberlist would compress it.
func compressedZeros(t *testing.T, n int) string {
	t.Helper()
	var packed bytes.Buffer
	w := lzw.NewWriter(&packed, lzw.LSB, 8)
	if _, err := w.Write(make([]byte, n)); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	head := binary.BigEndian.AppendUint32([]byte("\x09\x82\xa4Algo\x00\xa3Buf\xdb"), uint32(packed.Len()))
	return string(head) + packed.String()
}

// throw sends all of b to addr and waits until the other side has done with it.
func throw(addr, b string) {
	c, err := net.Dial("tcp4", addr)
	if err != nil {
		return
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(harness.Patience))
	_, _ = io.WriteString(c, b)
	_, _ = io.Copy(io.Discard, c)
}
