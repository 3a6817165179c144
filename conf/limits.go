package conf

import "fmt"

// A limit is the most that a configuration may have of something. docs/reference/limits.md lists them by
// their names.
type limit struct {
	name   string
	most   int
	remedy string
}

var (
	fileSize     = limit{"file size", 8 << 20, "take out what is no configuration, or split it into several members"}
	elementCount = limit{"elements", 300_000, "split it into several members"}
	nesting      = limit{"nesting", 64, "no configuration needs that"}
	serviceCount = limit{"services", 10_000, "split them over several members"}
	userCount    = limit{"users", 50_000, "keep so many in a directory, and ask it with a login module of type ldap or kz:http"}
	includeDepth = limit{"includes", 16, "include the file further out"}
)

// exceeded is the message for a configuration that has more.
func (l limit) exceeded() string {
	return fmt.Sprintf("the limit %q is %s, and there is more; %s", l.name, l.size(), l.remedy)
}

func (l limit) size() string {
	if l == fileSize {
		return fmt.Sprintf("%d MB", l.most>>20)
	}
	return fmt.Sprint(l.most)
}
