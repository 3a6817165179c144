package conf

import (
	"net/url"
	"path/filepath"
	"slices"
	"strings"
)

const includeNamespace = "http://www.w3.org/2001/XInclude"

// An includer puts the content of other files in the place of the <xi:include> elements that
// name them.
type includer struct {
	l        *loader
	open     []string // the files under way, from the outermost
	elements int
	bytes    int
	failed   bool
}

// include reports whether all files could be included.
func (l *loader) include() bool {
	i := &includer{l: l, open: []string{l.cfg.File}}
	i.fill(l.root)
	i.join("properties")
	i.join("security")
	if all := l.root.all("service"); len(all) > serviceCount.max {
		i.fail(all[serviceCount.max], "with the files that it includes, %s", serviceCount.exceeded())
	}
	return !i.failed
}

// fill replaces the includes below n.
func (i *includer) fill(n *node) {
	if i.elements++; i.elements == elementCount.max+1 {
		i.fail(n, "with the files that it includes, %s", elementCount.exceeded())
	}
	var children []*node
	for _, c := range n.children {
		if c.space != includeNamespace {
			i.fill(c)
			children = append(children, c)
		} else if i.elements <= elementCount.max {
			children = append(children, i.content(c)...)
		}
	}
	n.children = children
}

func (i *includer) fail(at *node, format string, args ...any) []*node {
	i.failed = true
	i.l.errorf(at.pos, "KZ-20", format, args...)
	return nil
}

// content is what takes the place of c: the document element of the file, or, if that is the
// same as the one around c, what it holds.
func (i *includer) content(c *node) []*node {
	i.elements++
	path, fault := target(c)
	if fault != "" {
		return i.fail(c, "%s", fault)
	}
	full := abs(path)
	switch {
	case slices.Contains(i.open, full):
		return i.fail(c, "<xi:include>: %s includes itself by way of this file; remove one of the includes", shown(path))
	case len(i.open) > includeDepth.max:
		return i.fail(c, "<xi:include> of %s: %s", shown(path), includeDepth.exceeded())
	}
	text, err := i.l.readSecret(path, "part of the configuration")
	if err != nil {
		return i.fail(c, "<xi:include>: cannot read %s: %v; correct href, which is relative to the including file", shown(path), err)
	}
	if i.bytes += len(text); i.bytes > fileSize.max {
		return i.fail(c, "<xi:include> of %s: with all included files, %s", shown(path), fileSize.exceeded())
	}
	root, broken := parseTree(path, text)
	if broken != nil {
		if broken.empty {
			broken.text += "; it needs one, such as <service>"
		}
		i.failed = true
		i.l.errorf(broken.pos, "X-1", "%s", broken.text)
		return nil
	}
	if root.space == "" || root.kz() {
		root.defaultTo(i.l.root.space)
	}
	if !root.kz() && !strings.EqualFold(root.space, i.l.root.space) {
		return i.fail(root, "the elements of this included file have the namespace %q, those of %s %q; give them the same", shown(root.space), shown(i.l.file), i.l.root.space)
	}
	i.open = append(i.open, full)
	defer func() { i.open = i.open[:len(i.open)-1] }()
	i.fill(root)
	if root.tag() != c.parent.tag() {
		root.parent = c.parent
		return []*node{root}
	}
	if root.tag() == "gateway-config" {
		i.l.takeKindAttributes(root)
	}
	return root.moveTo(c.parent)
}

// moveTo gives what n holds to another element, and returns its children.
func (n *node) moveTo(to *node) []*node {
	to.pieces = append(to.pieces, n.pieces...)
	for _, c := range n.children {
		c.parent = to
	}
	return n.children
}

// target is the file that an include names, relative to the working directory as the names of
// all files are, or what is wrong with it.
func target(c *node) (path, fault string) {
	if c.name != "include" || len(c.children) > 0 {
		return "", "of XInclude only <xi:include href=\"FILE\"/> is supported, without anything inside"
	}
	href := ""
	for _, a := range c.attrs {
		switch {
		case a.Name.Space == "xmlns" || a.Name.Local == "xmlns", a.Name.Local == "parse" && a.Value == "xml":
		case a.Name.Local == "href" && a.Name.Space == "":
			href = a.Value
		default:
			return "", "<xi:include>: attribute " + shown(a.Name.Local) + "=\"" + shown(a.Value) + "\" is not supported; name a whole XML file by href"
		}
	}
	u, err := url.Parse(href)
	switch {
	case href == "":
		return "", "<xi:include> has no href; name the file to include"
	case err != nil || u.Path == "" || u.RawQuery != "" || u.Fragment != "" || u.Host != "" || u.Scheme != "" && u.Scheme != "file":
		return "", "<xi:include>: " + shown(href) + " is not the name of a file; nothing is fetched from elsewhere, copy it here and write its path"
	case isAbs(u.Path):
		return filepath.Clean(u.Path), ""
	}
	return filepath.Join(filepath.Dir(c.pos.File), u.Path), ""
}

// join makes one of the blocks of that tag that stand in different files.
func (i *includer) join(tag string) {
	root := i.l.root
	first := root.one(tag)
	root.children = slices.DeleteFunc(root.children, func(c *node) bool {
		if c.tag() != tag || c.pos.File == first.pos.File {
			return false
		}
		first.children = append(first.children, c.moveTo(first)...)
		return true
	})
}
