package gateway

import "testing"

func TestManyFilesAreNotListed(t *testing.T) {
	var c fileCounter
	if n := c.estimate(10, func() int { return 35 }); n != 35 {
		t.Errorf("%d files with 10 sockets, want 35", n)
	}
	n := c.estimate(200_000, func() int {
		t.Error("the files were listed")
		return 0
	})
	if n != 200_025 {
		t.Errorf("%d files with 200,000 sockets, want 200,025", n)
	}
	if n := listFiles(); n < 3 {
		t.Errorf("%d files are listed in %s", n, filesDirectory)
	}
}
