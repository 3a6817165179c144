package process

import (
	"fmt"
	"os"
	"testing"
)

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
	if n := CountOpenFiles(); n < 3 {
		t.Errorf("%d files are listed in %s", n, filesDirectory)
	}
}

// On macOS, the first pipe makes the runtime open a kqueue, which precedes the later pipes in the list.
func TestFilesBehindAPollerAreListed(t *testing.T) {
	const pipes = 50
	for range pipes {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { r.Close(); w.Close() })
		if _, err := os.Stat(fmt.Sprint(filesDirectory, "/", r.Fd())); err != nil {
			t.Skipf("%s lists only the standard streams: %v", filesDirectory, err)
		}
	}
	if n := CountOpenFiles(); n < 2*pipes {
		t.Errorf("%d files are listed while %d pipes are open", n, pipes)
	}
}
