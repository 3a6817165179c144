package selection

import "testing"

// FuzzCursor requires that a cursor leads to the place where a page has ended.
func FuzzCursor(f *testing.F) {
	f.Add("eyJTb3J0IjoiYWdlIn0", "-opened", uint64(1), uint64(2), "text\xff", "tcp://127.0.0.1:1", uint32(3))
	f.Fuzz(func(t *testing.T, anything, sort string, high, low uint64, text, member string, id uint32) {
		_, _ = parseCursor(anything, sort)
		want := place{key{high, low, text}, member, id}
		got, err := parseCursor(want.cursor("opened"), "opened")
		if err != nil || got.key != want.key || got.id != want.id {
			t.Errorf("%+v becomes %+v, %v", want, got, err)
		}
		if _, err := parseCursor(want.cursor("opened"), "closed"); err == nil {
			t.Error("a cursor of another list is good")
		}
	})
}
