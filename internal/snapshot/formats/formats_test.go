package formats

import (
	"errors"
	"testing"
)

// A member finds out of which formats of another it reads nothing, and leaves alone what it has never heard of.
func TestUnread(t *testing.T) {
	later := Written()
	if list := Unread(later); list != nil {
		t.Errorf("this release does not read %v of itself", list)
	}
	if list := Unread(nil); list != nil {
		t.Errorf("a release that tells nothing is not read: %v", list)
	}
	later[2] = Greeting.Reads + 1
	later = append(later, 77)
	if list := Unread(later); len(list) != 1 || list[0].Name != Greeting.Name {
		t.Errorf("got %v", list)
	}
	var unknown *Unknown
	if err := Greeting.Known(later[2]); !errors.As(err, &unknown) || Greeting.Known(1) != nil || Greeting.Known(0) == nil {
		t.Errorf("got %v", err)
	}
}

func TestFields(t *testing.T) {
	b := AppendNumber(AppendText(AppendNumber(nil, 1, 300), 200, "text"), 3, 0)
	seen := make(map[uint64]string)
	if err := Each(b, func(tag uint64, v []byte) error { seen[tag] = string(v); return nil }); err != nil || len(seen) != 2 || seen[200] != "text" {
		t.Errorf("%v, %v", seen, err)
	}
	if n, err := Number([]byte(seen[1]), 300); n != 300 || err != nil {
		t.Errorf("%d, %v", n, err)
	}
	if _, err := Number([]byte(seen[1]), 299); err == nil {
		t.Error("a number above its limit was read")
	}
	for n := 1; n < len(b); n++ {
		if err := Each(b[:n], func(uint64, []byte) error { return nil }); err == nil && n != 4 {
			t.Errorf("the first %d of %d bytes were read", n, len(b))
		}
	}
}

func TestTakeoverNeedsTheOldestRelease(t *testing.T) {
	for _, c := range []struct {
		release string
		state   byte
		passes  bool
	}{
		{"1.9.0", 5, true},
		{"1.10.0", 5, true},
		{"2.0.0-rc.1", 6, true},
		{"dev", 5, true},
		{"1.8.0", 5, false},
		{"v1.6.1", 5, false},
		{"1.4.0", 4, false},
		{"dev", 0, false},
	} {
		if err := CheckTakeover(c.release, c.state); (err == nil) != c.passes {
			t.Errorf("release %s with version %d: got %v, want success: %t", c.release, c.state, err, c.passes)
		}
	}
}
