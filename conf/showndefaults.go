package conf

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// A writtenBlock is an element of the file that has values, with the path of their [Setting].
type writtenBlock struct {
	path string
	*block
}

// otherBlocks returns the blocks whose options have only one default, such as those of realms and of the cluster.
func (l *loader) otherBlocks() (all []writtenBlock) {
	seen := make(map[*node]bool)
	for _, v := range l.leaves {
		end := strings.LastIndexByte(v.path, '/')
		if v.entry == nil || end < 0 || seen[v.parent] || v.parent.name == "properties" {
			continue
		}
		if b := v.entry.in; b != serviceBlock && b != acceptBlock && b != connectBlock && b != gatewayBlock {
			seen[v.parent], all = true, append(all, writtenBlock{v.path[:end], b})
		}
	}
	return all
}

// DefaultSettings returns the options that the file does not set, with the values that are in effect. It omits those
// that have no default, or no effect on their service. They are not part of [Config.Settings], which members compare.
func (c *Config) DefaultSettings() []Setting {
	d := defaultsList{written: make(map[string]bool)}
	for _, s := range c.Settings {
		d.written[s.Path] = true
	}
	d.add("kz:gateway", gatewayBlock, nil, reflect.ValueOf(c.Gateway))
	for _, s := range c.Services {
		if i := slices.IndexFunc(serviceTypes, func(t *serviceType) bool { return t.name == s.Type }); i >= 0 && s.Site == nil && s.Tolerated == "" {
			d.addService(s, serviceTypes[i])
		}
	}
	for _, p := range c.Pools {
		d.add(p.Service.SettingsPath()+"/properties", poolPropertiesBlock, cmp.Or(p.Prober(), p.Service), reflect.ValueOf(*p.Service.Upstream()))
	}
	for _, b := range c.otherBlocks {
		d.add(b.path, b.block, nil, reflect.Value{})
	}
	return d.list
}

type defaultsList struct {
	written map[string]bool // by path
	list    []Setting
}

func (d *defaultsList) addService(s *Service, t *serviceType) {
	path := "service " + s.Name
	d.add(path, serviceBlock, s, reflect.Value{})
	all := reflect.ValueOf(s.Properties)
	for i := range all.NumField() {
		if p := all.Field(i); !p.IsNil() {
			d.add(path+"/properties", t.properties, s, p.Elem())
		}
	}
	d.add(path+"/accept-options", acceptBlock, s, reflect.ValueOf(s.AcceptOptions))
	if len(s.Connects) > 0 {
		d.add(path+"/connect-options", connectBlock, s, reflect.ValueOf(s.ConnectOptions))
	}
}

// add lists the defaults of one block. s is nil outside services. model is the struct that the block has filled, if
// known.
func (d *defaultsList) add(path string, b *block, s *Service, model reflect.Value) {
	isSet := make(map[string]bool)
	for _, e := range b.rows {
		if d.written[path+"/"+e.Name] || s != nil && d.written["service-defaults/"+b.name+"/"+e.Name] || d.isOfPool(s, b, e) {
			isSet[e.canonical()] = true
		}
	}
	for _, e := range b.rows {
		isOutOfScope := s != nil && slices.ContainsFunc(e.scopes, func(c scope) bool { return !c.includes(s) })
		if isSet[e.Name] || e.Alias != "" || e.State != Served || isOutOfScope || e.shownDefault() == "" {
			continue
		}
		value := e.shownPlainDefault()
		if model.IsValid() && len(b.fields.byTag[e.Name]) == 1 { // with two fields, both defaults are in use
			value = e.defaultIn(model.FieldByIndex(b.fields.byTag[e.Name][0].index))
		}
		d.list = append(d.list, Setting{Path: path + "/" + e.Name, Value: cmp.Or(plainText(value), none)})
	}
}

// isOfPool reports whether the option e of a block of s is listed with the pool of s.
func (d *defaultsList) isOfPool(s *Service, b *block, e *Entry) bool {
	switch {
	case s == nil || !s.UsesPool() || b == poolPropertiesBlock:
		return false
	case b == connectBlock:
		return d.written[s.Pool.Service.SettingsPath()+"/"+b.name+"/"+e.Name]
	}
	return poolPropertiesBlock.row(e.Name) != nil
}

// defaultIn returns the text for the final value of a row's field, which the kind of file, another option or a variable may
// have decided.
func (e *Entry) defaultIn(field reflect.Value) string {
	original, _ := e.parse(e.Default)
	if reflect.DeepEqual(original, field.Interface()) || e.Default == "" && field.IsZero() {
		return cmp.Or(e.Unset, e.Default)
	}
	texts := []string{e.exception.value}
	for _, c := range e.conditional {
		texts = append(texts, c.value)
	}
	if e.original != nil {
		if field.IsZero() && *e.original == "" {
			return "unset"
		}
		texts = append(texts, *e.original)
	}
	if e.Type == Switch {
		texts = append(texts, "enabled", "disabled")
	}
	for _, text := range append(texts, e.Values...) {
		if value, ok := e.parse(text); ok && text != "" && reflect.DeepEqual(value, field.Interface()) {
			return text
		}
	}
	return cmp.Or(fmt.Sprint(field.Interface()), e.Default)
}
