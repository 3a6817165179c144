package registry

import "testing"

func TestLookupFindsWhatTheCommittedScopeHas(t *testing.T) {
	var r Registry
	first := r.NewScope()
	kept, removed := Lookup[int](first, "kept"), Lookup[int](first, "removed")
	if Lookup[int](first, "kept") != kept || any(Lookup[string](first, "kept")) == any(kept) {
		t.Error("an object is not identified by its type and its key")
	}
	first.Commit()

	discarded := r.NewScope()
	added := Lookup[int](discarded, "added")
	if r.Len() != 3 {
		t.Errorf("a scope that is not committed leaves %d objects, want 3", r.Len())
	}

	second := r.NewScope()
	if Lookup[int](second, "kept") != kept || Lookup[int](second, "added") == added {
		t.Error("a scope must see the committed objects, and no others")
	}
	second.Commit()
	if r.Len() != 2 || Lookup[int](r.NewScope(), "removed") == removed {
		t.Errorf("%d objects are left, want 2 without the removed one", r.Len())
	}
}
