package acls

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/auth/acl"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// pattern is a resource pattern, or a filter for them.
type pattern struct {
	kind        kmsg.ACLResourceType
	name        string
	patternType kmsg.ACLResourcePatternType
}

func (p pattern) String() string {
	return fmt.Sprintf("ResourcePattern(resourceType=%s, name=%s, patternType=%s)", p.kind, p.name, p.patternType)
}

// entry allows or denies one operation for a principal and a host.
type entry struct {
	principal, host string
	op              kmsg.ACLOperation
	permission      kmsg.ACLPermissionType
}

func (e entry) String() string {
	return fmt.Sprintf("(principal=%s, host=%s, operation=%s, permissionType=%s)",
		e.principal, e.host, acl.OperationName(e.op), e.permission)
}

// resource is a resource pattern with its access control entries.
type resource struct {
	pattern
	entries []entry
}

var theCluster = pattern{kmsg.ACLResourceTypeCluster, acl.ClusterName, kmsg.ACLResourcePatternTypeLiteral}

// resources returns the resources and entries that the options specify. The result can be empty
// only with --list.
func (f *options) resources() ([]resource, error) {
	patterns, err := f.patterns()
	if err != nil || f.list.Seen() {
		return plain(patterns), err
	}
	if f.add.Seen() && !isSpecific(f.patternType()) {
		return nil, tool.Usagef("A '--resource-pattern-type' value of '%s' is not valid when adding acls.", f.patternType())
	}
	if len(patterns) == 0 {
		return nil, tool.Usagef(
			"You must provide at least one resource: --topic <topic> or --cluster or --group <group> or --delegation-token <Delegation Token ID>")
	}
	var all []resource
	for _, p := range patterns {
		ops, err := f.operations(p)
		if err != nil {
			return nil, err
		}
		if len(ops) == 0 { // For example, --producer implies no operation on a group.
			continue
		}
		entries, err := f.entries(ops)
		if err != nil {
			return nil, err
		}
		if f.add.Seen() && len(entries) == 0 {
			return nil, tool.Usagef("You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.")
		}
		all = append(all, resource{p, entries})
	}
	return all, nil
}

func plain(patterns []pattern) []resource {
	all := make([]resource, len(patterns))
	for i, p := range patterns {
		all[i].pattern = p
	}
	return all
}

func isSpecific(t kmsg.ACLResourcePatternType) bool {
	return t == kmsg.ACLResourcePatternTypeLiteral || t == kmsg.ACLResourcePatternTypePrefixed
}

// patternType parses --resource-pattern-type. It returns UNKNOWN for an invalid value;
// options.patterns reports the error.
func (f *options) patternType() kmsg.ACLResourcePatternType {
	t, _ := kmsg.ParseACLResourcePatternType(f.pattern.Value())
	return t
}

func (f *options) patterns() ([]pattern, error) {
	t := f.patternType()
	if t == kmsg.ACLResourcePatternTypeUnknown {
		return nil, tool.Usagef("Cannot parse argument '%s' of option resource-pattern-type: it is one of any, match, literal, prefixed",
			f.pattern.Value())
	}
	var all []pattern
	for _, o := range []struct {
		flag *tool.Flag
		kind kmsg.ACLResourceType
	}{
		{f.topic, kmsg.ACLResourceTypeTopic}, {f.group, kmsg.ACLResourceTypeGroup},
		{f.transactionalID, kmsg.ACLResourceTypeTransactionalId},
		{f.delegationToken, kmsg.ACLResourceTypeDelegationToken}, {f.user, kmsg.ACLResourceTypeUser},
	} {
		if !o.flag.Seen() {
			continue
		}
		for _, name := range o.flag.Values() {
			if p := (pattern{o.kind, strings.TrimSpace(name), t}); !slices.Contains(all, p) {
				all = append(all, p)
			}
		}
	}
	for _, name := range f.subject.Values() {
		p := subjectPattern(name, t)
		// An empty subject name, used as a prefix, would match all subjects.
		if p.name == acl.SubjectPrefix && !strings.Contains(name, "*") {
			return nil, tool.Usagef("--subject needs a name, or '*' for all subjects")
		}
		if !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	if t == kmsg.ACLResourcePatternTypeLiteral && (f.cluster.Seen() || f.idempotent.Seen()) {
		all = append(all, theCluster)
	}
	return all, nil
}

// The operations that --producer and --consumer stand for, by the type of the resource.
var (
	producing = map[kmsg.ACLResourceType][]kmsg.ACLOperation{
		kmsg.ACLResourceTypeTopic:           {kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe, kmsg.ACLOperationCreate},
		kmsg.ACLResourceTypeTransactionalId: {kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe},
	}
	consuming = map[kmsg.ACLResourceType][]kmsg.ACLOperation{
		kmsg.ACLResourceTypeTopic: {kmsg.ACLOperationRead, kmsg.ACLOperationDescribe},
		kmsg.ACLResourceTypeGroup: {kmsg.ACLOperationRead},
	}
)

// operations returns the operations that the options specify for one resource.
func (f *options) operations(p pattern) ([]kmsg.ACLOperation, error) {
	var ops []kmsg.ACLOperation
	add := func(more ...kmsg.ACLOperation) {
		for _, op := range more {
			if !slices.Contains(ops, op) {
				ops = append(ops, op)
			}
		}
	}
	if f.producer.Seen() {
		add(producing[p.kind]...)
		if f.idempotent.Seen() && p == theCluster {
			add(kmsg.ACLOperationIdempotentWrite)
		}
	}
	if f.consumer.Seen() {
		add(consuming[p.kind]...)
	}
	if f.producer.Seen() || f.consumer.Seen() {
		return ops, nil
	}
	for _, word := range f.operation.Values() {
		op := operationOf(word)
		if op != kmsg.ACLOperationAll && !slices.Contains(acl.Operations[p.kind], op) {
			names := []string{}
			for _, op := range acl.Operations[p.kind] {
				names = append(names, acl.OperationName(op))
			}
			return nil, tool.Usagef("ResourceType %s only supports operations [%s, ALL]", p.kind, strings.Join(names, ", "))
		}
		add(op)
	}
	return ops, nil
}

// operationOf parses the name of an operation, ignoring case and underscores.
func operationOf(word string) kmsg.ACLOperation {
	word = strings.ReplaceAll(strings.TrimSpace(word), "_", "")
	for op, name := range operationWords {
		if strings.EqualFold(name, word) {
			return op
		}
	}
	return kmsg.ACLOperationUnknown
}

// entries returns an entry for each combination of the given operations with the principals and
// hosts in the options.
func (f *options) entries(ops []kmsg.ACLOperation) ([]entry, error) {
	var all []entry
	for _, o := range []struct {
		principals, hosts *tool.Flag
		permission        kmsg.ACLPermissionType
	}{{f.allowPrincipal, f.allowHost, kmsg.ACLPermissionTypeAllow}, {f.denyPrincipal, f.denyHost, kmsg.ACLPermissionTypeDeny}} {
		if !o.principals.Seen() {
			continue
		}
		hosts := []string{"*"}
		if o.hosts.Seen() {
			hosts = o.hosts.Values()
		}
		for _, principal := range o.principals.Values() {
			principal = strings.TrimSpace(principal)
			if !strings.Contains(principal, ":") {
				return nil, tool.Failure(f.io, "Error while executing ACL command: ",
					fmt.Errorf("expected a string in format principalType:principalName but got %s", principal))
			}
			for _, host := range hosts {
				for _, op := range ops {
					if e := (entry{principal, strings.TrimSpace(host), op, o.permission}); !slices.Contains(all, e) {
						all = append(all, e)
					}
				}
			}
		}
	}
	return all, nil
}
