package main

import (
	"fmt"
	"slices"

	"github.com/kzfast/kzfast/internal/command/setup"
)

// completeRepeated applies the flags to p like complete, but drops the earlier values of a repeated flag that conflict
// with its last value, and returns a note for each. Release 1.2.0 read only the last value, so such commands are in
// use.
func (f newFlags) completeRepeated(p *setup.Plan) (notes []string, err error) {
	blank := *p
	try := func() error {
		*p = blank
		return f.complete(p)
	}
	if err = try(); err == nil {
		return nil, nil
	}
	flags := []struct {
		name  string
		given []string
		taken *[]string
	}{ // Certificates come first, since fronts and hosts may need them.
		{"certificate", f.certificates, &f.certificates}, {"front", f.fronts, &f.fronts}, {"hosts", f.hosts, &f.hosts}, {"pages", f.pages, &f.pages},
	}
	for _, flag := range flags {
		*flag.taken = flag.given[max(len(flag.given)-1, 0):]
	}
	if try() != nil {
		return nil, err
	}
	for _, flag := range flags {
		for _, value := range slices.Backward(flag.given[:max(len(flag.given)-1, 0)]) {
			later := *flag.taken
			*flag.taken = append([]string{value}, later...)
			if err := try(); err != nil {
				*flag.taken = later
				notes = append(notes, fmt.Sprintf("ignoring --%s %s (%v)", flag.name, quoted(value), err))
			}
		}
	}
	return notes, try()
}
