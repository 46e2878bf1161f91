package configs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/zkadmin"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (f *options) run(ctx context.Context, io tool.IO) error {
	if !tool.ExactlyOne(f.describe, f.alter) {
		return tool.Usagef("Command must include exactly one action: --describe, --alter")
	}
	if err := tool.Exclude(f.describe, f.addConfig, f.addFile, f.deleteConfig); err != nil {
		return err
	}
	entities, err := f.entities()
	if err != nil {
		return err
	}
	switch {
	case f.zookeeper.Seen() && slices.ContainsFunc(entities, needsBrokers):
		if err := zkadmin.FindBrokers(f.connection, f.zookeeper, f.zookeeper.Value(), f.zookeeperTLS); err != nil {
			return err
		}
	case f.zookeeper.Seen():
		return f.runOnZooKeeper(ctx, io, entities)
	case f.zookeeperTLS.Seen():
		//nolint:staticcheck // Kafka's words
		return errors.New("Only the --zookeeper option can be used with the --zk-tls-config-file option.")
	case f.connection.Bootstrap.Seen() && f.connection.Direct():
		return errors.New("Only one of --bootstrap-server or --bootstrap-controller can be specified")
	case !f.connection.Bootstrap.Seen() && !f.connection.Direct():
		//nolint:staticcheck // Kafka's words
		return errors.New("Either --bootstrap-server or --bootstrap-controller must be specified.")
	}
	if err := f.check(entities); err != nil {
		return err
	}
	if e := entities[0]; f.connection.Direct() && (e.name == "" && !e.hasName || e.kind != topicEntities && e.kind != brokerEntities) {
		return errors.New(
			"--bootstrap-controller works with one topic, one broker, or the default of all brokers. For everything else, use --bootstrap-server")
	}
	var change configChange
	if f.alter.Seen() {
		if change, err = f.change(io); err != nil {
			return err
		}
	}
	ctx, cluster, done, err := f.connection.DialCluster(ctx, io)
	if err != nil {
		return err
	}
	defer done()
	c := &configsClient{kadm.NewClient(cluster.Seeds), cluster.Seeds, cluster, io}
	if f.alter.Seen() {
		err = c.alter(ctx, entities, change)
	} else {
		err = f.runDescribe(ctx, c, entities)
	}
	if err != nil && strings.Contains(err.Error(), "unknown broker") { // franz-go does not export this error.
		//nolint:staticcheck // Kafka's words
		return fmt.Errorf(
			"Error while executing config command: broker %s is not running, or not in this cluster; kafka-cluster list-endpoints shows the brokers that are",
			entities[0].name)
	}
	if err != nil && tool.IsBrokerAnswer(err) {
		//nolint:staticcheck // Kafka's words
		return fmt.Errorf("Error while executing config command: %s", tool.KafkaMessage(err, messageOf(err)))
	}
	return err
}

// messageOf returns the broker's own text, if the error carries one.
func messageOf(err error) *string {
	if answered, ok := errors.AsType[*tool.BrokerError](err); ok {
		return answered.Message
	}
	return nil
}

// configsClient is the tool's connection to a cluster.
type configsClient struct {
	*kadm.Client
	kafka   *kgo.Client
	cluster *client.Cluster
	io      tool.IO
}

// ask sends a config request and returns the responses. A request for a broker's settings goes to
// that broker, unless the tool uses --bootstrap-controller.
func (c *configsClient) ask(ctx context.Context, req kmsg.Request) ([]kmsg.Response, error) {
	if c.cluster.Direct {
		resp, err := c.askController(ctx, req)
		return []kmsg.Response{resp}, err
	}
	var answers []kmsg.Response
	for _, shard := range c.kafka.RequestSharded(ctx, req) {
		if shard.Err != nil {
			return nil, shard.Err
		}
		answers = append(answers, shard.Resp)
	}
	return answers, nil
}

// askController sends req to the active controller, unless it asks for the settings of a certain
// controller. Only that node can describe them.
func (c *configsClient) askController(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	describe, ok := req.(*kmsg.DescribeConfigsRequest)
	if !ok || describe.Resources[0].ResourceType != kmsg.ConfigResourceTypeBroker || describe.Resources[0].ResourceName == "" {
		return c.cluster.Request(ctx, req)
	}
	nodes, err := c.cluster.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	for _, node := range nodes {
		if strconv.Itoa(int(node.NodeID)) == describe.Resources[0].ResourceName {
			resp, err := c.cluster.AskNode(ctx, node, req)
			if errors.As(err, new(*client.UnreachableError)) {
				err = fmt.Errorf("only controller %d can describe its settings, and port %d of %s does not answer; check that it runs",
					node.NodeID, node.Port, node.Host)
			}
			return resp, err
		}
	}
	return c.cluster.Request(ctx, req)
}
