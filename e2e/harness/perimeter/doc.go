//go:build linux

// Package perimeter sets up outer and inner gateways for tests of reverse connectivity, with clients and middleboxes.
package perimeter
