//go:build !linux

// Command guest runs only on Linux.
package main

func main() {}
