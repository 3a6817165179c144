// Package page is the Command Center: the page on which operators see and steer a
// cluster. It is plain files for a browser, without a build step; package admin/access puts
// them behind the listeners for operators, and the page asks the API that lies beside it.
//
//	index.html ── app.js ── one module per page of the Command Center (pages/)
//	                 │
//	                 ├── live.js   what the stream tells, and the history of figures
//	                 ├── api.js    questions and changes
//	                 └── lib/      Preact, htm and uPlot as libraries.sh fetches them
package page

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io/fs"
	"net/http"
	"sync"
)

//go:embed web
var web embed.FS

// Files has index.html at its root. All addresses in it are relative, so that it may lie
// in any folder that also has api/v1.
var Files fs.FS = sub(web, "web")

func sub(files fs.FS, folder string) fs.FS {
	f, err := fs.Sub(files, folder)
	if err != nil { // for a name that is no path
		panic(err)
	}
	return f
}

// Handler serves the files. They are in the binary and have no time of change:
// a tag of all files tells browsers whether they have the present ones.
func Handler() http.Handler {
	serve := http.FileServerFS(Files)
	return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		rw.Header().Set("ETag", tag())
		rw.Header().Set("Cache-Control", "no-cache")
		serve.ServeHTTP(rw, r)
	})
}

// tag is computed for the first request, and not at each start and reload.
var tag = sync.OnceValue(func() string { return tagOf(Files) })

func tagOf(files fs.FS) string {
	all := sha256.New()
	_ = fs.WalkDir(files, ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		text, err := fs.ReadFile(files, path)
		all.Write([]byte(path))
		all.Write(text)
		return err
	})
	return `"` + hex.EncodeToString(all.Sum(nil)[:8]) + `"`
}
