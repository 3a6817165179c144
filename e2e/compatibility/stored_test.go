//go:build linux

package compatibility

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The files that 'kzfast new' and 'kzfast init' of any release have written still start, with their keys and passwords.
func TestReleasesStoredFilesStart(t *testing.T) {
	t.Parallel()
	const root = "compatibility/testdata/written"
	samples, err := fs.Glob(os.DirFS(root), "*/*")
	if err != nil || len(samples) < 40 {
		t.Fatalf("found %d samples: %v", len(samples), err)
	}
	for _, sample := range samples {
		t.Run(sample, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, deployment{})
			for _, file := range h.store(os.DirFS(filepath.Join(root, sample))) {
				args := "-config " + file
				if filepath.Base(sample) == "init" {
					args += " -D GATEWAY_HOME=" + h.dir // as its bin/gateway.start says
				}
				p := h.start(filepath.Base(file), harness.Kzfast(t), args)
				harness.Eventually(t, harness.Patience, func() bool { return p.Ended() || strings.Contains(p.Text(0), harness.Started) }, "%s has not started", file)
				if p.Ended() {
					t.Errorf("%s does not start:\n%s", file, p.Text(0))
				}
			}
		})
	}
}

// store copies a sample to the host, and returns the names of its configurations.
func (h *host) store(sample fs.FS) (configs []string) {
	h.t.Helper()
	files := map[string]string{"web/extras/index.html": "", "web/bridge/xs.html": "", "log/access.log": ""} // of 'kzfast init'
	err := fs.WalkDir(sample, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(sample, name)
		if files[name] = h.expand(string(text)); strings.Contains(files[name], "<gateway-config") {
			configs = append(configs, name)
		}
		return err
	})
	if err != nil || len(configs) == 0 {
		h.t.Fatalf("the sample has %d configurations: %v", len(configs), err)
	}
	writeFiles(h.t, h.dir, files)
	return configs
}
