// Command origin serves the files of a directory over HTTP, below any path. It is the backend of proxied downloads: it sends with sendfile, and so
// stays ahead of any proxy.
//
//	origin 127.0.0.1:21094 DIR
package main

import (
	"log"
	"net/http"
	"os"
	"path"
	"path/filepath"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: origin ADDR:PORT DIR")
	}
	log.Fatal(http.ListenAndServe(os.Args[1], http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.ServeFile(w, r, filepath.Join(os.Args[2], path.Base(r.URL.Path)))
	})))
}
