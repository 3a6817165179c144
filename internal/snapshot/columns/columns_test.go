package columns

import (
	"bytes"
	"encoding/gob"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"
)

type part struct{ Size, Count uint64 }

type pair struct {
	Name  string
	Inner any
}

type row struct {
	ID     uint32
	Age    time.Duration
	Open   bool
	In     part
	Text   []byte
	Mask   [4]byte
	Client netip.AddrPort
	Far    *part
	What   any
	Parts  []part
}

func init() {
	Register("part", new(part))
	Register("pair", new(pair))
}

var rows = []row{
	{ID: 7, Age: -time.Second, Open: true, In: part{1, 2}, Text: []byte("x"), Mask: [4]byte{1, 2}, Client: netip.MustParseAddrPort("[::1]:80"), Far: &part{3, 4}, What: &part{5, 6}},
	{},
	{ID: 1 << 31, What: &pair{"a", &part{7, 8}}, Far: new(part), Parts: []part{{1, 2}, {}}},
	{What: &pair{"b", nil}, Parts: []part{{3, 4}}},
}

func coded(t *testing.T, from, to any) {
	t.Helper()
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(Of(from)); err != nil {
		t.Fatal(err)
	}
	var table Table
	if err := gob.NewDecoder(&b).Decode(&table); err != nil {
		t.Fatal(err)
	}
	if err := Into(&table, to); err != nil {
		t.Fatal(err)
	}
}

func TestThereAndBack(t *testing.T) {
	var got []row
	coded(t, rows, &got)
	if !reflect.DeepEqual(got, rows) {
		t.Errorf("got  %+v\nwant %+v", got, rows)
	}
	coded(t, []row{}, &got)
	if len(got) != 0 {
		t.Errorf("nothing became %+v", got)
	}
	if err := Into(nil, &got); err != nil || len(got) != 0 {
		t.Errorf("no table: %+v, %v", got, err)
	}
}

// A reader of another release has other fields.
func TestOtherFields(t *testing.T) {
	type later struct {
		New  string
		Open bool
		ID   uint64
		In   struct{ Count uint8 }
	}
	var got []later
	coded(t, rows, &got)
	if len(got) != 4 || got[0].ID != 7 || !got[0].Open || got[0].In.Count != 2 || got[2].ID != 1<<31 || got[0].New != "" {
		t.Errorf("got %+v", got)
	}
}

// A field of another type is an error that names it, never a zero.
func TestOtherTypes(t *testing.T) {
	for name, to := range map[string]any{
		"ID: an unsigned integer": new([]struct{ ID string }), "ID: 2147483648": new([]struct{ ID uint16 }), "Open: an unsigned": new([]struct{ Open int }),
		"Age: an integer": new([]struct{ Age uint }), "Age: -1000000000": new([]struct{ Age int8 }), "In: a struct": new([]struct{ In []part }),
		"Count: an unsigned": new([]struct{ In struct{ Count []byte } }), "Text: bytes": new([]struct{ Text string }), "Mask: 4 bytes": new([]struct{ Mask [3]byte }),
		"Client: ": new([]struct{ Client [2]byte }), "Far: a struct": new([]struct{ Far netip.AddrPort }), "What: a \"part\"": new([]struct{ What *part }),
		"Parts: a list": new([]struct{ Parts part }),
	} {
		if err := Into(Of(rows), to); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%T: %v, want %s", to, err, name)
		}
	}
	table := Of(rows)
	for i := range table.Columns {
		if c := &table.Columns[i]; c.Type == "pair" {
			c.Type = "of a later release"
		}
	}
	if err := Into(table, new([]row)); err == nil || !strings.Contains(err.Error(), `What: a "of a later release"`) {
		t.Errorf("a type that has no name here: %v", err)
	}
}

func TestDamagedTable(t *testing.T) {
	for _, c := range []Column{{Name: "ID", Uints: []uint64{1}}, {Name: "ID", Strings: []string{"1"}}, {Name: "Age", Rows: []int{9}, Ints: []int64{1}}, {Name: "Far", Rows: []int{0}}, {Name: "Parts", Rows: []int{0}, Ints: []int64{2}, Structs: &Table{Len: 1}}} {
		if err := Into(&Table{Len: 2, Columns: []Column{c}}, new([]row)); err == nil {
			t.Errorf("%+v: no error", c)
		}
	}
}

// What many rows share is written once, and shared again.
func TestSharedBytes(t *testing.T) {
	burst := bytes.Repeat([]byte("x"), 1<<10)
	list := []row{{Text: burst}, {Text: burst[:1000]}, {Text: []byte("short")}, {Text: burst}}
	var size bytes.Buffer
	if err := gob.NewEncoder(&size).Encode(Of(list)); err != nil || size.Len() > 3<<10 {
		t.Errorf("%d bytes, %v", size.Len(), err)
	}
	var got []row
	coded(t, list, &got)
	if !reflect.DeepEqual(got, list) || &got[0].Text[0] != &got[3].Text[0] {
		t.Errorf("got %+v", got)
	}
}

func BenchmarkColumns(b *testing.B) {
	list := make([]row, 10_000)
	for i := range list {
		list[i] = row{ID: uint32(i), Age: time.Duration(i), In: part{uint64(i), 1}, What: &part{uint64(i), 1}}
	}
	for b.Loop() {
		var w bytes.Buffer
		if err := gob.NewEncoder(&w).Encode(Of(list)); err != nil {
			b.Fatal(err)
		}
		var t Table
		var got []row
		if err := gob.NewDecoder(&w).Decode(&t); err != nil {
			b.Fatal(err)
		}
		if err := Into(&t, &got); err != nil {
			b.Fatal(err)
		}
	}
}
