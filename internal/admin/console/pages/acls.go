package pages

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/admin/spec"
	"gregor/internal/auth/acl"
	"gregor/internal/metadata"
)

const noAuthorizer = "This cluster has no authorizer, so everybody may do everything. For ACLs, set authorizer.class.name on all nodes."

type entry = metadata.AccessControlEntryRecord

// entries returns all ACLs. The protocol does not expose ACL ids, so each id is a hash of the ACL's
// content.
func entries(ctx context.Context, r *Request) (all []*entry, err error) {
	req := kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
	resp, err := req.RequestWith(ctx, r.Kafka)
	if err != nil {
		return nil, err
	}
	for _, on := range resp.Resources {
		for _, a := range on.ACLs {
			e := &entry{
				ResourceType: int8(on.ResourceType), ResourceName: on.ResourceName, PatternType: int8(on.ResourcePatternType),
				Principal: a.Principal, Host: a.Host, Operation: int8(a.Operation), PermissionType: int8(a.PermissionType),
			}
			sum := sha256.Sum256(e.AppendTo(nil, 0))
			copy(e.ID[:], sum[:])
			all = append(all, e)
		}
	}
	slices.SortFunc(all, acl.Compare)
	return all, cluster.Refusal(resp.ErrorCode, resp.ErrorMessage)
}

func entryID(e *entry) string { return hex.EncodeToString(e.ID[:]) }

func (r *Request) entry(ctx context.Context) (*entry, error) {
	all, err := entries(ctx, r)
	if i := slices.IndexFunc(all, func(e *entry) bool { return entryID(e) == r.Query.Get("id") }); i >= 0 {
		return all[i], err
	}
	return nil, cmp.Or(err, missing("ACL", r.Query.Get("id")))
}

func resourceOf(e *entry) string {
	kind := strings.ToLower(kmsg.ACLResourceType(e.ResourceType).String())
	switch {
	case e.PatternType == int8(kmsg.ACLResourcePatternTypePrefixed):
		return "any " + kind + " that begins with " + e.ResourceName
	case e.ResourceName == "*":
		return "any " + kind
	}
	return kind + " " + e.ResourceName
}

func operationOf(e *entry) string { return acl.OperationName(kmsg.ACLOperation(e.Operation)) }

func allows(e *entry) bool { return e.PermissionType == int8(kmsg.ACLPermissionTypeAllow) }

func sentence(e *entry) string {
	verb, host := "may not", e.Host
	if allows(e) {
		verb = "may"
	}
	if host == "*" {
		host = "any host"
	}
	return fmt.Sprintf("%s %s %s on %s from %s", e.Principal, verb, operationOf(e), resourceOf(e), host)
}

func verdict(allowed bool) view.Cell {
	if allowed {
		return view.Text("allowed").As(view.Good)
	}
	return view.Text("denied").As(view.Bad)
}

func resourceChoice(value string) view.Field {
	return view.Choice("type", "Resource type", value, "topic", "group", "cluster", "transactional_id", "delegation_token", "user")
}

func acls(ctx context.Context, r *Request, p *view.Page) error {
	all, err := entries(ctx, r)
	if errors.Is(err, kerr.SecurityDisabled) {
		p.Add(view.Section{Note: noAuthorizer})
		return nil
	} else if err != nil {
		return err
	}
	table := view.Paged(r.Query, "ACLs", "Principal, Permission, Operation, Resource, Host, Action", all, func(e *entry) view.Row {
		return view.Row{
			view.Text(e.Principal).To("/access", "principal", e.Principal), verdict(allows(e)), view.Text(operationOf(e)),
			view.Text(resourceOf(e)), view.Text(e.Host), view.Label("Delete").To("/acl", "id", entryID(e)),
		}
	})
	p.Add(view.Section{Table: table},
		view.Act("create-acl", "Add ACL",
			"An ACL that denies wins over all that allow. For a subject, name the topic "+acl.SubjectPrefix+"NAME.",
			view.Input("principal", "Principal", "", "User:alice"), view.Choice("permission", "Permission", "", "allow", "deny"),
			view.Choice("operation", "Operation", "READ", operationNames()...), resourceChoice(""),
			view.Input("resource", "Resource name", "", "orders, or *"), view.Choice("pattern", "Name is", "", "literal", "prefixed"),
			view.Input("host", "Host", "*", "")))
	return nil
}

// operationNames returns the names of the ACL operations in numeric order, starting at ALL.
func operationNames() (names []string) {
	for op := kmsg.ACLOperationAll; op <= acl.TwoPhaseCommit; op++ {
		names = append(names, acl.OperationName(op))
	}
	return names
}

func createACL(ctx context.Context, r *Request) error {
	c := kmsg.CreateACLsRequestCreation{
		ResourceName: r.field("resource"),
		Principal:    r.field("principal"),
		Host:         cmp.Or(r.field("host"), "*"),
	}
	operation := slices.Index(operationNames(), r.field("operation"))
	if operation < 0 || c.ResourceType.UnmarshalText([]byte(r.field("type"))) != nil ||
		c.ResourcePatternType.UnmarshalText([]byte(r.field("pattern"))) != nil ||
		c.PermissionType.UnmarshalText([]byte(r.field("permission"))) != nil {
		return invalid("choose the permission, the operation and the kind of resource from the lists")
	}
	c.Operation = kmsg.ACLOperationAll + kmsg.ACLOperation(operation)
	if c.ResourceType == kmsg.ACLResourceTypeCluster {
		c.ResourceName = cmp.Or(c.ResourceName, acl.ClusterName)
	}
	if err := spec.CheckACL(c); err != nil {
		return invalid("the ACL is not added, because %v", err)
	}
	resp, err := (&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{c}}).RequestWith(ctx, r.Kafka)
	if err != nil {
		return err
	}
	return cluster.Refusal(resp.Results[0].ErrorCode, resp.Results[0].ErrorMessage)
}

func oneACL(ctx context.Context, r *Request, p *view.Page) error {
	e, err := r.entry(ctx)
	if err == nil {
		p.Title = "ACL"
		p.Add(view.Act("delete-acl", "Delete ACL", sentence(e)).Confirmed(e.Principal))
	}
	return err
}

func deleteACL(ctx context.Context, r *Request) error {
	e, err := r.entry(ctx)
	if err != nil {
		return err
	}
	if err := r.confirmed(e.Principal); err != nil {
		return err
	}
	req := kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{
		ResourceType: kmsg.ACLResourceType(e.ResourceType), ResourceName: &e.ResourceName,
		ResourcePatternType: kmsg.ACLResourcePatternType(e.PatternType),
		Principal:           &e.Principal, Host: &e.Host, Operation: kmsg.ACLOperation(e.Operation),
		PermissionType: kmsg.ACLPermissionType(e.PermissionType),
	}}}
	resp, err := req.RequestWith(ctx, r.Kafka)
	if err != nil {
		return err
	}
	r.next = view.URL("/acls")
	return cluster.Refusal(resp.Results[0].ErrorCode, resp.Results[0].ErrorMessage)
}
