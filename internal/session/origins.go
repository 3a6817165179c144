package session

// maxOrigins bounds the origins that a worker tells apart at one time: where any may come, clients can make
// them up.
const maxOrigins = 1000

// OtherOrigin stands for the origin of a page that came while conversations had maxOrigins others.
const OtherOrigin = "?"

// origins know from which page each conversation of a list comes: two bytes each, and none as
// long as no client is a browser.
type origins struct {
	names   []string          // by number, from 1
	numbers map[string]uint16 // the reverse
	users   []int32           // conversations that have each name
	vacant  []uint16          // numbers without a name
	pages   []*[pageSize]uint16
}

// ComesFrom says in which page the client of c runs; nil for none.
func (w *Worker) ComesFrom(c Session, origin []byte) {
	w.origins.set(c.entry().index, w.origins.number(origin))
}

// number is that of an origin, 0 for none. It may go to another origin unless an entry is set to it before the next call.
func (o *origins) number(name []byte) uint16 {
	if len(name) == 0 {
		return 0
	}
	if n, known := o.numbers[string(name)]; known {
		return n
	}
	if len(o.numbers) == maxOrigins {
		o.forgetUnused()
	}
	var n uint16
	switch k := len(o.vacant); {
	case k > 0:
		n, o.vacant = o.vacant[k-1], o.vacant[:k-1]
	case len(o.names) == maxOrigins:
		return maxOrigins + 1
	default:
		o.names, o.users = append(o.names, ""), append(o.users, 0)
		n = uint16(len(o.names))
	}
	if o.numbers == nil {
		o.numbers = make(map[string]uint16)
	}
	o.names[n-1] = string(name)
	o.numbers[o.names[n-1]] = n
	return n
}

// forgetUnused frees the numbers of the origins that no conversation has.
func (o *origins) forgetUnused() {
	for i, users := range o.users {
		if users == 0 {
			delete(o.numbers, o.names[i])
			o.names[i], o.vacant = "", append(o.vacant, uint16(i+1))
		}
	}
}

// count adds delta to the conversations that have number n.
func (o *origins) count(n uint16, delta int32) {
	if n > 0 && n <= maxOrigins {
		o.users[n-1] += delta
	}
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
	o.count(o.at(i), -1)
	o.count(n, 1)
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
