package http2

import "golang.org/x/net/http2/hpack"

const (
	// maxTableSize is the size limit of HPACK's dynamic table, in bytes. It is the protocol's default, which we never
	// change.
	maxTableSize = 4096
	// entryOverhead is the number of bytes that a table entry counts in addition to its line (RFC 7541 §4.1).
	entryOverhead = 32 - len(": \r\n")
)

// staticTable is HPACK's static table (RFC 7541 appendix A), built by decoding each index with x/net's hpack package.
var staticTable = func() (table [61]field) {
	for i := range table {
		fields, _ := hpack.NewDecoder(0, nil).DecodeFull([]byte{indexed | byte(i+1)})
		table[i] = newField([]byte(fields[0].Name))
		table[i].line = append(table[i].line, fields[0].Value...)
		table[i].end()
	}
	return table
}()

// A dynamicTable is HPACK's dynamic table for decoding. Its memory grows on demand and is then reused.
type dynamicTable struct {
	lines     []byte
	entries   []tableEntry // oldest first
	evicted   int          // number of evicted entries at the front, which stay until their space is needed
	size      int
	reduction int // how far the client has set the limit below maxTableSize
}

type tableEntry struct {
	start, end, nameLen uint16
	kind                fieldKind
	valueKind           valueKind
}

// at returns the field with a static or dynamic index. Its line is valid until the next add.
func (t *dynamicTable) at(index int) (field, bool) {
	if index > 0 && index <= len(staticTable) {
		return staticTable[index-1], true
	}
	i := len(t.entries) - (index - len(staticTable))
	if i < t.evicted || i >= len(t.entries) {
		return field{}, false
	}
	e := &t.entries[i]
	return field{t.lines[e.start:e.end], uint32(e.nameLen), e.kind, e.valueKind}, true
}

func (t *dynamicTable) setLimit(limit int) {
	t.reduction = maxTableSize - limit
	t.makeRoom(0)
}

// makeRoom evicts entries until size more bytes fit, and reports whether they do.
func (t *dynamicTable) makeRoom(size int) bool {
	for ; t.size+size > maxTableSize-t.reduction; t.evicted++ {
		if t.size == 0 {
			return false
		}
		e := t.entries[t.evicted]
		t.size -= int(e.end-e.start) + entryOverhead
	}
	return true
}

// add copies f into the table.
func (t *dynamicTable) add(f field) {
	size := len(f.line) + entryOverhead
	if !t.makeRoom(size) {
		return
	}
	if t.evicted > 0 && (len(t.lines)+len(f.line) > max(cap(t.lines), maxTableSize) || t.evicted > len(t.entries)/2) {
		t.compact()
	}
	start := len(t.lines)
	t.lines = append(t.lines, f.line...)
	t.entries = append(t.entries, tableEntry{uint16(start), uint16(len(t.lines)), uint16(f.nameLen), f.kind, f.valueKind})
	t.size += size
}

// compact drops the evicted entries.
func (t *dynamicTable) compact() {
	gap := t.entries[t.evicted-1].end
	t.lines = append(t.lines[:0], t.lines[gap:]...)
	t.entries, t.evicted = append(t.entries[:0], t.entries[t.evicted:]...), 0
	for i := range t.entries {
		t.entries[i].start -= gap
		t.entries[i].end -= gap
	}
}
