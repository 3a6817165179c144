// Package formats versions what releases exchange: during a rolling upgrade two releases form one cluster, and a
// binary upgrade hands clients over to a process of another release.
//
// Each format has a version number, and its fixed part is followed by tag-length-value fields. A reader skips unknown
// fields, and an absent field means what it meant in releases that lacked it.
//
// To change a format:
//
//   - Add a field with a new tag. Nothing else is needed.
//   - For any other change, raise Reads: this release reads the new version but still writes the old one, and the
//     next release writes the new one. Each release can then be rolled out member by member, and rolled back.
//
// testdata holds what the latest release wrote.
package formats

import (
	"fmt"
	"slices"
	"strings"
)

// A Format is an encoding that other releases read.
type Format struct {
	Name   string
	Writes byte // the version that this release writes
	Reads  byte // the highest version that it reads; it also reads all lower ones
}

// The formats that cluster members exchange.
var (
	Metadata  = Format{"metadata of members", 1, 1} // lists the versions in which a member writes the other formats
	Record    = Format{"records", 1, 1}
	Advert    = Format{"adverts", 1, 1}
	Greeting  = Format{"links", 1, 2} // the greeting of a link between members, and its heartbeats
	Statement = Format{"relayed clients", 1, 2}
	Logins    = Format{"logins", 1, 1}
)

// Tunnel is the protocol between an inner and an outer gateway.
var Tunnel = Format{"tunnels", 1, 1}

// State is the format of the snapshot that a process hands to its successor in a binary upgrade. It is encoded with gob,
// which identifies fields by name. A version above Writes is written only if the new binary has reported in its preflight check
// that it can read that version. Version 6 adds WebSockets that compress with context takeover.
var State = Format{"state of a reload", oldestState, 6}

// OldestRelease is the earliest release that can take over from this one, or hand over to it. It writes oldestState.
const (
	OldestRelease = "1.9.0"
	oldestState   = 5
)

// CheckTakeover returns an error if the other program of an upgrade or a rollback is older than [OldestRelease]. state is
// the version of [State] that it has written, or the highest that it reads. Several releases share a version, so the
// release's number counts too, if it has one.
func CheckTakeover(release string, state byte) error {
	if number := numbersOf(release); state < oldestState || number != nil && slices.Compare(number, numbersOf(OldestRelease)) < 0 {
		return fmt.Errorf("an upgrade or a rollback in place needs release %s or later on both sides", OldestRelease)
	}
	return nil
}

// numbersOf returns the major, minor and patch number of a release, or nil.
func numbersOf(release string) []int {
	n := make([]int, 3)
	if _, err := fmt.Sscanf(strings.TrimPrefix(release, "v"), "%d.%d.%d", &n[0], &n[1], &n[2]); err != nil {
		return nil
	}
	return n
}

// An Unknown is the error for a version that this release cannot read.
type Unknown struct {
	Format
	Number byte
}

func (u *Unknown) Error() string {
	return fmt.Sprintf("%s: format %d, this release reads up to %d", u.Name, u.Number, u.Reads)
}

// Known returns an [*Unknown] error if this release cannot read the given version.
func (f Format) Known(number byte) error {
	if number == 0 || number > f.Reads {
		return &Unknown{f, number}
	}
	return nil
}

// announced returns the formats whose versions members announce. The order is part of the protocol.
func announced() []Format { return []Format{Record, Advert, Greeting, Statement, Logins} }

// Written returns the versions that this release writes, which other members pass to [Unread].
func Written() (numbers []byte) {
	for _, f := range announced() {
		numbers = append(numbers, f.Writes)
	}
	return numbers
}

// Unread returns the formats that this release cannot read, given the versions that another member writes.
func Unread(written []byte) (list []*Unknown) {
	for i, f := range announced() {
		if i < len(written) && written[i] > f.Reads {
			list = append(list, &Unknown{f, written[i]})
		}
	}
	return list
}
