package directory

import (
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// A Directive is one item of a Cache-Control header: a name alone, or with a
// lifetime in whole seconds.
type Directive struct {
	Name     string
	Value    time.Duration // valid when HasValue
	HasValue bool
	Modified bool // Value counts from the file's modification time
}

// maxSeconds is the longest lifetime a cache needs to understand (RFC 9111 §1.2.2).
const maxSeconds = math.MaxInt32

// A policy is what Cache-Control says about a file. It is immutable.
type policy struct{ directives []directive }

// A directive is one name with at most one fixed lifetime and one that counts
// from the modification time; the smaller applies. Both are seconds, -1 = absent.
type directive struct {
	name            string
	fixed, modified int64
}

// newPolicy merges directives of one name; the smaller lifetime counts.
func newPolicy(list []Directive) *policy {
	p := &policy{}
	for _, item := range list {
		d := p.directive(strings.ToLower(item.Name))
		seconds := min(int64(item.Value/time.Second), maxSeconds)
		switch {
		case item.Modified:
			d.modified = smaller(d.modified, seconds)
		case item.HasValue:
			d.fixed = smaller(d.fixed, seconds)
		}
	}
	return p
}

// directive finds or adds a directive. The pointer holds until the next call.
func (p *policy) directive(name string) *directive {
	for i := range p.directives {
		if p.directives[i].name == name {
			return &p.directives[i]
		}
	}
	p.directives = append(p.directives, directive{name, -1, -1})
	return &p.directives[len(p.directives)-1]
}

// A lifetime is what answers of one second say about how long a file may be cached.
type lifetime struct {
	second           int64
	control, expires []byte // Cache-Control and Expires; without a max-age there is no expires
}

func (p *policy) at(now, mtime time.Time) *lifetime {
	l := &lifetime{second: now.Unix()}
	for i, d := range p.directives {
		if i > 0 {
			l.control = append(l.control, ", "...)
		}
		l.control = append(l.control, d.name...)
		n := d.fixed
		if d.modified >= 0 {
			expires := mtime.Add(time.Duration(d.modified) * time.Second)
			n = smaller(n, max(0, int64(expires.Sub(now)/time.Second)))
		}
		if n < 0 {
			continue
		}
		l.control = strconv.AppendInt(append(l.control, '='), n, 10)
		if d.name == "max-age" {
			l.expires = now.Add(time.Duration(n)*time.Second).UTC().AppendFormat(nil, http.TimeFormat)
		}
	}
	return l
}

func smaller(a, b int64) int64 {
	if a < 0 {
		return b
	}
	return min(a, b)
}
