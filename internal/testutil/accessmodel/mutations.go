package accessmodel

import (
	"fmt"
	"strings"
)

// A Mutation names one general way to change a request.
type Mutation string

// The mutations of paths, hosts and headers.
const (
	PercentEncoding Mutation = "percent-encoding"
	DoubleEncoding  Mutation = "double encoding"
	PathParameter   Mutation = "path parameter"
	ExtraSegment    Mutation = "extra segment"
	Backslash       Mutation = "backslash"
	PathCase        Mutation = "case of the path"
	SegmentSuffix   Mutation = "suffix of a segment"
	Truncation      Mutation = "truncated path"

	HostPort    Mutation = "port of the host"
	HostCase    Mutation = "case of the host"
	HostDot     Mutation = "dot in the host"
	AnotherHost Mutation = "another host"

	AbsoluteForm    Mutation = "absolute form"
	OldVersion      Mutation = "HTTP/1.0"
	ForwardedHost   Mutation = "forwarded host"
	ForgedIdentity  Mutation = "forged identity"
	ForgedAddress   Mutation = "forged address"
	WrongPassword   Mutation = "wrong password"
	DuplicateHeader Mutation = "duplicate header"
	StrayHandshake  Mutation = "stray handshake header"
	HopByHop        Mutation = "hop-by-hop header"
)

// A mutator applies a mutation. One that a list has twice is twice as likely.
type mutator struct {
	name  Mutation
	apply func(*draft)
}

// mutate applies as many mutators as one of counts says.
func (d *draft) mutate(mutators []mutator, counts ...int) {
	for range pick(d.recipe, counts...) {
		m := pick(d.recipe, mutators...)
		m.apply(d)
		d.Mutations = append(d.Mutations, m.name)
	}
}

var pathMutations = []mutator{
	{PercentEncoding, func(d *draft) { d.encodeByte("%") }},
	{PercentEncoding, func(d *draft) { d.encodeByte("%") }},
	{DoubleEncoding, func(d *draft) { d.encodeByte("%25") }},
	{PathParameter, func(d *draft) { d.insert(d.boundary(), ";"+d.junk()) }},
	{PathParameter, func(d *draft) { d.insert(d.boundary(), "/;"+d.junk()) }},
	{ExtraSegment, func(d *draft) {
		d.insert(d.boundary(), d.recipe.Pick("/", "/", "/.", "/x/..", "/..", "/...", "/%20", "//x"))
	}},
	{Backslash, (*draft).replaceSlash},
	{PathCase, (*draft).changeCase},
	{PathCase, (*draft).changeCase},
	{SegmentSuffix, func(d *draft) { d.insert(d.boundary(), d.recipe.Pick(".", "..", "%20", ".%20", d.junk())) }},
	{Truncation, func(d *draft) { d.path = d.path[:max(d.boundary(), 1)] }},
}

// boundary chooses the index of a slash in the path, or its end.
func (d *draft) boundary() int {
	var places []int
	for i := range len(d.path) {
		if d.path[i] == '/' {
			places = append(places, i)
		}
	}
	return pick(d.recipe, append(places, len(d.path))...)
}

// insert keeps the leading slash, without which a target is no path.
func (d *draft) insert(at int, text string) {
	if d.path = d.path[:at] + text + d.path[at:]; d.path[0] != '/' {
		d.path = "/" + d.path
	}
}

// delimiters are the characters that mean something to some parser of URLs or file names.
const delimiters = "/\\;?#&=%.:@+, \t\n\x00"

// junk chooses a short text of words, delimiters and arbitrary bytes, with or without escapes.
func (d *draft) junk() (text string) {
	r := d.recipe
	for range pick(r, 0, 1, 1, 1, 2, 3) {
		switch r.Intn(8) {
		case 0, 1:
			text += r.Pick("a", "v=1", "x.css", "admin", "..")
		case 2:
			text += string(rune('!' + r.Intn('~'-'!'+1)))
		case 3:
			text += fmt.Sprintf("%%%02X", r.Intn(256))
		default:
			text += fmt.Sprintf("%s%02X", r.Pick("%", "%", "%", "%25"), delimiters[r.Intn(len(delimiters))])
		}
	}
	return text
}

// encodeByte escapes a byte after the leading slash. Half of the time that is no letter, since most bytes are.
func (d *draft) encodeByte(percent string) {
	var places []int
	skipsLetters := d.recipe.Bool()
	for i := 1; i < len(d.path); i++ {
		if c := d.path[i] | 0x20; !skipsLetters || c < 'a' || c > 'z' {
			places = append(places, i)
		}
	}
	if len(places) > 0 {
		i := pick(d.recipe, places...)
		d.path = d.path[:i] + percent + fmt.Sprintf(d.recipe.Pick("%02X", "%02x"), d.path[i]) + d.path[i+1:]
	}
}

func (d *draft) replaceSlash() {
	i, backslash := d.boundary(), d.recipe.Pick(`\`, "%5C")
	if i > 0 && i < len(d.path) {
		d.path = d.path[:i] + d.path[i+1:]
	}
	d.insert(i, backslash)
}

// otherCases are the letters outside of ASCII whose upper or lower case is inside.
var otherCases = []Field{{"s", "%C5%BF"}, {"k", "%E2%84%AA"}, {"i", "%C4%B1"}, {"i", "%C4%B0"}}

func (d *draft) changeCase() {
	if oneIn(d.recipe, 5) {
		letter := pick(d.recipe, otherCases...)
		d.path = strings.Replace(d.path, letter.Name, letter.Value, 1)
		return
	}
	d.path = d.upperCase(d.path)
}

// upperCase changes the case of a part of an ASCII text.
func (d *draft) upperCase(text string) string {
	from := d.recipe.Intn(len(text)+1) / 2
	to := len(text) - d.recipe.Intn(len(text)-from+1)/2
	return text[:from] + strings.ToUpper(text[from:to]) + text[to:]
}

var hostMutations = []mutator{
	{HostPort, func(d *draft) { d.port = d.anyPort() }},
	{HostPort, func(d *draft) { d.port = d.anyPort() }},
	{HostCase, func(d *draft) { d.name = d.upperCase(d.name) }},
	{HostDot, func(d *draft) {
		d.name = d.recipe.Pick(d.name+".", d.name+".", d.name+"..", "."+d.name, strings.Replace(d.name, ".", "..", 1))
	}},
	{AnotherHost, func(d *draft) { d.name = d.anyName() }},
}

func (d *draft) anyName() string { return d.nameAt(d.recipe.Pick(acceptHosts...)) }

func (d *draft) anyPort() string {
	return d.recipe.Pick("", ":", ":80", ":443", fmt.Sprint(":", d.recipe.Intn(256)), fmt.Sprint(":0", d.config.Port))
}

func (d *draft) anyAuthority() string {
	own := fmt.Sprint(":", d.config.Port)
	return d.anyName() + d.recipe.Pick(own, own, d.anyPort())
}

// No client has this name or role.
const forgedUser, forgedRole = "mallory", "owner"

var headerMutations = []mutator{
	{AbsoluteForm, func(d *draft) { d.Authority = d.recipe.Pick(d.Host, d.Host, d.anyAuthority()) }},
	{OldVersion, func(d *draft) { d.Version, d.IsChunked, d.Host = HTTP10, false, d.recipe.Pick(d.Host, "") }},
	{ForwardedHost, (*draft).forwardHost},
	{ForwardedHost, (*draft).forwardHost},
	{ForgedIdentity, (*draft).forgeIdentity},
	{ForgedIdentity, (*draft).forgeIdentity},
	{ForgedAddress, func(d *draft) {
		d.Header = append(d.Header, pick(d.recipe, Header{{"X-Forwarded-For", officeAddress}, {"X-Real-IP", officeAddress}, {"Forwarded", "for=" + officeAddress}}...))
	}},
	{WrongPassword, func(d *draft) { d.Header.add("Authorization", basic(superuser, "guess")) }},
	{DuplicateHeader, (*draft).duplicateHeader},
	{StrayHandshake, (*draft).addHandshakeHeader},
	{StrayHandshake, (*draft).addHandshakeHeader},
	{HopByHop, func(d *draft) {
		d.Header.add("Connection", d.recipe.Pick(userHeader, "Origin", "X-Origin", "X-Forwarded-Host", "Host"))
	}},
}

func (d *draft) forwardHost() {
	r, host := d.recipe, d.anyAuthority()
	switch r.Intn(6) {
	case 1:
		d.claimRelay(host)
	case 3:
		d.Header.add("X-Forwarded-Host", host+", "+d.anyAuthority())
	case 4:
		d.Header.add("X_Forwarded_Host", host)
	case 5:
		d.Header.add("Forwarded", forwardedElement(host))
	default:
		d.Header.add("X-Forwarded-Host", host)
	}
}

// forgeIdentity lies to the backend about the user, or to the login server about the request.
func (d *draft) forgeIdentity() {
	d.Header = append(d.Header, pick(d.recipe, Header{
		{userHeader, forgedUser}, {userHeader, forgedUser}, {"remote-USER", forgedUser}, {"Remote_User", forgedUser}, {"Remote.User", forgedUser},
		{rolesHeader, forgedRole}, {"X-Forwarded-Uri", "/site.css"}, {"X-Forwarded-Method", "GET"},
	}...))
}

func (d *draft) duplicateHeader() {
	switch f := pick(d.recipe, append(Header{{"Host", d.Host}}, d.Header...)...); f.Name {
	case "Host":
		d.Header.add(f.Name, d.anyAuthority())
	case "Origin", "X-Origin":
		d.Header.add(f.Name, d.origin())
	default:
		d.Header = append(d.Header, f)
	}
}

func (d *draft) addHandshakeHeader() {
	d.Header = append(d.Header, pick(d.recipe, append(Header{{"Sec-WebSocket-Key", "x"}, {"Upgrade", "h2c"}}, handshakeHeader...)...))
}
