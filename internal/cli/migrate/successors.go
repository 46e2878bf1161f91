package migrate

import (
	"context"
	"maps"
	"slices"

	"gregor/internal/admin/balance/differ"
	"gregor/internal/admin/balance/leave"
	"gregor/internal/base/words"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// judgeSuccessors compares the settings of each new broker with those of the broker that it
// replaces. It warns if the new broker could lose records that the old broker keeps.
//
// The comparison is not reliable: it sees only running brokers, and may mistake two paths of one
// object store for two stores. So it only warns. The check that can refuse runs later, when the
// replicas are moved.
func (g goal) judgeSuccessors(r *report, c *cluster, all []resource) {
	brokers := map[int32]differ.Broker{}
	topics := map[string]differ.Topic{}
	for _, res := range all {
		if res.topic == "" {
			b := differ.ReadBroker(kmsg.DescribeConfigsResponseResource{Configs: res.configs})
			b.Protects = c.node(res.node).Program == gregor
			brokers[res.node] = b
		} else {
			topics[res.topic] = differ.ReadTopic(res.configs)
		}
	}
	differences := differ.Compare(brokers, topics)
	for _, pair := range g.replace {
		affected := map[string][]string{}
		for _, p := range c.partitions {
			harm := differences[p.Topic].Between(pair.old, pair.new)
			if harm != nil && slices.Contains(p.replicas, pair.old) {
				cause := harm.Explain(pair.old, pair.new)
				affected[cause] = append(affected[cause], p.Topic)
			}
		}
		for _, cause := range slices.Sorted(maps.Keys(affected)) {
			r.warn("The replicas of %s will not be moved. %s", words.SomeNamed("topic", slices.Compact(affected[cause]), 5), cause)
		}
	}
}

// checkTrash returns a *plan.Refusal if the brokers being replaced hold the last copy of a deleted
// topic that can still be restored.
func (g goal) checkTrash(ctx context.Context, n *nodes, c *cluster) error {
	var leaving []int32
	for _, pair := range g.replace {
		leaving = append(leaving, pair.old)
	}
	var brokers []kmsg.Requestor
	for _, m := range c.nodes {
		if m.serves && m.Program == gregor && len(leaving) > 0 {
			brokers = append(brokers, n.member(m))
		}
	}
	return leave.CheckTrash(ctx, leaving, brokers...)
}
