package run

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"gregor/internal/admin/balance/differ"
	"gregor/internal/admin/balance/plan"
	"gregor/internal/base/words"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// comparison is the result of comparing the retention settings of some brokers for some topics.
type comparison struct {
	topics      map[string]differ.Topic
	brokers     map[int32]differ.Broker // brokers contains the brokers that responded.
	failures    map[int32]error         // failures contains the errors of all other brokers.
	differences map[string]*plan.Differences
}

// Compare returns, for each topic, the differences between the brokers' settings that would make a
// replica move unsafe, such as a shorter retention. The brokers must be running. If one fails to
// respond, Compare returns an error together with the differences among the others.
func Compare(ctx context.Context, client Client, topics []string, brokers []int32) (map[string]*plan.Differences, error) {
	c, err := client.compare(ctx, topics, brokers)
	if err != nil {
		return nil, err
	}
	return c.differences, c.failure()
}

func (c Client) compare(ctx context.Context, names []string, brokers []int32) (*comparison, error) {
	topics := map[string]differ.Topic{}
	err := c.describeTopics(ctx, names, differ.TopicKeys(), func(r kmsg.DescribeConfigsResponseResource) {
		topics[r.ResourceName] = differ.ReadTopic(r.Configs)
	})
	if err != nil {
		return nil, err
	}
	return c.compareBrokers(ctx, topics, brokers), nil
}

// compareBrokers reads and compares the brokers' settings. It queries each broker directly, because
// only that broker knows its properties file and its effective settings.
func (c Client) compareBrokers(ctx context.Context, topics map[string]differ.Topic, brokers []int32) *comparison {
	result := &comparison{topics: topics, brokers: map[int32]differ.Broker{}, failures: map[int32]error{}}
	ask := func(broker int32) (differ.Broker, error) { return c.describeBroker(ctx, broker, topics) }
	askEach(brokers, ask, func(broker int32, b differ.Broker, err error) {
		if err != nil {
			result.failures[broker] = err
			return
		}
		result.brokers[broker] = b
	})
	result.differences = differ.Compare(result.brokers, topics)
	return result
}

// describeBroker reads a broker's retention settings from the first source that works:
//   - a tagged field of DescribeLogDirs, which only gregor answers
//   - the broker's configuration
//   - if the user may not read that, the defaults that the broker shows in topic configurations
func (c Client) describeBroker(ctx context.Context, broker int32, topics map[string]differ.Topic) (differ.Broker, error) {
	resp, err := differ.Ask().RequestWith(ctx, c.to(broker))
	if err != nil {
		return differ.Broker{}, err
	}
	if b, ok := differ.Told(&resp.UnknownTags); ok {
		return b, nil
	}
	withStore := slices.ContainsFunc(slices.Collect(maps.Values(topics)), differ.Topic.IsTiered)
	answers, err := c.describeAt(ctx, broker, differ.AskBroker(broker, withStore))
	if isDenied(err) {
		answers, err = c.describeAt(ctx, broker, differ.AskDefaults(topics)...)
		return differ.ReadDefaults(answers), err
	}
	if err != nil {
		return differ.Broker{}, err
	}
	return differ.ReadBroker(answers[0]), nil
}

// describeAt sends DescribeConfigs to a broker. It fails unless all resources are described.
func (c Client) describeAt(
	ctx context.Context, broker int32, questions ...kmsg.DescribeConfigsRequestResource,
) ([]kmsg.DescribeConfigsResponseResource, error) {
	req := kmsg.DescribeConfigsRequest{Resources: questions}
	resp, err := req.RequestWith(ctx, c.to(broker))
	if err != nil {
		return nil, err
	}
	if len(resp.Resources) != len(questions) {
		return nil, fmt.Errorf("its answer has %d resources instead of %d", len(resp.Resources), len(questions))
	}
	for _, r := range resp.Resources {
		if err := answer(r.ErrorCode, r.ErrorMessage, Denied{Operation: toDescribeConfigs}); err != nil {
			return nil, err
		}
	}
	return resp.Resources, nil
}

// failure returns an error unless all brokers have answered.
func (c *comparison) failure() error {
	if len(c.failures) == 0 {
		return nil
	}
	first := sortedKeys(c.failures)[0]
	return fmt.Errorf("cannot read for how long broker %d keeps records: %w", first, c.failures[first])
}

// harm explains why moving topic from a broker to one of the targets would change how its records
// are retained. It returns "" if no such difference is known.
func (c *comparison) harm(topic string, from int32, targets ...int32) string {
	for _, to := range targets {
		if harm := c.differences[topic].Between(from, to); harm != nil {
			return fmt.Sprintf("broker %d would not keep its records as they are kept now. %s", to, harm.Explain(from, to))
		}
	}
	return ""
}

// objection returns a reason not to move topic to the target brokers, or "". Either the move would
// change how its records are retained, or the settings of one of the brokers are unknown.
func (c *comparison) objection(topic string, from int32, targets ...int32) string {
	if len(targets) == 0 {
		return ""
	}
	for _, id := range append([]int32{from}, targets...) {
		if _, known := c.brokers[id]; !known {
			return fmt.Sprintf("broker %d does not tell its settings", id)
		}
	}
	return c.harm(topic, from, targets...)
}

// source returns the broker whose retention settings a replica move must preserve. Normally that is
// the partition's leader. But if one of the move's new replicas already leads, source returns the
// first running broker among the original replicas.
func (m *move) source(f *facts) int32 {
	leader := f.partitions[m.TopicPartition].leader
	i := slices.IndexFunc(m.from, func(id int32) bool { return f.up[id] })
	if i < 0 || slices.Contains(m.from, leader) {
		return leader
	}
	return m.from[i]
}

// gainers returns the brokers that gain a replica or the preferred leadership through the move.
func (m *move) gainers() []int32 {
	if m.to[0] == m.from[0] {
		return m.adding()
	}
	return append(m.adding(), m.to[0])
}

// compareFor compares the settings of the brokers involved in moves. The planner has already
// compared them, but settings may have changed since.
func (c Client) compareFor(ctx context.Context, moves []*move, f *facts) (*comparison, error) {
	asked := f.logsOfInterest(moves)
	brokers := map[int32]bool{}
	for _, m := range moves {
		for _, id := range append(m.adding(), m.to[0], m.source(f)) {
			// Skip a broker that just failed to describe its logs, to avoid a second timeout.
			isSilent := asked[id] != nil && f.disks[id] == nil
			if f.up[id] && !isSilent {
				brokers[id] = true
			}
		}
	}
	return c.compare(ctx, topicsOf(moves), sortedKeys(brokers))
}

// takeBackHarmful cancels each running move whose target broker, with its current settings, would
// not retain the records as the source broker does.
func (r *runner) takeBackHarmful(ctx context.Context, f *facts) error {
	var harmful []*move
	for _, m := range r.running {
		harm := f.settings.harm(m.Topic, m.source(f), m.gainers()...)
		if harm == "" || !m.unclearSince.IsZero() {
			continue
		}
		r.sayOnce("The move of %s is given up, because %s", m.TopicPartition, harm)
		r.planner.disturbed = true
		harmful = append(harmful, m)
	}
	return r.takeBack(ctx, harmful)
}

// mayElect reports whether the preferred leader may be elected after a replica move has completed.
// It returns false if the preferred leader's broker settings could change the topic's retention.
//
// It also compares the settings of the brokers that received new replicas. It is too late to cancel
// the move, so a harmful difference there only causes a warning.
func (r *runner) mayElect(m *move, f *facts) bool {
	if f.settings == nil {
		return false // the run is ending
	}
	if harm := f.settings.harm(m.Topic, m.source(f), m.adding()...); harm != "" {
		r.note("Act now: the move of %s is complete, but settings have changed meanwhile, and %s", m.TopicPartition, harm)
	}
	return f.settings.objection(m.Topic, m.source(f), m.to[0]) == ""
}

// uncomparedWarnings warns about brokers in the plan whose settings could not be compared
// completely.
func uncomparedWarnings(c *plan.Cluster, p *plan.Plan) (warnings []string) {
	const (
		ofSettings = "Only the defaults of topics can be compared for %s. The store, the cleaner and the expiry of offsets and transactions " +
			"need the permission DescribeConfigs on the cluster."
		ofStore = "The store of %s cannot be compared, because Apache Kafka hides the values of rsm.config.*. " +
			"Make sure that all brokers have the same bucket and prefix."
	)
	brokers := map[string]map[int32]bool{ofSettings: {}, ofStore: {}}
	for _, m := range p.Moves {
		topic := c.Topic(m.Topic)
		needsStore := topic != nil && topic.Tiered && !containsAll(brokersOf(m.From), brokersOf(m.To))
		for _, place := range slices.Concat(m.From, m.To) {
			switch b := c.Broker(place.Broker); {
			case b != nil && b.HidesSettings:
				brokers[ofSettings][b.ID] = true
			case b != nil && b.HidesStore && needsStore:
				brokers[ofStore][b.ID] = true
			}
		}
	}
	for _, text := range []string{ofSettings, ofStore} {
		if len(brokers[text]) > 0 {
			warnings = append(warnings, fmt.Sprintf(text, words.SomeNamed("broker", sortedKeys(brokers[text]), 5)))
		}
	}
	return warnings
}
