// Command libraries talks to a WebSocket server with one of the libraries that
// people use in Go: libraries NAME URI.
package main

import (
	"log"
	"math/rand/v2"
	"os"
	"time"
)

var clients = map[string]func(uri string) error{
	"coder": coder, "gobwas": gobwas, "gorilla": gorilla, "gorilla-closing": gorillaClosing, "gws": lxzan, "x-net": xnet,
}

func main() {
	talk, uri := clients[os.Args[1]], os.Args[2]
	for {
		log.Print(talk(uri))
		time.Sleep(rand.N(500 * time.Millisecond))
	}
}
