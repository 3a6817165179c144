package conf

import (
	"errors"
	"fmt"
)

// CheckOption returns the error that a configuration would get for this value of the named option, or nil.
func CheckOption(name, value string) error {
	for _, e := range Registry() {
		if e.Name != name {
			continue
		}
		if fault, _ := e.fault(e.canonicalWord(value)); fault != "" {
			return errors.New(fault)
		}
		return nil
	}
	return fmt.Errorf("there is no option <%s>", name)
}
