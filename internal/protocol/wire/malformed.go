package wire

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/ident"
)

// ReplaceMalformed applies [ident.Text] to the strings of a request that has just been decoded.
//
// Group ids and transactional ids keep their bytes. Only their coordinator knows whether it has
// state under these bytes, so it replaces them itself. A response repeats such an id as it was
// sent, because clients look their answer up by it.
func ReplaceMalformed(req kmsg.Request) {
	eachString(reflect.ValueOf(req), "", func(field string, v reflect.Value) {
		switch field {
		case "Group", "Groups", "GroupID", "GroupIDs", "TransactionalID", "TransactionalIDs", "CoordinatorKey", "CoordinatorKeys":
		default:
			s := reflect.Indirect(v)
			s.SetString(ident.Text(s.String()))
		}
	})
}
