// Command origin serves the files of a directory over HTTP, below any path. It is the backend of proxied downloads: it sends with sendfile, and so
// stays ahead of any proxy. Given a file with a certificate and its key, it serves HTTPS.
//
//	origin 127.0.0.1:21094 DIR
//	origin 127.0.0.1:21130,127.0.0.1:21131 DIR store.pem
package main

import (
	"log"
	"net"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
)

func main() {
	if len(os.Args) != 3 && len(os.Args) != 4 {
		log.Fatal("usage: origin ADDR:PORT[,...] DIR [STORE.pem]")
	}
	files := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.ServeFile(w, r, filepath.Join(os.Args[2], path.Base(r.URL.Path)))
	})
	failed := make(chan error)
	for addr := range strings.SplitSeq(os.Args[1], ",") {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			log.Fatal(err)
		}
		go func() {
			if len(os.Args) == 4 {
				failed <- http.ServeTLS(l, files, os.Args[3], os.Args[3])
			} else {
				failed <- http.Serve(l, files)
			}
		}()
	}
	log.Fatal(<-failed)
}
