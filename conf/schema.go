package conf

import (
	"fmt"
	"html"
	"regexp"
	"slices"
	"strings"
)

// The documents of the XML Schema. XSD needs one for each namespace, and they import each other by these names.
const (
	SchemaFile        = "kzfast.xsd" // for a configuration without a default namespace
	kaazingSchemaFile = "kzfast-kaazing.xsd"
	kzSchemaFile      = "kzfast-kz.xsd"
)

// Schema returns an XML Schema 1.0 of the configuration for editors, by file name. It checks the names of elements,
// their parents, keywords and whole numbers. Order and counts are left to [Load], since an included file may supply any
// element.
func Schema() map[string]string {
	w := schemaWriter{written: make(map[string]bool)}
	root := holder("gateway-config", configBlock, "The configuration of a kzfast gateway")
	global := w.element(schemaElement{&root})
	for _, e := range []*Entry{configBlock.row("service"), configBlock.row("service-defaults"), configBlock.row("security"), configBlock.row("cluster"), securityBlock.row("realm")} {
		global += w.element(schemaElement{e}) // the root of an included file
	}
	pool := w.element(schemaElement{configBlock.row(poolTag)}) // the root of an included file too
	w.kz.WriteString(pool)
	kind := label("defaults", "", "The kind of file: 1.3 for a KAAZING file, and otherwise a kzfast file. Without it, the namespace decides", "1.3", "1.4", "1.5")
	fmt.Fprintf(&w.kz, "<xs:attribute name=\"defaults\">%s%s</xs:attribute>\n", schemaElement{&kind}.annotation(), schemaElement{&kind}.simpleType())
	w.kz.WriteString(`<xs:simpleType name="parameter"><xs:restriction base="xs:token"><xs:pattern value=".*$\{.*\}.*"/></xs:restriction></xs:simpleType>` + "\n")
	plain := schemaImport(KZNamespace, kzSchemaFile) + global + w.plain.String()
	return map[string]string{
		SchemaFile:        schemaDocument("", schemaImport(NS201606.URI(), kaazingSchemaFile)+plain),
		kaazingSchemaFile: schemaDocument(NS201606.URI(), plain),
		kzSchemaFile:      schemaDocument(KZNamespace, fmt.Sprintf("<xs:import schemaLocation=%q/>\n", SchemaFile)+schemaImport(NS201606.URI(), kaazingSchemaFile)+w.kz.String()),
	}
}

func schemaImport(namespace, file string) string {
	return fmt.Sprintf("<xs:import namespace=%q schemaLocation=%q/>\n", namespace, file)
}

func schemaDocument(namespace, body string) string {
	if namespace != "" {
		namespace = fmt.Sprintf(" xmlns=%q targetNamespace=%[1]q", namespace)
	}
	return fmt.Sprintf(`<?xml version="1.0" encoding="UTF-8"?>
<xs:schema xmlns:xs="http://www.w3.org/2001/XMLSchema" xmlns:kz=%q%s elementFormDefault="qualified">
%s</xs:schema>
`, KZNamespace, namespace, body)
}

// A schemaWriter collects the named types and groups of elements without and with the prefix kz.
type schemaWriter struct {
	plain, kz strings.Builder
	written   map[string]bool
}

// element returns the declaration of x, and writes the types that it needs.
func (w *schemaWriter) element(x schemaElement) string {
	name := strings.TrimPrefix(x[0].Name, "kz:")
	if slices.ContainsFunc(x, func(e *Entry) bool { return e.Type == Block }) {
		return fmt.Sprintf("<xs:element name=%q type=%q>%s</xs:element>\n", name, w.complexType(x), x.annotation())
	}
	return fmt.Sprintf("<xs:element name=%q>%s%s</xs:element>\n", name, x.annotation(), x.simpleType())
}

// complexType writes the type of a block, and returns its name. Its kz children form a group, which is the only way for
// XSD 1.0 to declare local elements of another namespace.
func (w *schemaWriter) complexType(x schemaElement) string {
	name := anchor.Replace(strings.TrimSpace(x[0].Parent + " " + x[0].Name))
	if w.written[name] {
		return name
	}
	w.written[name] = true
	var children, group, attributes string
	for _, c := range x.children() {
		if c[0].KZ() {
			group += "  " + w.element(c)
		} else {
			children += "  " + w.element(c)
		}
	}
	if x[0].KZ() && children != "" { // they have the namespace of the file, so each of its schemas declares them
		fmt.Fprintf(&w.plain, "<xs:group name=%q><xs:choice>\n%s</xs:choice></xs:group>\n", name, children)
		children = fmt.Sprintf("  <xs:group xmlns=\"\" ref=%q/>\n  <xs:group xmlns=%q ref=%[1]q/>\n", name, NS201606.URI())
	}
	if group != "" {
		fmt.Fprintf(&w.kz, "<xs:group name=%q><xs:choice>\n%s</xs:choice></xs:group>\n", name, group)
		children += fmt.Sprintf("  <xs:group ref=\"kz:%s\"/>\n", name)
	}
	if x[0].holds == configBlock {
		attributes = fmt.Sprintf("<xs:attribute ref=%q/>", kindAttribute)
	}
	out := &w.plain
	if x[0].KZ() {
		out = &w.kz
	}
	fmt.Fprintf(out, `<xs:complexType name=%q mixed="%t"><xs:choice minOccurs="0" maxOccurs="unbounded">
%s  <xs:any namespace=%q processContents="skip"/>
</xs:choice>%s</xs:complexType>
`, name, slices.ContainsFunc(x, func(e *Entry) bool { return e.Type != Block }), children, includeNamespace, attributes)
	return name
}

// A schemaElement has the rows of one name below one parent. XSD 1.0 cannot choose a type by a sibling, so the
// properties of all service types are merged, and so are the options of all login modules.
type schemaElement []*Entry

func (x schemaElement) children() (all []schemaElement) {
	for _, parent := range x {
		for _, e := range parent.possibleChildren() {
			if e.State == Refused || e.Until != 0 && e.Until < NS201606 {
				continue
			}
			if i := slices.IndexFunc(all, func(c schemaElement) bool { return c[0].Name == e.Name }); i >= 0 {
				all[i] = append(all[i], e)
			} else {
				all = append(all, schemaElement{e})
			}
		}
	}
	return all
}

// possibleChildren returns the rows that e can hold with any type, including those that [loader.relocateOptions] moves.
func (e *Entry) possibleChildren() (rows []*Entry) {
	var properties []*Entry
	for _, t := range serviceTypes {
		if t.properties != nil {
			properties = append(properties, t.properties.rows...)
		}
	}
	movable := func(from []*Entry, mayMove func(string) bool) []*Entry {
		return slices.DeleteFunc(slices.Clone(from), func(e *Entry) bool { return !mayMove(e.Name) })
	}
	switch e {
	case serviceBlock.row("properties"):
		return slices.Concat(properties, movable(acceptBlock.rows, hasOneSide), movable(connectBlock.rows, isConnectOption))
	case serviceBlock.row("accept-options"):
		return slices.Concat(acceptBlock.rows, movable(properties, hasOneSide))
	case serviceBlock.row("connect-options"):
		return slices.Concat(connectBlock.rows, movable(properties, isConnectOption))
	case poolBlock.row("properties"):
		return slices.Concat(poolPropertiesBlock.rows, movable(connectBlock.rows, isConnectOption))
	case poolBlock.row("connect-options"):
		return slices.Concat(connectBlock.rows, poolPropertiesBlock.rows)
	case moduleBlock.row("options"):
		for _, m := range moduleTypes {
			if b := moduleOptionBlocks[m]; b != nil {
				rows = append(rows, b.rows...)
			}
		}
	}
	if e.holds != nil {
		return e.holds.rows
	}
	return rows
}

// markup matches the Markdown of the reference. Its group is the text of a link.
var markup = regexp.MustCompile(`\[([^]]*)\]\([^)]*\)|\. †`)

func plainText(markdown string) string {
	return strings.ReplaceAll(markup.ReplaceAllString(markdown, "$1"), "`", "")
}

// annotation returns what an editor shows for x.
func (x schemaElement) annotation() string {
	var texts []string
	parents := make(map[string][]string)
	for _, e := range x {
		text := plainText(e.description()) + "."
		if slices.Contains([]ValueType{Size, Rate, Interval, Networks, PerPeriod, CacheControl}, e.Type) {
			text += " (" + e.forms() + ")"
		}
		if def := e.shownDefault(); def != "" {
			text += " Default: " + plainText(def) + "."
		}
		if e.State != Served {
			text += " It is " + e.Status() + "."
		}
		if parents[text] = append(parents[text], e.Parent); len(parents[text]) == 1 {
			texts = append(texts, text)
		}
	}
	for i, text := range texts {
		if len(texts) > 1 || strings.HasSuffix(x[0].Parent, " properties") {
			texts[i] = "In " + list(parents[text]) + ": " + text
		}
	}
	return "<xs:annotation><xs:documentation>" + html.EscapeString(strings.Join(texts, "\n")) + "</xs:documentation></xs:annotation>"
}

// simpleType returns the union of a parameter and the values of all rows.
func (x schemaElement) simpleType() string {
	var members []string
	for _, e := range x {
		m := e.schemaValues()
		if m == "" {
			return restriction("string", "")
		}
		if !slices.Contains(members, m) {
			members = append(members, m)
		}
	}
	return `<xs:simpleType><xs:union memberTypes="kz:parameter">` + strings.Join(members, "") + "</xs:union></xs:simpleType>"
}

// schemaValues returns the simple types of a row's values, or "" if it takes any text.
func (e *Entry) schemaValues() string {
	switch {
	case e == serviceBlock.row("type"):
		var names []string
		for _, t := range serviceTypes {
			if t.state != Refused {
				names = append(names, t.name)
			}
		}
		return e.schemaKeywords(names...)
	case e == moduleBlock.row("type"):
		return e.schemaKeywords(moduleTypes...)
	case e.syntax != nil:
	case e.Type == Switch:
		return e.schemaKeywords("enabled", "disabled")
	case e.Type == Enum:
		return e.schemaKeywords(e.Values...)
	case e.Type == Integer && e.High > 0:
		return restriction("integer", facets("minInclusive", e.Low)+facets("maxInclusive", e.High))
	case e.Type == Integer:
		return restriction("integer", facets("minInclusive", e.Low))
	}
	return ""
}

// schemaKeywords returns an enumeration, which editors offer, and a pattern for the other spellings of its words.
func (e *Entry) schemaKeywords(words ...string) string {
	var patterns []string
	for _, w := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(words, yes, no)))) {
		if slices.Contains(words, e.canonicalWord(w)) {
			patterns = append(patterns, letter.ReplaceAllStringFunc(regexp.QuoteMeta(w), func(c string) string {
				return "[" + strings.ToLower(c) + strings.ToUpper(c) + "]"
			}))
		}
	}
	return restriction("token", facets("enumeration", words...)) + restriction("token", facets("pattern", strings.Join(patterns, "|")))
}

var letter = regexp.MustCompile(`[a-zA-Z]`)

func restriction(base, facets string) string {
	return `<xs:simpleType><xs:restriction base="xs:` + base + `">` + facets + "</xs:restriction></xs:simpleType>"
}

func facets[T any](name string, values ...T) (text string) {
	for _, v := range values {
		text += "<xs:" + name + ` value="` + html.EscapeString(fmt.Sprint(v)) + `"/>`
	}
	return text
}
