package controller

import (
	"strings"

	"gregor/internal/metadata"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// aclRequest builds a CreateACLs or DeleteACLs request from lines like "TOPIC orders LITERAL
// User:ann * READ ALLOW". A dash stands for an unset string. An unrecognized enum name becomes
// UNKNOWN.
func aclRequest(d *datadriven.TestData) kmsg.Request {
	create, remove := kmsg.NewPtrCreateACLsRequest(), kmsg.NewPtrDeleteACLsRequest()
	create.Version, remove.Version = 3, 3
	if mirror := text(d, "mirror", ""); mirror != "" {
		metadata.SetMirror(&create.UnknownTags, mirror)
	}
	for line := range strings.Lines(d.Input) {
		w := strings.Fields(line)
		kind, _ := kmsg.ParseACLResourceType(w[0])
		pattern, _ := kmsg.ParseACLResourcePatternType(w[2])
		op, _ := kmsg.ParseACLOperation(w[5])
		permission, _ := kmsg.ParseACLPermissionType(w[6])
		texts := [3]*string{}
		plain := [3]string{}
		for i, text := range []string{w[1], w[3], w[4]} {
			if text != "-" {
				texts[i], plain[i] = &text, text
			}
		}
		create.Creations = append(create.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kind, ResourceName: plain[0], ResourcePatternType: pattern,
			Principal: plain[1], Host: plain[2], Operation: op, PermissionType: permission,
		})
		remove.Filters = append(remove.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: kind, ResourceName: texts[0], ResourcePatternType: pattern,
			Principal: texts[1], Host: texts[2], Operation: op, PermissionType: permission,
		})
	}
	if d.Cmd == "create-acls" {
		return create
	}
	return remove
}
