package columns

import (
	"bytes"
	"encoding/gob"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"testing"
	"time"
)

// randomBatch returns rows that set only some fields, so that the columns of successive batches differ.
func randomBatch(r *rand.Rand) []row {
	newPart := func() part { return part{r.Uint64N(2), r.Uint64()} }
	setters := []func(*row){
		func(x *row) { x.ID = r.Uint32() },
		func(x *row) { x.Age = -time.Duration(r.Int64()) },
		func(x *row) { x.Open = true },
		func(x *row) { x.In = newPart() },
		func(x *row) { x.Text = bytes.Repeat([]byte{byte(r.Uint32())}, 1+r.IntN(2*sharedSize)) },
		func(x *row) { x.Mask[r.IntN(4)] = byte(r.Uint32()) },
		func(x *row) { x.Client = netip.AddrPortFrom(netip.IPv6Loopback(), uint16(r.IntN(2))) },
		func(x *row) { x.Far = new(newPart()) },
		func(x *row) { x.What = new(newPart()) },
		func(x *row) { x.What = &pair{"a", new(newPart())} },
		func(x *row) { x.Parts = []part{newPart(), {}}[:1+r.IntN(2)] },
	}
	batch := make([]row, r.IntN(6))
	for _, set := range setters {
		share := r.IntN(3) // in halves of the rows
		for i := range batch {
			if r.IntN(2) < share {
				set(&batch[i])
			}
		}
	}
	return batch
}

func TestReusedTableIsEncodedLikeAFreshOne(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var table Table
	var reused, fresh bytes.Buffer
	toReused, toFresh := gob.NewEncoder(&reused), gob.NewEncoder(&fresh)
	for range 2000 {
		batch := randomBatch(r)
		if err := toReused.Encode(table.Set(batch)); err != nil {
			t.Fatal(err)
		}
		if err := toFresh.Encode(Of(batch)); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(reused.Bytes(), fresh.Bytes()) {
			t.Fatalf("the encodings of %+v differ", batch)
		}
		reused.Reset()
		fresh.Reset()
	}
}

func TestLaterBatchesLeaveDecodedRowsAlone(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	var wire bytes.Buffer
	var table Table
	var got, want []row
	out, in := gob.NewEncoder(&wire), gob.NewDecoder(&wire)
	for range 2000 {
		batch := randomBatch(r)
		want = append(want, batch...)
		if err := out.Encode(Of(batch)); err != nil {
			t.Fatal(err)
		}
		table.Reset()
		if err := in.Decode(&table); err != nil {
			t.Fatal(err)
		}
		if err := Append(&table, &got); err != nil {
			t.Fatal(err)
		}
	}
	for i := range want {
		if !reflect.DeepEqual(got[i], want[i]) {
			t.Fatalf("row %d is %+v, want %+v", i, got[i], want[i])
		}
	}
}
