// Package kept is how the subjects of a gateway go on after a reload, in the new process: each has
// two methods beside what it keeps, and the gateway writes all of it into one state.
package kept

import (
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
)

// A Subject goes on with what it has kept. K is stored: its fields keep their names and meaning.
type Subject[K any] interface {
	Keep(*Routes) K
	Resume(K, *Routes)
}

// Routes are the names of routes in what is kept, since pointers have no meaning in another process.
type Routes struct {
	Numbers    map[*session.Route]int // on the one side
	Successors []*front.Route         // on the other, where those go on; nil where that is nowhere
}

// NumberOf is the number of a route, -1 for one that is not known.
func (r *Routes) NumberOf(route *session.Route) int {
	if n, ok := r.Numbers[route.Latest()]; ok {
		return n
	}
	return -1
}

// Route is the successor of a route, nil when there is none.
func (r *Routes) Route(number int) *front.Route {
	if number < 0 || number >= len(r.Successors) {
		return nil
	}
	return r.Successors[number]
}
