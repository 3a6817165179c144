package selection

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"math"
	"net/url"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// Unsorted is the value of the parameter sort that asks for a [Scan].
const Unsorted = "none"

// A Scan fills a page with sessions in the order in which a member stores them, so listing all pages examines each
// session once. A session that stays open throughout appears on at least one page.
type Scan struct {
	From ScanCursor
	Page api.SessionPage // its Total and Matched count only the sessions examined for this page
	Filters
	limit int
}

// An Offset is a position among the sessions of one member.
type Offset struct {
	Loop int
	Left int // how many sessions of that event loop remain to be scanned
}

// Start is the offset of a member's first session.
var Start = Offset{Left: math.MaxInt32}

// A ScanCursor is a position among the sessions of a cluster. Members are scanned in the order of their IDs.
type ScanCursor struct {
	Member string
	At     Offset
}

// NewScan reads the parameters filter, limit and cursor.
func NewScan(v url.Values, now time.Time) (s *Scan, err error) {
	s = &Scan{From: ScanCursor{At: Start}}
	s.Page.Items = []api.Session{}
	if s.Filters, err = Parse(v["filter"], now); err != nil {
		return nil, err
	}
	if s.limit, err = parseLimit(v); err != nil {
		return nil, err
	}
	if text := v.Get("cursor"); text != "" {
		if s.From, err = parseScanCursor(text); err != nil {
			return nil, badCursor(err)
		}
	}
	return s, nil
}

// maxExamined bounds the sessions examined for one page, so that a filter with few matches still gets a timely
// response.
const maxExamined = 50_000

// Add adds a session to the page if it matches, and reports whether the scan should continue.
func (s *Scan) Add(session *api.Session) bool {
	p := &s.Page
	if p.Total++; s.Match(session) {
		p.Matched++
		p.Items = append(p.Items, *session)
	}
	return p.Matched < s.limit && p.Total < maxExamined
}

// String encodes c as the opaque cursor that clients send to get the next page.
func (c ScanCursor) String() string {
	b, _ := json.Marshal(c) // strings and numbers always encode
	return base64.RawURLEncoding.EncodeToString(b)
}

func parseScanCursor(text string) (c ScanCursor, err error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return c, err
	}
	c.At.Loop = -1
	if err := json.Unmarshal(b, &c); err != nil {
		return c, err
	}
	if c.At.Loop < 0 {
		return c, errors.New("it does not belong to an unsorted list")
	}
	return c, nil
}
