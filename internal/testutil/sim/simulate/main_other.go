//go:build !linux

package main

import "log"

func main() { log.Fatal("the simulation needs Linux") }
