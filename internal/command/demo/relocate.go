package demo

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// relocate rewrites the demo's files, which name the default addresses, for the addresses that the members actually
// have.
func (r *room) relocate(actual []*place) error {
	var errs []error
	var onPage []string
	for i, p := range actual {
		onPage = append(onPage, places[i].address().String(), p.address().String())
		if p.sharesHost() {
			onPage = append(onPage, ">"+places[i].Host.String()+"<", ">"+p.address().String()+"<") // its label in the diagram
			errs = append(errs, r.useOwnPort(p))
		}
	}
	onPage = append(onPage, fmt.Sprint(":", publicPort), fmt.Sprint(":", actual[0].Public))
	return errors.Join(append(errs, rewrite(r.page("index.html"), onPage...), rewrite(r.page("members.js"), onPage...))...)
}

// useOwnPort moves a member's own services from the public port to one that it does not share.
func (r *room) useOwnPort(p *place) error {
	own := fmt.Sprint("${node.hostname}:", p.Own)
	pairs := []string{
		"${node.hostname}:${gateway.extras.port}", own,
		"${node.hostname}:${gateway.base.port}", own,
		"<kz:gateway>", "<kz:gateway>\n    <kz:balance.port-mapping>allowed</kz:balance.port-mapping>",
	}
	return errors.Join(rewrite(r.path(p.File), pairs...), rewrite(r.path("conf/cluster-"+p.Name+"-config.xml"), pairs...))
}

// rewrite replaces texts in a file. pairs are the arguments of [strings.NewReplacer].
func rewrite(name string, pairs ...string) error {
	text, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	return os.WriteFile(name, []byte(strings.NewReplacer(pairs...).Replace(string(text))), 0o644)
}
