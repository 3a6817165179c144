package conf

// protectingVariables are those of [Options].FilelessVariables that restrict clients, with the options that do the same
// in a file.
var protectingVariables = map[string]string{
	"KZFAST_FORWARD_AUTH":         forwardAuthURL,
	"KZFAST_FORWARD_AUTH_HEADERS": forwardAuthHeaders,
	"KZFAST_PAGES":                "allow-origin",
	"KZFAST_PAGES_METHODS":        "allow-methods",
	"KZFAST_GRACE_CREDENTIALS":    "kz:client.credentials",
}

// noteIgnoredVariables points out those of [Options].FilelessVariables that the file does not read. It omits their
// values, which may hold secrets. One that restricts clients is an error.
func (l *loader) noteIgnoredVariables() {
	for _, name := range l.o.FilelessVariables {
		switch option := protectingVariables[name]; {
		case l.params.imported[name]:
		case option != "":
			l.errorf(l.root.pos, "KZ-10", "%s protects nothing, because it only configures a gateway without a file; write <%s>${%[1]s}</%[2]s> in this file, or unset the variable", name, option)
		default:
			l.notef(Pos{File: l.file}, "%s is ignored, because it only configures a gateway without a file; write the setting in this file, or unset the variable", name)
		}
	}
}
