package session

// maxOrigins bounds the origins that a worker tells apart: where any may come, clients can make
// them up.
const maxOrigins = 1000

// OtherOrigin stands for the origin of a page that came after maxOrigins others.
const OtherOrigin = "?"

// origins know from which page each conversation of a list comes: two bytes each, and none as
// long as no client is a browser.
type origins struct {
	names   []string          // by number, from 1
	numbers map[string]uint16 // the reverse
	pages   []*[pageSize]uint16
}

// ComesFrom says in which page the client of c runs; nil for none.
func (w *Worker) ComesFrom(c Conversation, origin []byte) {
	w.origins.set(c.entry().index, w.origins.number(origin))
}

// number is that of an origin, 0 for none.
func (o *origins) number(name []byte) uint16 {
	if len(name) == 0 {
		return 0
	}
	n, known := o.numbers[string(name)]
	switch {
	case known:
	case len(o.names) == maxOrigins:
		return maxOrigins + 1
	default:
		if o.numbers == nil {
			o.numbers = make(map[string]uint16)
		}
		o.names = append(o.names, string(name))
		n = uint16(len(o.names))
		o.numbers[string(name)] = n
	}
	return n
}

// at is the number of entry i of the list.
func (o *origins) at(i int32) uint16 {
	if page := int(i) / pageSize; i >= 0 && page < len(o.pages) && o.pages[page] != nil {
		return o.pages[page][i%pageSize]
	}
	return 0
}

func (o *origins) set(i int32, n uint16) {
	page := int(i) / pageSize
	if i < 0 || n == 0 && (page >= len(o.pages) || o.pages[page] == nil) {
		return
	}
	for page >= len(o.pages) {
		o.pages = append(o.pages, nil)
	}
	if o.pages[page] == nil {
		o.pages[page] = new([pageSize]uint16)
	}
	o.pages[page][i%pageSize] = n
}

// name is the origin of entry i; "" for none.
func (o *origins) name(i int32) string {
	switch n := int(o.at(i)); {
	case n == 0:
		return ""
	case n > len(o.names):
		return OtherOrigin
	default:
		return o.names[n-1]
	}
}
