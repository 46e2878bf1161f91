package production

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/bench/harness"
	"gregor/bench/load"
)

const (
	describeCPU   = "DescribeAcls CPU µs"
	producerIDCPU = "InitProducerId CPU µs"
)

// aclTopics is the number of distinct topics in the literal ACLs. The client may write to each of
// them.
const aclTopics = 300

func aclCases() []harness.Case {
	config := warmHeap(cluster(1))
	config.Login = true
	return []harness.Case{
		{Name: "prod-acls", Title: "1,000 (N) and 10,000 ACLs of other users, half literal and half prefixed", Config: config,
			Series: manyACLs, Main: describeCPU + at10N, Show: []string{describeCPU + atN, producerIDCPU + atN, producerIDCPU + at10N}},
	}
}

func manyACLs(ctx context.Context, t *harness.Target) error {
	admin, err := load.Open(ctx, load.DialTCP, t.Addrs()[0])
	if err != nil {
		return err
	}
	if err := admin.Ask(deleteAllACLs()); err != nil {
		return err
	}
	users := t.Size(500, 10)
	acls := aclsOfOthers(0, users)
	for i := range aclTopics {
		acls = append(acls, mayWrite(harness.LoginUser, fmt.Sprint("topic-", i), kmsg.ACLResourcePatternTypeLiteral))
	}
	if err := createACLs(ctx, admin, acls); err != nil {
		return err
	}
	addr, login := t.Client()
	client, err := load.Open(ctx, login, addr)
	if err != nil {
		return err
	}
	at := func(size string) costs {
		return costs{{describeCPU + size, admin, describeACL(acls[0], nil)}, {producerIDCPU + size, client, load.ProducerID(new(int64))}}
	}
	if err := at(atN).measure(t); err != nil {
		return err
	}
	if err := createACLs(ctx, admin, aclsOfOthers(users, 10*users)); err != nil {
		return err
	}
	return at(at10N).measureSettled(t)
}

// aclsOfOthers returns ACLs for the users numbered in [from, to), none of which is the benchmark's
// client. Each user may write to its own topic prefix, and to one of the topics that the client
// uses.
func aclsOfOthers(from, to int) (acls []kmsg.CreateACLsRequestCreation) {
	for i := from; i < to; i++ {
		user := fmt.Sprint("user-", i)
		acls = append(acls, mayWrite(user, fmt.Sprintf("team%d.", i), kmsg.ACLResourcePatternTypePrefixed),
			mayWrite(user, fmt.Sprint("topic-", i%aclTopics), kmsg.ACLResourcePatternTypeLiteral))
	}
	return acls
}

func mayWrite(user, name string, pattern kmsg.ACLResourcePatternType) kmsg.CreateACLsRequestCreation {
	return kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: name, ResourcePatternType: pattern,
		Principal: "User:" + user, Host: "*", Operation: kmsg.ACLOperationWrite, PermissionType: kmsg.ACLPermissionTypeAllow}
}

// createACLs creates ACLs, and waits until the broker has applied the last.
func createACLs(ctx context.Context, admin *load.Conn, acls []kmsg.CreateACLsRequestCreation) error {
	check := func(resp *kmsg.CreateACLsResponse) (err error) {
		for _, r := range resp.Results {
			err = errors.Join(err, kerr.ErrorForCode(r.ErrorCode))
		}
		return err
	}
	for some := range slices.Chunk(acls, 100) {
		if err := admin.Ask(load.NewQuery(&kmsg.CreateACLsRequest{Version: 2, Creations: some}, check)); err != nil {
			return err
		}
	}
	last := acls[len(acls)-1]
	return load.Await(ctx, func() error { return admin.Ask(describeACL(last, &last.Principal)) })
}

// describeACL returns a query that expects exactly one ACL for a resource. A nil principal matches
// any principal.
func describeACL(acl kmsg.CreateACLsRequestCreation, principal *string) load.Query {
	req := &kmsg.DescribeACLsRequest{Version: 2, ResourceType: acl.ResourceType, ResourceName: &acl.ResourceName, Principal: principal,
		ResourcePatternType: acl.ResourcePatternType, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny}
	return load.NewQuery(req, func(resp *kmsg.DescribeACLsResponse) error {
		found := 0
		for _, r := range resp.Resources {
			found += len(r.ACLs)
		}
		return errors.Join(kerr.ErrorForCode(resp.ErrorCode), load.WantCount("ACLs", found, 1))
	})
}

// deleteAllACLs returns a query that removes the ACLs that the harness gave its user.
func deleteAllACLs() load.Query {
	req := &kmsg.DeleteACLsRequest{Version: 2, Filters: []kmsg.DeleteACLsRequestFilter{{ResourceType: kmsg.ACLResourceTypeAny,
		ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny}}}
	return load.NewQuery(req, func(resp *kmsg.DeleteACLsResponse) (err error) {
		for _, r := range resp.Results {
			err = errors.Join(err, kerr.ErrorForCode(r.ErrorCode))
		}
		return err
	})
}
