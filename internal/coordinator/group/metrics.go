package group

import (
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Summaries describes the groups that this broker coordinates, in any order. Unlike ListGroups it
// does not fail while a partition is loading. It skips that partition, so that the other groups
// keep their metrics.
func (s *Service) Summaries(done func([]Summary)) {
	var all []Summary
	collect := func(reply kmsg.Response, err error) {
		if err == nil {
			all = append(all, reply.(summaries).groups...)
		}
	}
	s.runtime.Broadcast(s.runtime.Partitions(), Event{Summarize: true}, collect, func() { done(all) })
}

// Rebalances returns how many rebalances this broker has coordinated since its start, by the type
// of the group.
func (s *Service) Rebalances() map[string]int64 {
	counts := map[string]int64{}
	for groupType, n := range s.rebalances {
		counts[groupType] = n.Load()
	}
	return counts
}

// rebalanceCounts has a counter for each type of group. The map does not change.
type rebalanceCounts map[string]*atomic.Int64

func newRebalanceCounts() rebalanceCounts {
	return rebalanceCounts{classicType: {}, Consumer.String(): {}, Share.String(): {}, Streams.String(): {}}
}

func (c rebalanceCounts) add(groupType string) { c[groupType].Add(1) }
