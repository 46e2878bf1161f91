package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/lists"
	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Unknown stands for a number that no broker knows.
const Unknown = -1

// Mirror is the status of a mirror. Its JSON is the output of gregor mirror status, so fields may
// only be added. The output leaves out the fields named Detail.
type Mirror struct {
	metadata.Mirror
	// Round is the result of the last round in which everything but the records was copied.
	Round
	Topics []Topic `json:"topics"`
	// IsSettled means that all brokers that have answered know the states of the mirror and of its
	// topics.
	IsSettled bool `json:"-"`
}

// Round is the result of copying the topics, settings, ACLs, offsets and schemas once.
type Round struct {
	// Errors say what was not copied. A mirror with errors cannot be promoted.
	Errors []string `json:"errors,omitempty"`
	// Warnings say what is not copied on purpose, or cannot be.
	Warnings []string `json:"warnings,omitempty"`
	// ActiveGroups are the groups that have members at the source.
	ActiveGroups []string `json:"activeGroups,omitempty"`
	// TakenTopics are the matching topics that are skipped, because this cluster has a topic of its
	// own with the name.
	TakenTopics []string `json:"takenTopics,omitempty"`
	// ShortenedTopics are the copies that lack older records which the source keeps.
	ShortenedTopics []string `json:"shortenedTopics,omitempty"`
	// UncheckedTopics are the copies of which that is unknown, with the cause. Only a complete
	// round has them.
	UncheckedTopics map[string]string `json:"uncheckedTopics,omitempty"`
	// OffsetsCopiedMs is when the offsets of the groups were last copied, or 0 if that is unknown.
	OffsetsCopiedMs int64 `json:"offsetsCopiedMs,omitempty"`
}

// Topic is the status of a mirrored topic.
type Topic struct {
	Name       string               `json:"name"`
	State      metadata.MirrorState `json:"state"`
	ID         metadata.TextUUID    `json:"id"`
	SourceID   metadata.TextUUID    `json:"sourceId"`
	Partitions []Partition          `json:"partitions"`
	Detail     TopicDetail          `json:"detail,omitzero"`
}

// TopicDetail is what only the commands need to know about a topic.
type TopicDetail struct {
	Partitions int32
	// Epoch is the highest leader epoch of the partitions.
	Epoch int32
	// FirstEpoch is the leader epoch in which the topic has last begun to follow, or 0.
	FirstEpoch  int32 `json:",omitempty"`
	IsProtected bool  `json:",omitempty"`
	// HasSchemas is set for the topic of the schema registry.
	HasSchemas bool `json:",omitempty"`
	// IsReversed is set for a topic that this cluster had before it began to follow. MustAlign is
	// set for such a topic until it is open, or the reverse has finished.
	IsReversed, MustAlign bool `json:",omitempty"`
}

// Partition is the status of a mirrored partition.
type Partition struct {
	Partition int32 `json:"partition"`
	// Leader is the broker that has answered, or Unknown.
	Leader int32 `json:"leader"`
	// End is the high watermark.
	End int64 `json:"end"`
	// Lag is the number of offsets by which the source was ahead when it was last heard, or
	// Unknown.
	Lag int64 `json:"lag"`
	// LagSeconds is how long ago the partition last had all records of the source.
	LagSeconds float64 `json:"lagSeconds"`
	// Missed counts the offsets that the source deleted before they were copied.
	Missed int64           `json:"missed,omitempty"`
	Error  string          `json:"error"`
	Detail PartitionDetail `json:"detail,omitzero"`
}

// PartitionDetail is what only the commands need to know about a partition.
type PartitionDetail struct {
	Epoch int32
	// Obeys is set if the leader acts as the states of the mirror and of the topic say.
	Obeys bool `json:",omitempty"`
	// IsVerified is set if the leader has found that its log continues the source's. IsBlocked is
	// set if it could not set its own records aside in a reverse.
	IsVerified, IsBlocked bool `json:",omitempty"`
	// Start, Stable and LogEnd are the log start offset, the last stable offset, and the end of the
	// log with its uncommitted records.
	Start, Stable, LogEnd int64 `json:",omitempty"`
	// Bytes is the size of the records, or Unknown. It is set only for AskLogs with a mirror's
	// name, if the copy has removed records.
	Bytes int64 `json:",omitempty"`
	// Cut is where the mirrored records end.
	Cut int64 `json:",omitempty"`
	// Fork is the cut, or the start of a transaction that a failover has aborted there. Both fields
	// are set only for AskLogs.
	Fork        int64 `json:",omitempty"`
	IsForkExact bool  `json:",omitempty"`
	// CompactedTo and TieredTo are the offsets below which the log is compacted, and is in the
	// remote store.
	CompactedTo, TieredTo int64 `json:",omitempty"`
	// SetAside counts the offsets that the leader has set aside in a reverse.
	SetAside int64 `json:",omitempty"`
	// CaughtUpMs is when the partition last had all records of the source.
	CaughtUpMs int64 `json:",omitempty"`
}

// Follows reports whether the topic takes the records of the source, or would after a resume.
func (t *Topic) Follows() bool {
	return t.State == metadata.MirrorFollowing || t.State == metadata.MirrorPaused
}

// IsOpen reports whether the topic takes the records of clients.
func (t *Topic) IsOpen() bool { return t.State == metadata.MirrorOpen }

// WithoutDetails clears the fields that only the commands need, and returns a list that is not nil.
func WithoutDetails(mirrors []Mirror) []Mirror {
	for _, m := range mirrors {
		for t, p := range Partitions(m.Topics) {
			t.Detail, p.Detail = TopicDetail{}, PartitionDetail{}
		}
	}
	return append([]Mirror{}, mirrors...)
}

// Lag returns the sum of the known lags, the longest lag in seconds, and the number of partitions
// whose lag is unknown.
func (t *Topic) Lag() (records int64, seconds float64, unknown int) {
	for _, p := range t.Partitions {
		records += max(p.Lag, 0)
		seconds = max(seconds, p.LagSeconds)
		if p.Lag == Unknown {
			unknown++
		}
	}
	return records, seconds, unknown
}

// Failing returns the number of partitions that have an error.
func (t *Topic) Failing() (partitions int) {
	for _, p := range t.Partitions {
		if p.Error != "" {
			partitions++
		}
	}
	return partitions
}

// Missed returns the number of offsets that the source deleted before they were copied.
func (t *Topic) Missed() (offsets int64) {
	for _, p := range t.Partitions {
		offsets += p.Missed
	}
	return offsets
}

// NamesOf returns the names of topics.
func NamesOf(topics []Topic) []string {
	names := make([]string, len(topics))
	for i := range topics {
		names[i] = topics[i].Name
	}
	return names
}

// Partitions yields each partition with its topic.
func Partitions(topics []Topic) iter.Seq2[*Topic, *Partition] {
	return func(yield func(*Topic, *Partition) bool) {
		for i := range topics {
			for j := range topics[i].Partitions {
				if !yield(&topics[i], &topics[i].Partitions[j]) {
					return
				}
			}
		}
	}
}

// PartitionErrors returns each error of the partitions once, as "partition t-0: text". It names up
// to named partitions for an error.
func PartitionErrors(topics []Topic, named int) (texts []string) {
	affected := map[string][]ident.TopicPartition{}
	for t, p := range Partitions(topics) {
		if p.Error == "" {
			continue
		}
		if affected[p.Error] == nil {
			texts = append(texts, p.Error)
		}
		affected[p.Error] = append(affected[p.Error], ident.TopicPartition{Topic: t.Name, Partition: p.Partition})
	}
	for i, text := range texts {
		texts[i] = words.SomeNamed("partition", affected[text], named) + ": " + text
	}
	return texts
}

// Client returns the connection to a broker. A negative id stands for any broker.
type Client func(broker int32) kmsg.Requestor

// AnyBroker is the id to pass to a Client if any broker will do.
const AnyBroker int32 = -1

// statusTimeout limits the wait for one broker, so that a silent broker hides only its partitions.
const statusTimeout = 5 * time.Second

// Status is the status of a cluster's mirrors.
type Status struct {
	Mirrors []Mirror
	// Brokers are the running brokers, and Responsible is the one that copies everything but the
	// records.
	Brokers     []int32
	Responsible int32
	// Revision is that of the broker with the newest metadata; see [Answer].
	Revision int64
}

// Collect puts an AskStatus or an AskLogs to all running brokers, and adds their answers up. It
// fails only if no broker answers.
func Collect(ctx context.Context, client Client, q Question) (Status, error) {
	cluster, err := request.Metadata(ctx, client(AnyBroker))
	if err != nil {
		return Status{}, err
	}
	var status Status
	for _, b := range cluster.Brokers {
		status.Brokers = append(status.Brokers, b.NodeID)
	}
	slices.Sort(status.Brokers)
	answers := make([]*Answer, len(status.Brokers))
	errs := make([]error, len(status.Brokers))
	var asking sync.WaitGroup
	for i, id := range status.Brokers {
		asking.Go(func() {
			a, err := Ask(ctx, request.WithTimeout(client(id), statusTimeout), q)
			if err == nil {
				err = checkPartitionCounts(a.Mirrors)
			}
			if err != nil {
				errs[i] = fmt.Errorf("broker %d: %w", id, err)
				return
			}
			answers[i] = &a
		})
	}
	asking.Wait()
	answers = slices.DeleteFunc(answers, func(a *Answer) bool { return a == nil })
	if len(answers) == 0 {
		return status, cmp.Or(append(errs, request.Transient(errors.New("no broker runs")))...)
	}
	status.Mirrors, status.Responsible = merge(answers)
	status.Revision = newestOf(answers).Revision
	if i := slices.Index(status.Brokers, status.Responsible); i >= 0 && errs[i] != nil {
		status.warnOfSilence()
	}
	return status, nil
}

// warnOfSilence notes that the result of the rounds is unknown, lest a mirror seem to have no
// errors.
func (s *Status) warnOfSilence() {
	for i := range s.Mirrors {
		if m := &s.Mirrors[i]; m.State == metadata.MirrorFollowing {
			m.Warnings = append(m.Warnings,
				fmt.Sprintf("Broker %d does not answer, so it is unknown whether topics, settings and offsets are copied", s.Responsible))
		}
	}
}

// maxPartitions limits the memory that an answer can make merge take. In a reverse, a broker
// collects the answers of another cluster.
const maxPartitions = 1 << 20

func checkPartitionCounts(mirrors []Mirror) error {
	var total int64
	for _, m := range mirrors {
		for _, t := range m.Topics {
			total += int64(t.Detail.Partitions)
			if t.Detail.Partitions < 0 || total > maxPartitions {
				return fmt.Errorf("the answer has a negative number of partitions, or more than %d", maxPartitions)
			}
		}
	}
	return nil
}

// noLeader is the error of a partition for which no broker has answered.
const noLeader = "the partition has no leader here, or its leader does not answer; gregor doctor says why"

func newestOf(answers []*Answer) *Answer {
	return slices.MaxFunc(answers, func(a, b *Answer) int { return cmp.Compare(a.Offset, b.Offset) })
}

// merge takes the mirrors and their topics from the broker with the newest metadata, and each
// partition from its leader.
func merge(answers []*Answer) (mirrors []Mirror, responsible int32) {
	newest := newestOf(answers)
	mirrors = make([]Mirror, len(newest.Mirrors))
	for i, m := range newest.Mirrors {
		mirrors[i] = withoutAnswers(m)
		for _, a := range answers {
			at := slices.IndexFunc(a.Mirrors, func(other Mirror) bool { return other.Name == m.Name })
			if at < 0 {
				mirrors[i].IsSettled = false
				continue
			}
			mirrors[i].add(&a.Mirrors[at])
		}
	}
	return mirrors, newest.Responsible
}

// withoutAnswers returns m as it is before any leader has answered.
func withoutAnswers(m Mirror) Mirror {
	m.Round = Round{}
	m.IsSettled = true
	m.Topics = append([]Topic{}, m.Topics...)
	for i := range m.Topics {
		t := &m.Topics[i]
		t.Partitions = make([]Partition, t.Detail.Partitions)
		for index := range t.Partitions {
			t.Partitions[index] = Partition{Partition: int32(index), Leader: Unknown, End: Unknown, Lag: Unknown, Error: noLeader}
		}
	}
	return m
}

// add adds the answer of one broker. The topics of both are sorted by name.
func (m *Mirror) add(answer *Mirror) {
	// Two brokers run the rounds for a moment when a broker with a lower id starts.
	m.Errors = lists.Distinct(slices.Concat(m.Errors, answer.Errors))
	m.Warnings = lists.Distinct(slices.Concat(m.Warnings, answer.Warnings))
	m.ActiveGroups = lists.Distinct(slices.Concat(m.ActiveGroups, answer.ActiveGroups))
	m.TakenTopics = lists.Distinct(slices.Concat(m.TakenTopics, answer.TakenTopics))
	m.ShortenedTopics = lists.Distinct(slices.Concat(m.ShortenedTopics, answer.ShortenedTopics))
	m.OffsetsCopiedMs = max(m.OffsetsCopiedMs, answer.OffsetsCopiedMs)
	m.IsSettled = m.IsSettled && answer.State == m.State
	for i := range m.Topics {
		t := &m.Topics[i]
		at, found := slices.BinarySearchFunc(answer.Topics, t.Name, func(t Topic, name string) int { return cmp.Compare(t.Name, name) })
		if !found || answer.Topics[at].ID != t.ID {
			m.IsSettled = false
			continue
		}
		isCurrent := answer.Topics[at].State == t.State
		m.IsSettled = m.IsSettled && isCurrent
		for _, p := range answer.Topics[at].Partitions {
			if p.Partition < 0 || int(p.Partition) >= len(t.Partitions) {
				continue
			}
			// A former leader may not know yet that it was replaced.
			if known := &t.Partitions[p.Partition]; known.Leader == Unknown || known.Detail.Epoch < p.Detail.Epoch {
				*known = p
				known.Detail.Obeys = p.Detail.Obeys && isCurrent
			}
		}
	}
}
