package run

import (
	"context"
	"errors"
	"fmt"
	"math"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/base/words"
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

// Denied is the error of a user who lacks a permission.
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
	return fmt.Sprintf("This user lacks the permission %s on %s. To grant it: %s --operation %s %s", d.Operation, what, grant, words.Command(d.Operation), resource)
}

func isDenied(err error) bool { return errors.As(err, new(*Denied)) }

// Check returns a *Denied for each permission that Execute would need for a plan, and that the user lacks. It changes nothing.
// Execute checks this itself; Check is for a caller that changes something before.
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

// unusedTopic is a name for which nobody has an ACL, except one for all topics.
const unusedTopic = "-any-topic-at-all-"

// checkSeesAll fails if the user may not see a topic. Metadata leaves such a topic out without a word, so a broker would seem to have
// fewer replicas than it has.
//
// unlisted are the topics that brokers store but Metadata has left out. They may be hidden, or just created or deleted, and a
// request that names them tells which. If a broker or a directory cannot say what it stores, only the ACLs are evidence: the user
// must see a topic of any name, and no ACL may deny one.
func (c Client) checkSeesAll(ctx context.Context, unlisted []string, allDescribed bool) error {
	_, err := c.someTopics(ctx, unlisted)
	if err != nil || allDescribed {
		return err
	}
	denied, err := c.topicsDeniedToSome(ctx)
	if err != nil {
		return err
	}
	_, err = c.someTopics(ctx, append(denied, unusedTopic))
	var hidden *Denied
	if errors.As(err, &hidden) && hidden.Topic == unusedTopic {
		return &Denied{Operation: toDescribe, Topic: "*"}
	}
	return err
}

// topicsDeniedToSome returns a name for each ACL that denies something on topics.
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
		if r.ResourceName != "*" { // unusedTopic stands for that
			names = append(names, r.ResourceName)
		}
	}
	return names, answer(resp.ErrorCode, resp.ErrorMessage, Denied{Operation: toDescribe})
}
