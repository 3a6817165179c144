package conf

import (
	"reflect"
	"strings"
)

// A ReloadClass says when a change of an option needs a new process. The zero value is for an option that a reload always
// applies in place. An option can be in several classes.
type ReloadClass uint8

// The classes, by what outlasts a reload and was built from the option.
const (
	NewProcess             ReloadClass = 1 << iota // the event loops, the operators' sockets or the cluster membership
	NewProcessForAdmission                         // the membership of a cluster without a key
	NewProcessForTunnels                           // the tunnels of an endpoint
	NewProcessForUDP                               // a UDP socket, since two cannot share a port
)

// reloadConditions complete "A change needs a new process" in the manual.
var reloadConditions = []struct {
	class ReloadClass
	text  string
}{
	{NewProcess, ""},
	{NewProcessForAdmission, "if it alters who may join the cluster"},
	{NewProcessForTunnels, "if it alters or removes an existing tunnel endpoint or its names"},
	{NewProcessForUDP, "if it alters the address or interface of a UDP port that stays open"},
}

// needs marks a row whose change a running process cannot apply.
func (e Entry) needs(class ReloadClass) Entry { e.Reload = class; return e }

// sentence describes the classes of a row for the reference.
func (c ReloadClass) sentence() string {
	var conditions []string
	for _, x := range reloadConditions {
		if c&x.class != 0 {
			conditions = append(conditions, x.text)
		}
	}
	return strings.TrimSpace("A change needs a [new process](../zero-downtime.md#settings-that-need-a-new-process) " + strings.Join(conditions, ", or "))
}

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

// Changed returns the name of the first option of a class in which two versions of a struct of this package differ, or "".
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
