package run

import (
	"context"
	"errors"
	"fmt"
	"math"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/base/words"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The operations, as kafka-acls names them.
const (
	toAlter           = "Alter"
	toAlterConfigs    = "AlterConfigs"
	toDescribe        = "Describe"
	toDescribeConfigs = "DescribeConfigs"
)

// Denied is the error returned when the user lacks a permission.
type Denied struct {
	Operation string // as kafka-acls names it, such as "AlterConfigs"
	Topic     string // "" for the cluster, "*" for all topics
}

func (d *Denied) Error() string {
	what := "the topic " + d.Topic
	resource := words.Command("--topic", "*")
	switch d.Topic {
	case "":
		what = "the cluster"
		resource = "--cluster"
	case "*":
		what = "all topics"
	}
	const grant = "kafka-acls --bootstrap-server HOST:PORT --add --allow-principal User:NAME"
	return fmt.Sprintf("This user lacks the permission %s on %s. To grant it: %s --operation %s %s",
		d.Operation, what, grant, words.Command(d.Operation), resource)
}

func isDenied(err error) bool { return errors.As(err, new(*Denied)) }

// Check verifies that the user has the permissions to execute a plan, and returns a *Denied for
// each missing one. It changes nothing. [Execute] runs the same check, so call Check only if you
// need to know earlier.
func Check(ctx context.Context, client Client, p *plan.Plan, o Options) error {
	cluster, err := client.describeCluster(ctx, AnyBroker)
	if err != nil {
		return err
	}
	var missing []error
	need := func(operation kmsg.ACLOperation, name string) {
		granted := cluster.ClusterAuthorizedOperations
		if granted != math.MinInt32 && granted&(1<<operation) == 0 {
			missing = append(missing, &Denied{Operation: name})
		}
	}
	need(kmsg.ACLOperationAlter, toAlter)
	if o.Throttle == 0 {
		return errors.Join(missing...)
	}
	need(kmsg.ACLOperationDescribeConfigs, toDescribeConfigs)
	need(kmsg.ACLOperationAlterConfigs, toAlterConfigs)

	edits := request.ConfigEdits{}
	for _, m := range p.Moves {
		if !containsAll(brokersOf(m.From), brokersOf(m.To)) {
			edits[m.Topic] = []request.ConfigEdit{request.SetConfig(leaderList, "0:0"), request.SetConfig(followerList, "0:0")}
		}
	}
	return errors.Join(append(missing, client.editTopics(ctx, edits, true))...)
}

// checkSeesAll fails if ACLs hide any topic from the user. Metadata responses silently omit hidden
// topics, so a broker could appear empty while it still has replicas.
//
// The unlisted argument names the topics that have logs on the brokers, but were not in the
// Metadata response. Requesting them by name shows whether they are hidden, or were just created or
// deleted.
//
// If allDescribed is false, some logs could not be listed, so that argument may be incomplete. The
// user must then be allowed to describe every possible topic. This is tested by requesting:
//   - a made-up topic name, which only a wildcard ACL allows
//   - each topic name that appears in a deny ACL
func (c Client) checkSeesAll(ctx context.Context, unlisted []string, allDescribed bool) error {
	_, err := c.someTopics(ctx, unlisted)
	if err != nil || allDescribed {
		return err
	}
	denied, err := c.topicsDeniedToSome(ctx)
	if err != nil {
		return err
	}
	_, err = c.someTopics(ctx, append(denied, ident.ProbeTopic))
	if hidden, ok := errors.AsType[*Denied](err); ok && hidden.Topic == ident.ProbeTopic {
		return &Denied{Operation: toDescribe, Topic: "*"}
	}
	return err
}

// topicsDeniedToSome returns the resource names of all deny ACLs on topics, for any principal.
func (c Client) topicsDeniedToSome(ctx context.Context) ([]string, error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType = kmsg.ACLResourceTypeTopic
	req.ResourcePatternType = kmsg.ACLResourcePatternTypeAny
	req.Operation = kmsg.ACLOperationAny
	req.PermissionType = kmsg.ACLPermissionTypeDeny
	resp, err := req.RequestWith(ctx, c.to(AnyBroker))
	if err != nil {
		return nil, err
	}
	if resp.ErrorCode == kerr.SecurityDisabled.Code {
		return nil, nil
	}
	var names []string
	for _, r := range resp.Resources {
		// Skip "*". checkSeesAll tests for wildcard ACLs separately, with a made-up topic name.
		if r.ResourceName != "*" {
			names = append(names, r.ResourceName)
		}
	}
	return names, answer(resp.ErrorCode, resp.ErrorMessage, Denied{Operation: toDescribe})
}
