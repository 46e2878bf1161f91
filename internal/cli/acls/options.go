// Package acls is kafka-acls: it lists, adds and removes access control entries (ACLs).
package acls

import (
	"context"
	"strings"

	"gregor/internal/auth/acl"
	"gregor/internal/base/words"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func Command() tool.Command {
	return tool.Command{Name: "acls", Script: "kafka-acls", Summary: "List, add and remove permissions (ACLs).", Build: build}
}

type options struct {
	*tool.Flags
	connection *client.Connection
	zookeeper  zooKeeperOptions
	io         tool.IO

	add, remove, list                                         *tool.Flag
	topic, group, transactionalID, delegationToken, user      *tool.Flag
	cluster, subject, pattern                                 *tool.Flag
	allowPrincipal, allowHost, denyPrincipal, denyHost        *tool.Flag
	operation, principal, producer, consumer, idempotent, yes *tool.Flag
}

func build(flags *tool.Flags) tool.Action {
	flags.About = "Lists, adds and removes permissions (ACLs)."
	flags.Examples = []string{
		"kafka-acls.sh --bootstrap-server localhost:9092 --add --allow-principal User:ann --producer --topic orders",
		"kafka-acls.sh --bootstrap-server localhost:9092 --add --allow-principal User:bob --consumer --topic orders --group billing",
		"kafka-acls.sh --bootstrap-server localhost:9092 --add --allow-principal User:ann --operation Read --topic logs- --resource-pattern-type prefixed",
		"kafka-acls.sh --bootstrap-server localhost:9092 --list --topic orders --resource-pattern-type match",
		"kafka-acls.sh --bootstrap-server localhost:9092 --remove --topic orders --force",
	}
	f := &options{Flags: flags, connection: client.NewConnection(flags).WithControllers()}
	f.zookeeper = declareZooKeeper(flags, f.connection)
	f.add = f.Switch("add", "Add ACLs.")
	f.remove = f.Switch("remove", "Remove ACLs.")
	f.list = f.Switch("list", "List ACLs: all, or those of --topic, --group, --cluster, ...")
	f.topic = f.String("topic", "topic", "A topic. '*' stands for all topics.").Repeatable()
	f.group = f.String("group", "group", "A group. '*' stands for all groups.").Repeatable()
	f.cluster = f.Switch("cluster", "The cluster.")
	f.transactionalID = f.String("transactional-id", "id", "A transactional id. '*' stands for all.").Repeatable()
	f.delegationToken = f.String("delegation-token", "id", "A delegation token. '*' stands for all.").Repeatable()
	f.user = f.String("user-principal", "principal", "A user as the resource: for CreateTokens and DescribeTokens.").Repeatable()
	f.subject = f.String("subject", "subject", "A subject of the schema registry: short for --topic "+
		words.Command(acl.SubjectPrefix+"NAME")+". '*' stands for all subjects.").Repeatable()
	f.pattern = f.String("resource-pattern-type",
		"type", "literal: the resource of this name. prefixed: all whose names begin with it. With --list and --remove also any: ACLs "+
			"with this name in either type; and match: all ACLs that affect the resource.").Default("literal")
	f.allowPrincipal = f.String("allow-principal",
		"principal", "Who is allowed to do it, as User:ann. User:* stands for everybody.").Repeatable()
	f.allowHost = f.String("allow-host",
		"address", "From where: an address, or a range such as 10.1.0.0/16. Default: from everywhere.").Repeatable()
	f.denyPrincipal = f.String("deny-principal", "principal", "Who must not do it. ACLs that deny win over those that allow.").Repeatable()
	f.denyHost = f.String("deny-host", "address", "From where it must not be done. Default: from everywhere.").Repeatable()
	f.operation = f.String("operation", "operation", "What is allowed or denied: "+strings.Join(operationNames(), ", ")+".").Default("All").
		Repeatable()
	f.principal = f.String("principal", "principal", "With --list: only the ACLs of this principal.").Repeatable()
	f.producer = f.Switch("producer",
		"All that a producer needs: Write, Describe and Create on --topic, Write and Describe on --transactional-id.")
	f.idempotent = f.Switch("idempotent", "With --producer: IdempotentWrite on the cluster too. Brokers since 3.0 do not need it.")
	f.consumer = f.Switch("consumer", "All that a consumer needs: Read and Describe on --topic, Read on --group.")
	f.yes = f.Switch("force", "Do not ask before ACLs are removed.")
	f.Output()
	return f.run
}

// check rejects the same combinations of options as Kafka's tool.
func (f *options) check() error {
	c := f.connection
	if err := f.zookeeper.apply(c); err != nil {
		return err
	}
	actions := 0
	for _, action := range []*tool.Flag{f.add, f.remove, f.list} {
		if action.Seen() {
			actions++
		}
	}
	switch {
	case c.Bootstrap.Seen() && c.Controllers.Seen():
		return tool.Usagef("Only one of --bootstrap-server or --bootstrap-controller must be specified")
	case !c.Bootstrap.Seen() && !c.Controllers.Seen() && c.Find == nil:
		return tool.Usagef("One of --bootstrap-server or --bootstrap-controller must be specified")
	case f.JSON() && !f.list.Seen():
		return tool.Usagef("--output json is for --list only")
	case actions != 1:
		return tool.Usagef("Command must include exactly one action: --list, --add, --remove. ")
	}
	for _, err := range []error{
		exclude(f.list, f.producer, f.consumer, f.allowHost, f.allowPrincipal, f.denyHost, f.denyPrincipal),
		exclude(f.producer, f.operation, f.denyPrincipal, f.denyHost),
		exclude(f.consumer, f.operation, f.denyPrincipal, f.denyHost),
	} {
		if err != nil {
			return err
		}
	}
	switch {
	case f.principal.Seen() && !f.list.Seen():
		return tool.Usagef("The --principal option is only available if --list is set")
	case f.producer.Seen() && !f.topic.Seen():
		return tool.Usagef("With --producer you must specify a --topic")
	case f.idempotent.Seen() && !f.producer.Seen():
		return tool.Usagef("The --idempotent option is only available if --producer is set")
	case f.consumer.Seen() && (!f.topic.Seen() || !f.group.Seen() || !f.producer.Seen() && (f.cluster.Seen() || f.transactionalID.Seen())):
		return tool.Usagef(
			"With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option should be specified.")
	}
	return nil
}

func exclude(used *tool.Flag, others ...*tool.Flag) error {
	if !used.Seen() {
		return nil
	}
	return tool.Exclude(used, others...)
}

func (f *options) run(ctx context.Context, io tool.IO) error {
	f.io = io
	if err := f.check(); err != nil {
		return err
	}
	resources, err := f.resources()
	if err != nil {
		return err
	}
	if f.remove.Seen() && !f.yes.Seen() {
		return f.askAndRemove(ctx, resources)
	}
	return f.perform(ctx, resources)
}

// perform connects to the cluster, and runs the action that the command line names.
func (f *options) perform(ctx context.Context, resources []resource) error {
	ctx, cluster, done, err := f.connection.DialCluster(ctx, f.io)
	if err != nil {
		return err
	}
	defer done()
	switch {
	case f.add.Seen():
		err = f.addACLs(ctx, cluster, resources)
	case f.remove.Seen():
		err = f.removeACLs(ctx, cluster, resources)
	default:
		err = f.listACLs(ctx, cluster, resources)
	}
	if err != nil {
		return tool.Failure(f.io, "Error while executing ACL command: ", err)
	}
	return nil
}

// operationWords are Kafka's names for operations on the command line.
var operationWords = map[kmsg.ACLOperation]string{
	kmsg.ACLOperationAll: "All", kmsg.ACLOperationRead: "Read", kmsg.ACLOperationWrite: "Write", kmsg.ACLOperationCreate: "Create",
	kmsg.ACLOperationDelete: "Delete", kmsg.ACLOperationAlter: "Alter",
	kmsg.ACLOperationDescribe: "Describe", kmsg.ACLOperationClusterAction: "ClusterAction",
	kmsg.ACLOperationDescribeConfigs: "DescribeConfigs", kmsg.ACLOperationAlterConfigs: "AlterConfigs",
	kmsg.ACLOperationIdempotentWrite: "IdempotentWrite",
	kmsg.ACLOperationCreateTokens:    "CreateTokens",
	kmsg.ACLOperationDescribeTokens:  "DescribeTokens", acl.TwoPhaseCommit: "TwoPhaseCommit",
}

func operationNames() []string {
	var names []string
	for op := kmsg.ACLOperationAll; op <= acl.TwoPhaseCommit; op++ {
		names = append(names, operationWords[op])
	}
	return names
}
