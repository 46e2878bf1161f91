package group

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// storedID returns the id under which the machine keeps the group that a request names.
func (m *Machine) storedID(id string) string { return m.spellings.Resolve(id, m.hasGroup) }

func (m *Machine) hasGroup(id string) bool { return m.groups[id] != nil || m.epochGroups[id] != nil }

// withGroup returns a copy of a request about one group, with another group id. The sender may
// still read the request itself.
func withGroup(req kmsg.Request, id string) kmsg.Request {
	original := reflect.ValueOf(req).Elem()
	changed := reflect.New(original.Type()).Elem()
	changed.Set(original)
	changed.FieldByNameFunc(func(name string) bool { return name == "Group" || name == "GroupID" }).SetString(id)
	return changed.Addr().Interface().(kmsg.Request)
}
