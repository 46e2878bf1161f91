package group

import (
	"archive/zip"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"

	"gregor/internal/coordinator"
	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/records"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"
)

// logOfKafka returns the records that Apache Kafka 4.4.0 wrote to __consumer_offsets for
// TestTakeover of test/protocol/groups.
func logOfKafka(t *testing.T) (log []coordinator.Record) {
	archive, err := zip.OpenReader("../../../test/protocol/groups/testdata/takeover.zip")
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	segment, err := fs.ReadFile(archive, ident.OffsetsTopic+"-0/00000000000000000000.log")
	if err != nil {
		t.Fatal(err)
	}
	for len(segment) > 0 {
		var batch record.Batch
		batch, segment, err = record.Next(segment)
		if err != nil {
			t.Fatal(err)
		}
		for r, err := range batch.Records() {
			if err != nil {
				t.Fatal(err)
			}
			log = append(log, coordinator.Record{
				Key: slices.Clone(r.Key), Value: slices.Clone(r.Value), ProducerID: coordinator.NoProducer,
			})
		}
	}
	return log
}

// partlyCompacted returns the log as a coordinator may see it during compaction. A random prefix is
// fully compacted, and has no tombstones. In the rest, each superseded record is randomly kept or
// dropped.
func partlyCompacted(t *rapid.T, log []coordinator.Record) (kept []coordinator.Record) {
	last := map[string]int{}
	for i, r := range log {
		last[string(r.Key)] = i
	}
	clean := rapid.IntRange(0, len(log)).Draw(t, "clean")
	for i, r := range log {
		isLast := last[string(r.Key)] == i
		if i < clean && isLast && r.Value != nil || i >= clean && (isLast || rapid.Bool().Draw(t, "kept")) {
			kept = append(kept, r)
		}
	}
	return kept
}

func worldFrom(log ...coordinator.Record) *world {
	w := newWorld()
	w.log = log
	w.committed = len(log)
	w.elect()
	return w
}

// typesOfGroups returns the type of each group, according to ListGroups.
func (w *world) typesOfGroups() map[string]string {
	types := map[string]string{}
	for _, g := range w.answered[w.ask(Caller{}, &kmsg.ListGroupsRequest{})].(*kmsg.ListGroupsResponse).Groups {
		types[g.Group] = g.GroupType
	}
	return types
}

func TestLogOfKafkaHasTheSameGroupsAfterAnyCompaction(t *testing.T) {
	log := logOfKafka(t)
	want, err := loadAsKafka(log)
	if err != nil {
		t.Fatal(err)
	}
	if want["deleted-consumer-group"] != "" || want["failed-reset"] != "share" {
		t.Fatalf("the log has the groups %v", want)
	}
	rapid.Check(t, func(t *rapid.T) {
		if got := worldFrom(partlyCompacted(t, log)...).typesOfGroups(); !maps.Equal(got, want) {
			t.Fatalf("the groups are\n%v\nwant\n%v", got, want)
		}
	})
}

func TestTypeOfTheLastRecordWins(t *testing.T) {
	commit := offsetRecord("g", "t", 0, &offset{at: 7, expiresMs: -1})
	inTransaction := commit
	inTransaction.ProducerID = 1
	uncommit := offsetTombstone("g", "t", 0)
	classic := groupRecord("g", newLive(0))
	consumer := records.Encode(&records.ConsumerGroup{Group: "g", Epoch: 2})
	consumerEnds := records.Tombstone(&records.ConsumerGroup{Group: "g"})
	topology := records.Encode(&records.StreamsTopology{Group: "g"})
	unknownType := coordinator.Record{Key: []byte{0, 9, 0, 1, 'g'}, Value: []byte{0, 0}}
	unknownVersion := coordinator.Record{Key: consumer.Key, Value: []byte{0, 1}}
	type log = []coordinator.Record
	for name, c := range map[string]struct {
		log  log
		want string
	}{
		"deleted group": {log{consumer, commit, uncommit, consumerEnds}, ""},
		"deleted group of which the values are gone": {log{commit, uncommit, consumerEnds}, ""},
		"deleted group with an open transaction":     {log{consumer, inTransaction, uncommit, consumerEnds}, ""},
		"offset that outlasts its group":             {log{consumer, commit, consumerEnds}, "classic"},
		"transaction that outlasts its group":        {log{consumer, inTransaction, consumerEnds}, "classic"},
		"offset after the deletion":                  {log{consumer, consumerEnds, commit}, "classic"},
		"classic group after a forgotten key":        {log{topology, classic}, "classic"},
		"deleted group after a forgotten key":        {log{topology, classic, groupTombstone("g")}, ""},
		"classic group without its tombstone":        {log{classic, consumer, consumerEnds}, ""},
		"tombstone of another type":                  {log{topology, consumerEnds}, "streams"},
		"records that only another version knows":    {log{unknownType, unknownVersion}, ""},
	} {
		if got := worldFrom(c.log...).typesOfGroups()["g"]; got != c.want {
			t.Errorf("%s: the group has the type %q, want %q", name, got, c.want)
		}
	}
}

func TestMemberInAnUnknownStateMustStillRevokeInTime(t *testing.T) {
	held := []records.Partitions{{TopicID: idOf("t"), Partitions: []int32{0}}}
	w := worldFrom(
		records.Encode(&records.ConsumerMember{Group: "g", Member: "a", Topics: []string{"t"}, RebalanceTimeoutMs: 1000}),
		records.Encode(&records.ConsumerCurrent{Group: "g", Member: "a", Epoch: 1, State: 127, Revoking: held}),
	)
	w.pass(1000)
	if g := w.m.epochGroups["g"]; len(g.members) > 0 {
		t.Errorf("after the rebalance timeout the group is %s", w.summary(g))
	}
}

func TestKafkaLoadsTheDeletionOfAGroupWithAStrayTarget(t *testing.T) {
	w := worldFrom(records.Encode(&records.ConsumerTarget{Group: "g", Member: "gone"}))
	w.ask(Caller{}, &kmsg.DeleteGroupsRequest{Groups: []string{"g"}})
	if groups, err := loadAsKafka(w.log); err != nil || len(groups) > 0 {
		t.Errorf("Kafka finds %v, %v", groups, err)
	}
}

// One group id is used with a random sequence of group types, such as classic, consumer and share.
// A model of Apache Kafka's loader must accept the resulting __consumer_offsets records, compacted
// or not, and arrive at the same group.
func TestKafkaLoadsWhatWeWrite(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld()
		w.setTopic("log", 2)
		w.config.OffsetsRetentionMs = 100_000
		beat := func(epoch int32) func(*rapid.T) {
			return func(t *rapid.T) {
				kind := Kind(rapid.IntRange(0, 2).Draw(t, "kind"))
				member := rapid.SampledFrom([]string{"a", "b"}).Draw(t, "member")
				w.ask(Caller{Version: 1}, heartbeatOf(kind, "g", member, epoch, []string{"t"}, assign.Tasks{}))
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"join":  beat(joinEpoch),
			"leave": beat(leaveEpoch),
			"classic join": func(*rapid.T) {
				token := w.ask(Caller{ClientID: "c"}, classicJoinOf(""))
				w.pass(int64(w.config.InitialRebalanceDelayMs))
				if r, ok := w.answered[token].(*kmsg.JoinGroupResponse); ok {
					w.ask(Caller{}, &kmsg.SyncGroupRequest{Group: "g", MemberID: r.MemberID, Generation: r.Generation})
				}
			},
			"commit":   func(*rapid.T) { w.ask(Caller{Version: 9}, unmanagedCommit("g", "t/0=7")) },
			"reset":    func(*rapid.T) { w.ask(Caller{}, resetOf(0, 5)) },
			"delete":   func(*rapid.T) { w.ask(Caller{}, &kmsg.DeleteGroupsRequest{Groups: []string{"g"}}) },
			"finish":   func(*rapid.T) { w.finishWork(w.work) },
			"pass":     func(t *rapid.T) { w.pass(rapid.SampledFrom([]int64{40_000, 700_000}).Draw(t, "ms")) },
			"failover": func(*rapid.T) { w.elect() },
		})
		w.elect()
		want := w.typesOfGroups()
		for name, log := range map[string][]coordinator.Record{"whole": w.log, "compacted": compacted(w.log)} {
			if got, err := loadAsKafka(log); err != nil || !maps.Equal(got, want) {
				t.Fatalf("in the %s log Kafka finds %v, %v; want %v\n%s", name, got, err, want, w.take())
			}
		}
		if got := worldFrom(partlyCompacted(t, w.log)...).typesOfGroups(); !maps.Equal(got, want) {
			t.Fatalf("after a compaction we find %v, want %v\n%s", got, want, w.take())
		}
	})
}

// kafkaGroup models a group while Apache Kafka loads __consumer_offsets. It holds only the state
// that determines whether Kafka accepts the group's next record.
type kafkaGroup struct {
	kind           string
	isSimple       bool
	members        map[string]bool // true after the tombstone for the member's current assignment
	targets        map[string]bool
	hasTargetEpoch bool
}

// loadAsKafka models how Apache Kafka 4.4 loads a partition of __consumer_offsets. It returns the
// type of each group, or an error if Kafka would fail to load the partition.
func loadAsKafka(log []coordinator.Record) (map[string]string, error) {
	groups := map[string]*kafkaGroup{}
	for i, r := range log {
		e, err := decode(r.Key, r.Value)
		switch {
		case err != nil:
		case e.record != nil:
			err = loadEpochRecordAsKafka(groups, e.record, r.Value == nil)
		case e.offset != nil && groups[e.group] == nil:
			groups[e.group] = &kafkaGroup{kind: classicType, isSimple: true}
		case e.stored != nil:
			groups[e.group] = &kafkaGroup{kind: classicType, isSimple: e.stored.protocolType == ""}
		case e.keyType == keyGroup:
			delete(groups, e.group)
		}
		if err != nil {
			return nil, fmt.Errorf("record %d, %s: %w", i, describeRecord(r), err)
		}
	}
	types := map[string]string{}
	for id, g := range groups {
		types[id] = g.kind
	}
	return types, nil
}

func loadEpochRecordAsKafka(groups map[string]*kafkaGroup, r records.Record, deleted bool) error {
	kind := kindOf(r)
	g := groups[r.GroupID()]
	switch {
	case g == nil && deleted:
		return nil
	case g == nil, g.isSimple && kind != Share:
		g = &kafkaGroup{kind: kind.String(), members: map[string]bool{}, targets: map[string]bool{}, hasTargetEpoch: true}
		groups[r.GroupID()] = g
	case g.kind != kind.String():
		return fmt.Errorf("the group has the type %s", g.kind)
	}
	name, member, _ := strings.Cut(describeEpochRecord(r, false), " ")
	hasLeft, isMember := g.members[member]
	isEarly := false
	switch strings.TrimPrefix(strings.ToLower(name), g.kind) {
	case "member":
		isEarly = isMember && (!hasLeft || g.targets[member])
		put(g.members, member, hasLeft, deleted)
	case "current":
		put(g.members, member, deleted, deleted && !isMember)
	case "target":
		put(g.targets, member, true, deleted)
	case "targetepoch":
		isEarly = len(g.targets) > 0
		g.hasTargetEpoch = !deleted
	case "group":
		isEarly = len(g.members)+len(g.targets) > 0 || g.hasTargetEpoch
		put(groups, r.GroupID(), g, deleted)
	}
	if deleted && isEarly {
		return fmt.Errorf("other tombstones must come first: %+v", g)
	}
	return nil
}
