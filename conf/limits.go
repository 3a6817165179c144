package conf

import "fmt"

// A limit bounds one quantity in a configuration. docs/reference/limits.md lists the limits by name.
type limit struct {
	name   string
	max    int
	remedy string
}

var (
	fileSize     = limit{"file size", 8 << 20, "remove what is not configuration, or split it across several members"}
	elementCount = limit{"elements", 300_000, "split it into several members"}
	nesting      = limit{"nesting", 64, "no configuration needs that"}
	serviceCount = limit{"services", 10_000, "split them over several members"}
	userCount    = limit{"users", 50_000, "keep that many users in a directory, and query it with a login module of type ldap or kz:http"}
	includeDepth = limit{"includes", 16, "include the file from a higher level"}
)

// exceeded returns the message for a configuration that is over the limit.
func (l limit) exceeded() string {
	return fmt.Sprintf("the limit %q of %s is exceeded; %s", l.name, l.size(), l.remedy)
}

func (l limit) size() string {
	if l == fileSize {
		return fmt.Sprintf("%d MB", l.max>>20)
	}
	return fmt.Sprint(l.max)
}
