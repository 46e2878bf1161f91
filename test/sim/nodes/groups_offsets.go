package nodes

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// noOffset is what a partition has before its first commit, and after a deletion.
const noOffset = -1

// committedOffsets records all attempts to change the offsets of a group. Each commit uses a unique
// offset, so a fetched offset identifies its commit.
type committedOffsets struct {
	mu      sync.Mutex
	last    int64
	changes map[partitionName][]*offsetChange
}

// offsetChange is a commit or a deletion.
type offsetChange struct {
	offset    int64
	began     time.Time
	ended     time.Time // the latest time at which the change can take effect; zero if unbounded
	confirmed bool
	refused   bool
}

func (o *committedOffsets) nextOffset() int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.last++
	return o.last
}

func (o *committedOffsets) add(c *offsetChange, names ...partitionName) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.changes == nil {
		o.changes = map[partitionName][]*offsetChange{}
	}
	for _, name := range names {
		o.changes[name] = append(o.changes[name], c)
	}
}

// change calls send, which commits or deletes the offsets of the given partitions. It records the
// attempt and its outcome.
func (o *committedOffsets) change(offset int64, names []partitionName, send func() error) error {
	c := &offsetChange{offset: offset, began: time.Now()}
	o.add(c, names...)
	err := send()
	o.mu.Lock()
	defer o.mu.Unlock()
	if !isUndecided(err) {
		c.ended = time.Now()
		c.confirmed = err == nil
		c.refused = err != nil
	}
	return err
}

// topicDeleted notes that the coordinator deletes the offsets of a topic when it learns of the
// deletion.
func (o *committedOffsets) topicDeleted(name string, began time.Time) {
	o.add(&offsetChange{offset: noOffset, began: began, ended: time.Now().Add(memberSession)}, possiblePartitions(name)...)
}

// possiblePartitions returns all partitions that topics of these names can ever have.
func possiblePartitions(topics ...string) (names []partitionName) {
	for _, topic := range topics {
		for p := range int32(maxPartitions + 1) {
			names = append(names, partitionName{topic, p})
		}
	}
	return names
}

// check verifies an offset that an OffsetFetch returned. The request was sent at the given time.
//
// The offset must come from a commit or deletion that was neither refused nor overwritten. It
// counts as overwritten if another commit or deletion started after it had finished, and succeeded
// before the OffsetFetch was sent.
func (o *committedOffsets) check(name partitionName, offset int64, sent time.Time) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	var latest *offsetChange
	for _, c := range o.changes[name] {
		if c.confirmed && c.ended.Before(sent) && (latest == nil || c.began.After(latest.began)) {
			latest = c
		}
	}
	if latest == nil {
		latest = &offsetChange{offset: noOffset}
	}
	explains := func(c *offsetChange) bool {
		return c.offset == offset && !c.refused && (c.ended.IsZero() || !c.ended.Before(latest.began))
	}
	if offset == latest.offset || slices.ContainsFunc(o.changes[name], explains) {
		return nil
	}
	return fmt.Errorf("%v has the offset %d, want %d", name, offset, latest.offset)
}

// commit adds an offset for a partition to req, which must already identify its sender, and sends
// it.
func (g *group) commit(c *groupClient, req *kmsg.OffsetCommitRequest, name partitionName) error {
	p := kmsg.NewOffsetCommitRequestTopicPartition()
	p.Partition = name.index
	p.Offset = g.offsets.nextOffset()
	req.Version = 9
	req.Group = g.id
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: name.topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{p}}}
	return g.offsets.change(p.Offset, []partitionName{name}, func() error {
		_, err := askCoordinator[*kmsg.OffsetCommitResponse](c, g.id, req)
		return err
	})
}

// checkOffsets fetches all offsets of a group from a settled cluster, and compares them with what
// was committed and deleted.
func (w *groupWorld) checkOffsets(g *group) {
	sent := time.Now()
	req := &kmsg.OffsetFetchRequest{Version: 9, Groups: []kmsg.OffsetFetchRequestGroup{{Group: g.id, MemberEpoch: -1}}}
	var resp *kmsg.OffsetFetchResponse
	w.await("offsets cannot be fetched", func() (err error) {
		resp, err = askCoordinator[*kmsg.OffsetFetchResponse](w.admin, g.id, req)
		return err
	})
	offsets := map[partitionName]int64{}
	for _, t := range resp.Groups[0].Topics {
		for _, p := range t.Partitions {
			offsets[partitionName{t.Topic, p.Partition}] = p.Offset
		}
	}
	for _, name := range possiblePartitions(topicNames...) {
		offset, ok := offsets[name]
		if !ok {
			offset = noOffset
		}
		if err := g.offsets.check(name, offset, sent); err != nil {
			w.fail("a committed offset does not stay: in group %s, %v", g.id, err)
		}
	}
}
