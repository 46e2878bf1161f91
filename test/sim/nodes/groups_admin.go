package nodes

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// administer stops an application, does something to its empty group, and starts it again.
func (w *groupWorld) administer(g *group) {
	choice := w.random.IntN(7)
	// Let the cluster settle first. Otherwise a delayed request of a former member could change the
	// group back to its previous type.
	if choice >= 4 {
		w.settle()
	}
	listed := w.empty(g)
	topics := w.topics.all()
	switch {
	case choice < 2 && len(topics) > 0:
		w.resetOffsets(g, pick(w.world, topics))
	case choice < 3 && len(topics) > 0:
		w.deleteOffsets(g, pick(w.world, topics))
	case choice < 4:
		w.deleteGroup(g)
	case choice < 5 && len(g.members) == 0:
		w.deleteGroup(g)
		w.changeKind(g, classicKind, consumerKind, shareKind, streamsKind)
	case choice < 6 && listed == classicKind:
		w.changeKind(g, consumerKind, streamsKind)
	case choice < 6 && g.kind != shareKind:
		w.changeKind(g, classicKind)
	default:
		w.checkRefusals(g)
	}
	if listed == classicKind && w.oneIn(2) {
		// Check more often that refused requests leave an empty classic group unchanged. It is the
		// only type of group that a member with another protocol can take over.
		w.checkRefusals(g)
	}
	for _, m := range g.members {
		w.logf("%v returns", m)
		m.paused.Store(false)
		m.idle.Store(false)
	}
	if len(g.members) == 0 {
		w.populate(g)
	}
}

// empty takes all members out of a group, and returns its type. Some share consumers only pause:
// they keep their sessions and their records, and acknowledge those later.
func (w *groupWorld) empty(g *group) (listed groupKind) {
	w.logf("empty group %s", g.id)
	for _, m := range slices.Clone(g.members) {
		if m.protocol == shareKind && w.oneIn(2) {
			w.logf("%v pauses", m)
			m.paused.Store(true)
		} else {
			w.dismiss(m)
		}
	}
	w.insist("a group does not become empty", func() error {
		if slices.ContainsFunc(g.started, (*member).isActive) {
			return fmt.Errorf("a member of %s is still at work", g.id)
		}
		entry, err := w.listGroup(g)
		if err == nil && entry.Group != "" && entry.GroupState != "Empty" {
			err = fmt.Errorf("group %s is %s", g.id, entry.GroupState)
		}
		listed = groupKind(strings.ToLower(entry.GroupType))
		return err
	})
	return listed
}

// listGroup returns what ListGroups says of a group, or nothing if it does not exist.
func (w *groupWorld) listGroup(g *group) (entry kmsg.ListGroupsResponseGroup, err error) {
	// ListGroups succeeds on any broker, so use OffsetFetch to confirm that this broker is the
	// coordinator.
	fetch := &kmsg.OffsetFetchRequest{Version: 9, Groups: []kmsg.OffsetFetchRequestGroup{{Group: g.id, MemberEpoch: -1}}}
	if _, err := askCoordinator[*kmsg.OffsetFetchResponse](w.admin, g.id, fetch); err != nil {
		return entry, err
	}
	resp, err := askCoordinator[*kmsg.ListGroupsResponse](w.admin, g.id, &kmsg.ListGroupsRequest{Version: 5})
	if err != nil {
		return entry, err
	}
	if i := slices.IndexFunc(resp.Groups, func(e kmsg.ListGroupsResponseGroup) bool { return e.Group == g.id }); i >= 0 {
		return resp.Groups[i], nil
	}
	_, err = askCoordinator[*kmsg.OffsetFetchResponse](w.admin, g.id, fetch)
	return entry, err
}

func (w *groupWorld) changeKind(g *group, kinds ...groupKind) {
	g.kind = pick(w.world, kinds)
	w.logf("group %s becomes a %s group", g.id, g.kind)
}

// resetOffsets moves a group to any offset of each partition of a topic, backwards or forwards.
func (w *groupWorld) resetOffsets(g *group, t groupTopic) {
	if g.kind == shareKind {
		w.resetShareOffsets(g, t)
		return
	}
	w.logf("reset the offsets of group %s in %s", g.id, t.name)
	for p := range t.partitions {
		w.insist("offsets cannot be reset", func() error {
			return g.commit(w.admin, kmsg.NewPtrOffsetCommitRequest(), partitionName{t.name, p})
		})
	}
}

func (w *groupWorld) resetShareOffsets(g *group, t groupTopic) {
	wanted := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: t.name}
	ends := w.topics.endOffsets()
	for _, partition := range t.tasks() {
		offset := ends[partition] * w.random.Int64N(4) / 3
		w.logf("reset group %s to offset %d of %v", g.id, offset, partition)
		g.deliveries.reset(partition, offset)
		wanted.Partitions = append(wanted.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{
			Partition: partition.partition, StartOffset: offset,
		})
	}
	req := &kmsg.AlterShareGroupOffsetsRequest{GroupID: g.id, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{wanted}}
	w.insist("offsets cannot be reset", func() error {
		_, err := askCoordinator[*kmsg.AlterShareGroupOffsetsResponse](w.admin, g.id, req)
		return err
	})
}

func (w *groupWorld) deleteOffsets(g *group, t groupTopic) {
	w.logf("delete the offsets of group %s in %s", g.id, t.name)
	if g.kind == shareKind {
		w.deleteShareOffsets(g, t)
		return
	}
	wanted := kmsg.OffsetDeleteRequestTopic{Topic: t.name}
	for p := range t.partitions {
		wanted.Partitions = append(wanted.Partitions, kmsg.OffsetDeleteRequestTopicPartition{Partition: p})
	}
	req := &kmsg.OffsetDeleteRequest{Group: g.id, Topics: []kmsg.OffsetDeleteRequestTopic{wanted}}
	_ = g.offsets.change(noOffset, possiblePartitions(t.name)[:t.partitions], func() error {
		w.insist("offsets cannot be deleted", func() error {
			_, err := askCoordinator[*kmsg.OffsetDeleteResponse](w.admin, g.id, req)
			return unless(err, kerr.GroupIDNotFound)
		})
		return nil
	})
}

func (w *groupWorld) deleteShareOffsets(g *group, t groupTopic) {
	g.deliveries.forget(t.tasks())
	req := &kmsg.DeleteShareGroupOffsetsRequest{GroupID: g.id, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: t.name}}}
	w.insist("offsets cannot be deleted", func() error {
		_, err := askCoordinator[*kmsg.DeleteShareGroupOffsetsResponse](w.admin, g.id, req)
		return unless(err, kerr.GroupIDNotFound, kerr.UnknownTopicOrPartition)
	})
}

func (w *groupWorld) deleteGroup(g *group) {
	w.logf("delete group %s", g.id)
	for _, t := range w.topics.all() {
		g.deliveries.forget(t.tasks())
	}
	req := &kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{g.id}}
	_ = g.offsets.change(noOffset, possiblePartitions(topicNames...), func() error {
		w.insist("a group cannot be deleted", func() error {
			_, err := askCoordinator[*kmsg.DeleteGroupsResponse](w.admin, g.id, req)
			return unless(err, kerr.GroupIDNotFound)
		})
		return nil
	})
}
