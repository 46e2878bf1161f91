package run

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"time"

	"gregor/internal/admin/balance/differ"
	"gregor/internal/admin/balance/plan"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// lookPatience is longer than the controller needs to find that a broker is dead, or to be replaced itself.
const lookPatience = 30 * time.Second

const minISRSetting = "min.insync.replicas"

// Look returns the cluster with all its topics. It changes nothing. It fails rather than return a part: with a *Denied if the user
// may not see a topic, and if a broker that the cluster takes for up does not answer for half a minute.
func Look(ctx context.Context, client Client) (*plan.Cluster, error) {
	s, err := client.patientSurvey(ctx)
	if err != nil {
		return nil, err
	}
	return s.cluster(), nil
}

// patientSurvey fails at once if no broker answers, because then the address or the login is probably wrong.
func (c Client) patientSurvey(ctx context.Context) (*survey, error) {
	_, err := c.someTopics(ctx, nil)
	if err != nil {
		return nil, err
	}
	var s *survey
	err = request.Retry(ctx, lookPatience, func() error {
		s, err = c.survey(ctx)
		return err
	})
	return s, err
}

// survey asks for all that a plan needs.
func (c Client) survey(ctx context.Context) (*survey, error) {
	registered, err := c.describeCluster(ctx, AnyBroker)
	if err != nil {
		return nil, err
	}
	s := &survey{registered: registered.Brokers}

	// The metadata of a partition that is being reassigned has the old and the new replicas together. Only the list of
	// reassignments tells them apart, so it is read before and after: a reassignment may end or begin in between.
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

// observe asks only about the partitions of some moves, so its cost does not grow with the cluster. A broker that does not describe
// its logs is missing in the facts.
func (c Client) observe(ctx context.Context, moves []*move) (*facts, error) {
	// The controller comes first. If a move is not among its reassignments, the metadata shows how it ended, or is stale.
	reassignments, err := c.reassignments(ctx)
	if err != nil {
		return nil, err
	}
	return c.observeAfter(ctx, reassignments, moves)
}

// observeAfter is observe for a caller that has read the reassignments.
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
