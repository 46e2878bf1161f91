package replicas

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/cli/input"
	"gregor/internal/cli/tool"
	"gregor/internal/controller/placement"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// generateArguments returns the topics of --topics-to-move-json-file and the ids of --broker-list.
func (f *reassignFlags) generateArguments() ([]string, []int32, error) {
	brokers, err := parseBrokerIDs(f.brokers.Value())
	if err != nil {
		return nil, nil, err
	}
	if twice := tool.Duplicates(brokers); twice != nil {
		return nil, nil, fmt.Errorf("Broker list contains duplicate entries: [%s]", tool.Join(twice, ", "))
	}
	file, err := input.ReadJSON(f.topicsFile.Value())
	if err != nil {
		return nil, nil, err
	}
	topics, err := parseTopicsToMove(file)
	if err != nil {
		return nil, nil, err
	}
	if twice := tool.Duplicates(topics); twice != nil {
		return nil, nil, fmt.Errorf("List of topics to reassign contains duplicate entries: [%s]", tool.Join(twice, ", "))
	}
	return topics, brokers, nil
}

func parseTopicsToMove(file input.Object) ([]string, error) {
	if err := file.Version(); err != nil {
		return nil, err
	}
	items, err := file.Objects("topics")
	if err != nil {
		return nil, err
	}
	var topics []string
	for _, item := range items {
		topic, err := item.Field("topic")
		if err != nil {
			return nil, err
		}
		name, err := topic.Text()
		if err != nil {
			return nil, err
		}
		topics = append(topics, name)
	}
	return topics, nil
}

// generate proposes an assignment and changes nothing.
func (c *reassigner) generate(ctx context.Context, topics []string, brokers []int32, rackAware bool, random func(n int) int) error {
	current, err := c.assignmentOf(ctx, topics)
	if err != nil {
		return err
	}
	cluster, err := c.Describe(ctx, false)
	if err != nil {
		return err
	}
	candidates, err := c.candidates(cluster.Brokers, brokers, rackAware)
	if err != nil {
		return err
	}
	proposed, err := proposeAssignment(current, candidates, random)
	if err != nil {
		return err
	}
	dirs, err := c.currentDirs(ctx, current)
	if err != nil {
		return err
	}
	c.warnOfDifferences(ctx, current, proposed)
	if c.asJSON {
		return tool.PrintJSON(c.IO.Out, map[string]planFile{"current": current.file(dirs), "proposed": proposed.file(nil)})
	}
	fmt.Fprintf(c.IO.Out, "Current partition replica assignment\n%s\n\nProposed partition reassignment configuration\n%s\n",
		input.JSONText(current.file(dirs)), input.JSONText(proposed.file(nil)))
	return nil
}

// candidates returns the wanted brokers that are up.
func (c *reassigner) candidates(up []kmsg.DescribeClusterResponseBroker, wanted []int32, rackAware bool) ([]placement.Broker, error) {
	var found []placement.Broker
	rackless := 0
	for _, b := range up {
		if !slices.Contains(wanted, b.NodeID) {
			continue
		}
		broker := placement.Broker{ID: b.NodeID}
		if rackAware && b.Rack != nil {
			broker.Rack = *b.Rack
		} else {
			rackless++
		}
		found = append(found, broker)
	}
	if rackAware && rackless != 0 && rackless != len(found) {
		return nil, errors.New(
			"Not all brokers have rack information. Add --disable-rack-aware in command line to make replica assignment without rack information.")
	}
	for _, id := range wanted {
		if !slices.ContainsFunc(found, func(b placement.Broker) bool { return b.ID == id }) {
			fmt.Fprintf(c.IO.Err, "WARN Broker %d of --broker-list is down and is ignored.\n", id)
		}
	}
	return found, nil
}

// proposeAssignment computes a new replica placement for each topic, with the controller's
// algorithm. Each topic keeps the replication factor of its first partition.
func proposeAssignment(current assignment, brokers []placement.Broker, random func(n int) int) (assignment, error) {
	proposed := assignment{}
	var failed error
	ident.ByTopic(ident.SortedPartitions(current), func(topic string, ids []int32) {
		replicas := len(current[ident.TopicPartition{Topic: topic, Partition: ids[0]}])
		stripes := placement.New(brokers, random)
		if failed == nil {
			failed = stripes.Check(replicas)
		}
		if failed != nil {
			return
		}
		for _, id := range ids {
			proposed[ident.TopicPartition{Topic: topic, Partition: id}] = stripes.Place(replicas)
		}
	})
	return proposed, failed
}

// unknownTopic is the error for a requested topic or partition that does not exist.
type unknownTopic struct{ message string }

func (e unknownTopic) Error() string { return e.message }

// assignmentOf returns the current replicas of all partitions of topics.
func (c *reassigner) assignmentOf(ctx context.Context, topics []string) (assignment, error) {
	current := assignment{}
	if len(topics) == 0 {
		return current, nil
	}
	resp, err := request.Metadata(ctx, c, topics...)
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		if err := tool.Answer(t.ErrorCode, nil); err != nil {
			if t.Topic != nil && isUnknownTopic(err) {
				return nil, unknownTopic{"Topic " + *t.Topic + " not found."}
			}
			return nil, err
		}
		for _, p := range t.Partitions {
			current[ident.TopicPartition{Topic: *t.Topic, Partition: p.Partition}] = p.Replicas
		}
	}
	return current, nil
}
