package backupwire

import (
	"context"
	"errors"
	"fmt"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// MaxLabelBytes limits the label of a restore, which must not be empty.
	MaxLabelBytes = metadata.MaxRestoreLabelBytes
	// MaxAppendBytes limits the batches of one Append, without the last of them.
	MaxAppendBytes = 16 << 20
	// partitionsPerStep keeps the records of a step within what the controller writes at once.
	partitionsPerStep = 5000
)

// State is how far a restore has come.
type State = metadata.MirrorState

// Clients can neither read nor write a topic until it is open.
const (
	Following = metadata.MirrorFollowing // The topic takes batches.
	Stopped   = metadata.MirrorStopped   // The topic takes the offsets of groups.
	Open      = metadata.MirrorOpen
)

// Restore is a topic that is or was restored.
type Restore struct {
	Topic      string
	ID         ident.UUID
	Label      string
	State      State
	Partitions int32
	// Ready has the partitions that the asked broker leads, and that have obeyed a stop or an
	// opening.
	Ready []int32 `json:",omitempty"`
}

// NewTopicSetting returns the value of gregor.mirror with which CreateTopics begins a restore.
// sourceEpoch is the highest leader epoch that the saved topic had. Creating the topic needs Alter
// on the cluster. A cluster that cannot restore refuses the setting.
func NewTopicSetting(label string, sourceEpoch int32) string {
	return metadata.MirrorChange{Step: metadata.StepCreate, Restore: label, SourceEpoch: sourceEpoch}.String()
}

// TakeSchemasTopic begins a restore in the existing topic of the cluster's schema registry, which
// cannot be deleted. The topic keeps its id and its settings, and its records are set aside. So the
// caller must have seen that it has no schema. The controller refuses with TOPIC_ALREADY_EXISTS if
// the brokers serve no registry from the topic, or have given out an id. It needs the permissions
// of [Step].
func TakeSchemasTopic(ctx context.Context, broker kmsg.Requestor, topic request.Topic, label string, sourceEpoch int32) error {
	change := metadata.MirrorChange{
		Step: metadata.StepReverse, Restore: label, TopicID: metadata.TextUUID(topic.ID), SourceEpoch: sourceEpoch, Cuts: []int64{0},
	}
	edits := request.ConfigEdits{topic.Name: {request.SetConfig(config.MirrorKey, change.String())}}
	return request.AlterConfigs(ctx, transiently(broker), request.NewAlterConfigs(kmsg.ConfigResourceTypeTopic, edits), request.Answer)
}

// Restores returns the topics that are or were restored, as the broker knows them, sorted by name.
// It needs Alter or DescribeConfigs on the cluster.
func Restores(ctx context.Context, broker kmsg.Requestor) ([]Restore, error) {
	a, err := ask(ctx, broker, Question{Kind: AskRestores})
	if a.OldNode != "" {
		return nil, fmt.Errorf("%w (%s)", ErrUnsupported, a.OldNode)
	}
	return a.Restores, err
}

// TieredRestores returns the topics whose restore from tiered storage has not ended. It needs the
// permissions of [Restores].
func TieredRestores(ctx context.Context, broker kmsg.Requestor) ([]string, error) {
	a, err := ask(ctx, broker, Question{Kind: AskRestores})
	return a.TieredRestores, err
}

// ErrBehind means that a log lacks records that it has had, as after an unclean election. The
// caller must go on from the end that Append has returned.
var ErrBehind = errors.New("the log ends below the offset that the restore has reached")

// Append appends whole batches with their offsets to a partition of a following topic, and returns
// where the log ends once all of it is committed. It skips batches below the end, and allows gaps.
// So it needs to know the offset from, which the caller believes the log has reached, and returns
// [ErrBehind] with the real end otherwise, unless from is at most start. It needs Alter on the
// cluster and Write on the topic. A wrong checksum is CORRUPT_MESSAGE, which is not transient here.
//
// Afterwards it raises the log start offset to start, unless the log ends before that. Without
// batches, a log that ends before start moves its end there too. To ask only for the end, give 0
// for from and start: a log that has moved to start cannot take a batch that begins before it.
//
// A call without batches also waits until the leader's log is on its disk.
func Append(
	ctx context.Context, leader kmsg.Requestor, topic request.Topic, partition int32, label string, from int64, batches []byte, start int64,
) (end int64, _ error) {
	a, err := ask(ctx, leader, Question{
		Kind: AskAppend, TopicID: metadata.TextUUID(topic.ID), Partition: partition, Label: label,
		From: from, Start: start, Batches: batches,
	})
	if a.IsBehind {
		return a.End, ErrBehind
	}
	return a.End, err
}

// Step moves topics to the state Stopped, or from there to Open. It needs Alter on the cluster and
// AlterConfigs on the topics. After an error, some topics may have taken the step.
func Step(ctx context.Context, broker kmsg.Requestor, restores []Restore, to State) error {
	step := map[State]metadata.MirrorStep{Stopped: metadata.StepStop, Open: metadata.StepOpen}[to]
	edits := request.ConfigEdits{}
	partitions := 0
	for i, r := range restores {
		change := metadata.MirrorChange{Step: step, Restore: r.Label, TopicID: metadata.TextUUID(r.ID)}
		edits[r.Topic] = []request.ConfigEdit{request.SetConfig(config.MirrorKey, change.String())}
		partitions += int(r.Partitions) + 1
		if i+1 < len(restores) && partitions+int(restores[i+1].Partitions) < partitionsPerStep {
			continue
		}
		req := request.NewAlterConfigs(kmsg.ConfigResourceTypeTopic, edits)
		if err := request.AlterConfigs(ctx, transiently(broker), req, request.Answer); err != nil {
			return err
		}
		clear(edits)
		partitions = 0
	}
	return nil
}

// transiently marks the errors of a connection as transient.
func transiently(to kmsg.Requestor) kmsg.Requestor {
	return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		resp, err := to.Request(ctx, req)
		if err != nil {
			return nil, request.Transient(err)
		}
		return resp, nil
	})
}

// Obeyed asks each of the cluster's brokers once. It returns nil if all that answer know that the
// topics have reached the state, and each partition has a leader that has obeyed. Then the markers
// of the aborted transactions are committed. Otherwise a transient error says what is missing.
func Obeyed(ctx context.Context, brokers []kmsg.Requestor, restores []Restore, state State) error {
	type partition struct {
		topic ident.UUID
		index int32
	}
	isReady := map[partition]bool{}
	partitions := map[ident.UUID]int32{}
	var unanswered error
	for _, broker := range brokers {
		a, err := ask(ctx, broker, Question{Kind: AskRestores})
		if request.IsTransient(err) {
			unanswered = fmt.Errorf("; a broker does not answer: %w", err)
			continue
		}
		if err != nil {
			return err
		}
		known := map[ident.UUID]Restore{}
		for _, r := range a.Restores {
			known[r.ID] = r
		}
		for _, wanted := range restores {
			r := known[wanted.ID]
			if r.State != state && r.State != Open {
				return request.Transient(fmt.Errorf("a broker does not know yet that topic %s is %s", wanted.Topic, state))
			}
			partitions[r.ID] = r.Partitions
			for _, index := range r.Ready {
				isReady[partition{r.ID, index}] = true
			}
		}
	}
	for _, r := range restores {
		for index := range max(partitions[r.ID], 1) {
			if !isReady[partition{r.ID, index}] {
				err := fmt.Errorf("partition %s-%d has no leader that is %s with enough in-sync replicas", r.Topic, index, state)
				if unanswered != nil {
					err = fmt.Errorf("%w%w", err, unanswered)
				}
				return request.Transient(err)
			}
		}
	}
	return nil
}
