package broker

import (
	"context"

	"gregor/internal/auth/acl"
	"gregor/internal/metadata"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeAcls: versions 0-3 (KIP-140, KIP-290). It is answered from this node's copy of the ACLs.
func (n *node) describeACLs(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.DescribeACLsRequest)
	resp := kmsg.NewPtrDescribeACLsResponse()
	if n.authorizer == nil {
		resp.ErrorCode, resp.ErrorMessage = kerr.SecurityDisabled.Code, new("No Authorizer is configured on the broker")
		r.Reply(resp)
		return
	}
	filter := acl.Filter{
		ResourceType: req.ResourceType, ResourceName: req.ResourceName, PatternType: req.ResourcePatternType,
		Principal: req.Principal, Host: req.Host, Operation: req.Operation, PermissionType: req.PermissionType,
	}
	resp.ErrorMessage = new("") // Kafka sends an empty message, not null
	var found []*metadata.AccessControlEntryRecord
	if index := n.authorizer.Index(); index != nil {
		found = index.Select(&filter)
	}
	for i, one := range found {
		if i == 0 || !sameResource(one, found[i-1]) {
			resource := kmsg.NewDescribeACLsResponseResource()
			resource.ResourceType, resource.ResourceName, resource.ResourcePatternType =
				kmsg.ACLResourceType(one.ResourceType), one.ResourceName, kmsg.ACLResourcePatternType(one.PatternType)
			resp.Resources = append(resp.Resources, resource)
		}
		resource := &resp.Resources[len(resp.Resources)-1]
		resource.ACLs = append(resource.ACLs, kmsg.DescribeACLsResponseResourceACL{
			Principal: one.Principal, Host: one.Host, Operation: kmsg.ACLOperation(one.Operation),
			PermissionType: kmsg.ACLPermissionType(one.PermissionType),
		})
	}
	r.Reply(resp)
}

func sameResource(a, b *metadata.AccessControlEntryRecord) bool {
	return a.ResourceType == b.ResourceType && a.ResourceName == b.ResourceName && a.PatternType == b.PatternType
}
