package interop

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/metadata"
	"gregor/internal/mirror/source"
	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"
	"gregor/test/kit"
)

func commitAt(t *testing.T, cluster *kadm.Client, group string, offsets ...kadm.Offset) {
	t.Helper()
	var all kadm.Offsets
	for _, o := range offsets {
		all.Add(o)
	}
	kit.Retry(t, func() error { return cluster.CommitAllOffsets(kit.Context(t), group, all) })
}

// awaitCommit waits until a group has an offset for partition 0, and returns the commit.
func awaitCommit(t *testing.T, cluster *kadm.Client, group, topic string, want int64) (got kadm.OffsetResponse) {
	t.Helper()
	kit.Eventually(t, func() error {
		offsets, err := cluster.FetchOffsets(kit.Context(t), group)
		var found bool
		got, found = offsets.Lookup(topic, 0)
		if !found || got.At != want {
			return fmt.Errorf("group %s has the offsets %+v (%v), want %d for %s", group, offsets, err, want, topic)
		}
		return nil
	})
	return got
}

// mirrorOffsets checks which offsets are copied, and in what form.
func mirrorOffsets(t *testing.T, s *mirrorSource) {
	const topic, other = "offsets-topic", "unmirrored-topic"
	f := newFollowing(t, s.addr)
	f.createAtSource(topic, 1)
	f.createAtSource(other, 1)
	kit.Produce(t, manualProducer(t, s.addr), numbered(topic, 0, 10)...)
	commitAt(t, f.theirs, "offsets-middle", kadm.Offset{Topic: topic, At: 4, Metadata: "grüße"}, kadm.Offset{Topic: other})
	commitAt(t, f.theirs, "offsets-zero", kadm.Offset{Topic: topic})
	commitAt(t, f.theirs, "offsets-beyond", kadm.Offset{Topic: topic, At: 1000})
	commitAt(t, f.theirs, "offsets-taken", kadm.Offset{Topic: topic, At: 5})
	commitAt(t, f.theirs, "unmirrored-group", kadm.Offset{Topic: topic, At: 3})
	f.create("offsets-", "--groups", "offsets-.*")
	if got := awaitCommit(t, f.ours, "offsets-middle", topic, 4); got.Metadata != "grüße" || got.LeaderEpoch != -1 {
		t.Errorf("the copied commit is %+v, want the source's metadata and the epoch -1", got)
	}
	awaitCommit(t, f.ours, "offsets-zero", topic, 0)
	awaitCommit(t, f.ours, "offsets-beyond", topic, 10)
	awaitCommit(t, f.ours, "offsets-taken", topic, 5)

	commitAt(t, f.ours, "offsets-taken", kadm.Offset{Topic: topic, At: 7, LeaderEpoch: -1})
	commitAt(t, f.theirs, "offsets-taken", kadm.Offset{Topic: topic, At: 6})
	commitAt(t, f.theirs, "offsets-middle", kadm.Offset{Topic: topic, At: 2})
	if out := f.must("promote", "--execute"); !strings.Contains(out, "offsets-taken are not copied") {
		t.Errorf("the promotion does not name the group that is used at the target:\n%s", out)
	}
	awaitCommit(t, f.ours, "offsets-middle", topic, 2)
	awaitCommit(t, f.ours, "offsets-taken", topic, 7)
	listed, err := f.ours.ListGroups(kit.Context(t))
	if want := []string{"offsets-beyond", "offsets-middle", "offsets-taken", "offsets-zero"}; !slices.Equal(listed.Groups(), want) {
		t.Errorf("the target has the groups %q (%v), want %q", listed.Groups(), err, want)
	}
}

// mirrorShareGroups checks that a share group goes on at the start offset that it had at the
// source.
func mirrorShareGroups(t *testing.T, s *mirrorSource) {
	const topic, group = "shared-topic", "shared-group"
	f := newFollowing(t, s.addr)
	f.createAtSource(topic, 1)
	kit.Produce(t, manualProducer(t, s.addr), numbered(topic, 0, 10)...)
	topics, err := f.theirs.ListTopics(kit.Context(t), topic)
	kit.Must(t, err)
	theirs := kit.Client(t, s.addr).Broker(1)
	startAt := func(offset int64) {
		t.Helper()
		client := admin.Client(func(int32) kmsg.Requestor { return theirs })
		partition := tiered.Partition{Topic: topic, TopicID: metadata.UUID(topics[topic].ID)}
		kit.Eventually(t, func() error {
			err := client.SetOffsets(kit.Context(t), group, true, []admin.GroupOffset{{Partition: partition, Offset: offset}})
			return errors.Join(err, hasShareOffset(t, theirs, group, offset))
		})
	}
	startAt(3)
	f.create("shared-")
	ours := kit.Client(t, f.target.Addr).Broker(1)
	kit.Eventually(t, func() error { return hasShareOffset(t, ours, group, 3) })
	startAt(6)
	f.must("promote", "--execute")
	read := kit.MustTool(t, "console-share-consumer", "--bootstrap-server", f.target.Addr, "--topic", topic, "--group", group,
		"--max-messages", "4")
	if read != "6\n7\n8\n9\n" {
		t.Errorf("the share group reads %q, want the records from 6 on", read)
	}
}

func hasShareOffset(t *testing.T, coordinator kmsg.Requestor, group string, want int64) error {
	groups := []source.Group{{Name: group}}
	source.FetchShareOffsets(kit.Context(t), coordinator, groups)
	if got := groups[0]; len(got.Offsets) != 1 || got.Offsets[0].Offset != want {
		return fmt.Errorf("the share group is %+v, want the start offset %d", got, want)
	}
	return nil
}
