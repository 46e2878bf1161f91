package replica

import (
	"sync"
	"testing"
)

// A partition that was added can always be found, also while its topic grows.
func TestPartitionsStayVisibleWhileATopicGrows(t *testing.T) {
	var index topicIndex[string]
	growing, first := &topic{name: "t"}, &Partition{}
	index.put("t", growing)
	growing.put(0, first)
	var adding sync.WaitGroup
	adding.Go(func() {
		for i := int32(2); i < 2000; i += 2 {
			growing.put(i, &Partition{index: i})
		}
	})
	for range 2000 {
		if got := index.get("t").at(0); got != first {
			t.Fatalf("got %p, want the first partition", got)
		}
	}
	adding.Wait()
	growing.put(0, nil)
	next := int32(2)
	for p := range growing.replicas() {
		if p.index != next {
			t.Fatalf("got the partition %d, want %d", p.index, next)
		}
		next += 2
	}
	if next != 2000 || growing.at(-1) != nil || growing.at(1) != nil || growing.at(1<<20) != nil || index.get("u").at(0) != nil {
		t.Errorf("the partitions end before %d, or one was found that does not exist", next)
	}
}
