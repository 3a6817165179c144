package conf

import "reflect"

// A ReloadClass says when a change of an option needs a new process. The zero value is for an option that a reload
// always applies in place. An option can be in several classes.
type ReloadClass uint8

// The classes, by what outlasts a reload and was built from the option.
const (
	NewProcess             ReloadClass = 1 << iota // the event loops, the operators' sockets or the cluster membership
	NewProcessForAdmission                         // the membership of a cluster without a key
	NewProcessForTunnels                           // the tunnels of an endpoint
	NewProcessForUDP                               // a UDP socket, since two cannot share a port
)

// needs marks a row whose change a running process cannot apply.
func (e Entry) needs(class ReloadClass) Entry { e.Reload = class; return e }

// reloadClasses has the classes of each option's name.
var reloadClasses = func() map[string]ReloadClass {
	classes := make(map[string]ReloadClass)
	for _, e := range Registry() {
		classes[e.Name] |= e.Reload
	}
	return classes
}()

// Includes reports whether the option that a struct field names in its tag is in the class.
func (c ReloadClass) Includes(tag reflect.StructTag) bool {
	name, _ := optionOf(tag)
	return reloadClasses[name]&c != 0
}

// Changed returns the name of the first option of a class in which two versions of a struct of this package differ, or
// "".
func Changed[T any](class ReloadClass, old, next *T) string {
	return changed(class, reflect.ValueOf(old).Elem(), reflect.ValueOf(next).Elem())
}

func changed(class ReloadClass, old, next reflect.Value) string {
	for i := range old.NumField() {
		switch f := old.Type().Field(i); {
		case class.Includes(f.Tag):
			if !reflect.DeepEqual(old.Field(i).Interface(), next.Field(i).Interface()) {
				name, _ := optionOf(f.Tag)
				return name
			}
		case f.Type.Kind() == reflect.Struct:
			if name := changed(class, old.Field(i), next.Field(i)); name != "" {
				return name
			}
		}
	}
	return ""
}
