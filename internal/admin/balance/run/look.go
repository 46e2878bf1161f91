package run

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"time"

	"gregor/internal/admin/balance/differ"
	"gregor/internal/admin/balance/plan"
	"gregor/internal/config"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// retryTimeout limits the retries of steps such as reading the cluster's state, or acquiring the
// exclusive right to move replicas. It is long enough for a dead broker to be fenced, or for a
// controller failover.
const retryTimeout = 30 * time.Second

const minISRSetting = config.MinISRKey

// Look reads the state of the whole cluster, and changes nothing. It never returns a partial
// result: it fails with a *Denied if a topic is hidden from the user, and also fails if an unfenced
// broker does not respond for half a minute.
func Look(ctx context.Context, client Client) (*plan.Cluster, error) {
	s, err := client.surveyWithRetries(ctx)
	if err != nil {
		return nil, err
	}
	return s.cluster(), nil
}

// surveyWithRetries is like survey, but retries transient errors. It fails immediately if no broker
// responds at all, because the address or the login is then probably wrong.
func (c Client) surveyWithRetries(ctx context.Context) (*survey, error) {
	_, err := c.someTopics(ctx, nil)
	if err != nil {
		return nil, err
	}
	var s *survey
	err = request.Retry(ctx, retryTimeout, func() error {
		s, err = c.survey(ctx)
		return err
	})
	return s, err
}

// survey collects all the information that the planner needs.
func (c Client) survey(ctx context.Context) (*survey, error) {
	registered, err := c.describeCluster(ctx, AnyBroker)
	if err != nil {
		return nil, err
	}
	s := &survey{registered: registered.Brokers}

	// During a reassignment, the metadata lists a partition's old and new replicas together. Only
	// the list of reassignments tells them apart. Read that list both before and after the
	// metadata, because a reassignment may begin or end between the requests.
	s.reassignments, err = c.reassignments(ctx)
	if err != nil {
		return nil, err
	}
	s.metadata, err = c.allTopics(ctx)
	if err != nil {
		return nil, err
	}
	later, err := c.reassignments(ctx)
	if err != nil {
		return nil, err
	}
	maps.Copy(s.reassignments, later)

	s.disks, err = c.allDisks(ctx, s.metadata)
	if err != nil {
		return nil, err
	}
	err = c.checkSeesAll(ctx, s.unlistedTopics(), s.allDescribed())
	if err != nil {
		return nil, err
	}
	names := make([]string, len(s.metadata.Topics))
	for i, t := range s.metadata.Topics {
		names[i] = *t.Topic
	}
	s.minISR = map[string]int{}
	topics := map[string]differ.Topic{}
	err = c.describeTopics(ctx, names, append(differ.TopicKeys(), minISRSetting), func(r kmsg.DescribeConfigsResponseResource) {
		s.minISR[r.ResourceName], _ = strconv.Atoi(settingsIn(r)[minISRSetting])
		topics[r.ResourceName] = differ.ReadTopic(r.Configs)
	})
	if err != nil {
		return nil, err
	}
	s.settings = c.compareBrokers(ctx, topics, sortedKeys(s.disks))
	return s, s.settings.failure()
}

// allDisks asks each broker that is up for all its logs.
func (c Client) allDisks(ctx context.Context, metadata *kmsg.MetadataResponse) (map[int32]*disks, error) {
	all := map[int32]*disks{}
	failures := map[int32]error{}
	ask := func(broker int32) (*disks, error) { return c.disks(ctx, broker, nil) }
	askEach(sortedKeys(brokersUp(metadata)), ask, func(broker int32, d *disks, err error) {
		if err != nil {
			failures[broker] = err
			return
		}
		all[broker] = d
	})
	if len(failures) == 0 {
		return all, nil
	}
	first := sortedKeys(failures)[0]
	return all, fmt.Errorf("cannot read the log directories of broker %d: %w", first, failures[first])
}

func brokersUp(metadata *kmsg.MetadataResponse) map[int32]bool {
	up := make(map[int32]bool, len(metadata.Brokers))
	for _, b := range metadata.Brokers {
		up[b.NodeID] = true
	}
	return up
}

// observe polls only the partitions of the given moves, so its cost does not grow with the cluster.
// A broker that fails to describe its logs is omitted from facts.disks.
func (c Client) observe(ctx context.Context, moves []*move) (*facts, error) {
	// Read the ongoing reassignments first, and the metadata second. A move that is no longer
	// listed has therefore ended before the metadata is read. So the metadata shows the move's
	// result, unless the broker lags behind the controller.
	reassignments, err := c.reassignments(ctx)
	if err != nil {
		return nil, err
	}
	return c.observeAfter(ctx, reassignments, moves)
}

// observeAfter is like observe, but uses reassignments that the caller has already read.
func (c Client) observeAfter(ctx context.Context, reassignments map[ident.TopicPartition]reassignment, moves []*move) (*facts, error) {
	metadata, err := c.someTopics(ctx, topicsOf(moves))
	if err != nil {
		return nil, err
	}
	f := newFacts(moves, reassignments, metadata)
	wanted := f.logsOfInterest(moves)
	ask := func(broker int32) (*disks, error) { return c.disks(ctx, broker, wanted[broker]) }
	askEach(sortedKeys(wanted), ask, func(broker int32, d *disks, err error) {
		if err == nil {
			f.disks[broker] = d
		}
	})
	return f, ctx.Err()
}
