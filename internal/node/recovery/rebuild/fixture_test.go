package rebuild

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/controller"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
)

// history is an immutable metadata log. Appending returns a new log, so a test can branch several
// logs from a common prefix.
type history []journal.Batch

func newHistory(brokers ...int32) history {
	var records []metadata.Record
	for _, r := range controller.BootstrapRecords() {
		records = append(records, r.Record)
	}
	for _, id := range brokers {
		records = append(records, &metadata.RegisterBrokerRecord{BrokerID: id, BrokerEpoch: 1})
	}
	return history{}.with(1, 1000, records...)
}

func (h history) with(epoch int32, timeMs int64, records ...metadata.Record) history {
	b := journal.Batch{Epoch: epoch, TimestampMs: timeMs}
	if len(h) > 0 {
		b.Offset = h[len(h)-1].LastOffset + 1
	}
	b.LastOffset = b.Offset + int64(len(records)) - 1
	for _, r := range records {
		b.Values = append(b.Values, metadata.Versioned{Record: r, Version: r.MaxVersion()}.Append(nil))
	}
	return append(slices.Clone(h), b)
}

func (h history) mark() journal.Mark { return h[len(h)-1].Mark() }

func (h history) copy(path string, kind Kind) *Copy {
	l := NewLoader(path, kind, "cluster")
	for _, b := range h {
		l.Commit(b)
	}
	if l.Err != nil {
		panic(l.Err)
	}
	return l.Copy(0, 0, nil)
}

// snapshot returns a copy of the metadata log in which all records of h are compacted into one
// snapshot.
func (h history) snapshot(path string, kind Kind) *Copy {
	l := NewLoader(path, kind, "cluster")
	if err := l.Load(SnapshotOf(h.mark(), Records(h.copy("", kind).Image))); err != nil {
		panic(err)
	}
	return l.Copy(0, 0, nil)
}

func idOf(text string) (id metadata.UUID) {
	copy(id[:], text)
	return id
}

// topicRecords returns the records that create a topic with one partition. The label is the topic's
// name with an optional suffix: "orders#2" is named "orders", but has a different topic id.
func topicRecords(label string, replicas ...int32) []metadata.Record {
	name, _, _ := strings.Cut(label, "#")
	return []metadata.Record{
		&metadata.TopicRecord{Name: name, TopicID: idOf(label)},
		&metadata.PartitionRecord{
			TopicID: idOf(label), Replicas: replicas, ISR: replicas, Leader: replicas[0],
			LeaderEpoch: 3, Directories: make([]metadata.UUID, len(replicas)),
		},
		&metadata.ConfigRecord{ResourceType: int8(metadata.TopicConfig), ResourceName: name, Name: "retention.ms", Value: new("5")},
	}
}

func acl(principal string) metadata.Record {
	return &metadata.AccessControlEntryRecord{ID: idOf(principal), Principal: principal}
}

func noOps(n int) []metadata.Record {
	return slices.Repeat([]metadata.Record{&metadata.NoOpRecord{}}, n)
}

func logOf(label string, partition int32) Replica {
	name, _, _ := strings.Cut(label, "#")
	return Replica{Topic: name, Partition: partition, TopicID: idOf(label), LatestEpoch: 3, EndOffset: 10, SizeBytes: 100}
}

func dirOf(node int32, seen journal.Mark, logs ...Replica) *Directory {
	return &Directory{Path: "/data", NodeID: node, ID: metadata.UUID{0: 'd', 1: byte(node)}, Seen: seen, Replicas: logs}
}

func mustRebuild(t *testing.T, s Settings, dirs []*Directory, copies ...*Copy) *Result {
	t.Helper()
	s.First = controller.BootstrapRecords()
	r, err := Metadata(Evidence{Directories: dirs, Copies: copies}, s)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// expectText checks that the sentences match each regular expression. A pattern that starts with !
// must not match.
func expectText(t *testing.T, sentences []string, patterns ...string) {
	t.Helper()
	text := strings.Join(sentences, "\n")
	for _, pattern := range patterns {
		expression, isAbsent := strings.CutPrefix(pattern, "!")
		if regexp.MustCompile(expression).MatchString(text) == isAbsent {
			t.Errorf("want %#q in:\n%s", pattern, text)
		}
	}
}

func expectTopics(t *testing.T, r *Result, labels ...string) {
	t.Helper()
	var got []string
	for topic := range r.Image.Topics() {
		got = append(got, strings.TrimRight(string(topic.ID[:]), "\x00"))
	}
	if !slices.Equal(got, labels) {
		t.Errorf("the topics are %q, want %q", got, labels)
	}
}

// registration returns the registration record of a broker whose properties file has the given
// setting.
func registration(id int32, key, value string) metadata.Record {
	r := &metadata.RegisterBrokerRecord{BrokerID: id, BrokerEpoch: 2}
	for _, name := range metadata.NodeFeatures(map[string]string{key: value}) {
		r.Features = append(r.Features, metadata.RecordFeature{Name: name, MaxSupportedVersion: 1})
	}
	return r
}
