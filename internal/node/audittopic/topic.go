package audittopic

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/auth/audit"
	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// partitions is the partition count of a new audit topic. A broker writes to one partition, and
	// moves to the next after an error.
	partitions = 3
	retention  = 30 * 24 * time.Hour
	// writeTimeout limits one Write, including the creation of the topic.
	writeTimeout = 5 * time.Second
)

// Links are connections to other brokers.
type Links interface {
	To(broker int32) kmsg.Requestor
	Close()
}

// Options are the parts of a broker that a Topic needs. All are required.
type Options struct {
	Name              string
	NodeID            int32
	ReplicationFactor int16 // used if the topic has to be created
	Image             func() *metadata.Image
	Replicas          *replica.Manager
	Links             Links // closed with the Topic
	// Create sends the CreateTopics request for the audit topic to the active controller.
	Create request.Controller
}

// Topic is an [audit.Destination] that stores each line as the value of a record. A batch whose
// response is lost is written again, so an event may be in the topic twice.
type Topic struct {
	o    Options
	next int // the partition to write to, modulo the partition count
}

// New returns a Topic. It sends nothing yet.
func New(o Options) *Topic { return &Topic{o: o, next: int(o.NodeID)} }

// Write implements [audit.Destination]. It waits until all in-sync replicas have the records, but
// does not force an fsync.
func (t *Topic) Write(ctx context.Context, lines [][]byte, _ bool) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	if t.o.Image().Topic(t.o.Name) == nil {
		if err := t.create(ctx); err != nil {
			return 0, fmt.Errorf("cannot create topic %s with %d replicas (offsets.topic.replication.factor): %w",
				t.o.Name, t.o.ReplicationFactor, err)
		}
	}
	topic := t.o.Image().Topic(t.o.Name)
	if topic == nil || !slices.ContainsFunc(topic.Partitions, hasLeader) {
		return 0, fmt.Errorf("no partition of topic %s has a leader", t.o.Name)
	}
	for !hasLeader(topic.Partitions[t.next%len(topic.Partitions)]) {
		t.next++
	}
	index := int32(t.next % len(topic.Partitions))
	err := t.append(ctx, topic, index, lines)
	for isTooLarge(err) && len(lines) > 1 {
		lines = lines[:len(lines)/2]
		err = t.append(ctx, topic, index, lines)
	}
	switch {
	case isTooLarge(err):
		return 0, audit.ErrTooLarge
	case err != nil:
		t.next++
		return 0, fmt.Errorf("partition %s-%d: %w", t.o.Name, index, err)
	}
	return len(lines), nil
}

// Close implements [audit.Destination].
func (t *Topic) Close() error {
	t.o.Links.Close()
	return nil
}

func hasLeader(p *metadata.Partition) bool { return p.Leader != metadata.NoLeader }

func isTooLarge(err error) bool {
	return slices.ContainsFunc([]error{kerr.MessageTooLarge, kerr.RecordListTooLarge, log.ErrTooLarge, log.ErrTooLargeForSegment},
		func(e error) bool {
			return errors.Is(err, e)
		})
}

// keyOf returns a unique record key for an event. If an operator turns on compaction, the topic
// therefore neither refuses events nor removes any.
func keyOf(line []byte) []byte {
	sum := sha256.Sum256(line)
	return hex.AppendEncode(nil, sum[:16])
}

// create creates the topic with explicit retention settings, so that the cluster's defaults cannot
// shorten the life of events.
func (t *Topic) create(ctx context.Context) error {
	topic := request.NewTopic(t.o.Name, partitions, t.o.ReplicationFactor, map[string]string{
		"cleanup.policy":    "delete",
		"retention.ms":      fmt.Sprint(retention.Milliseconds()),
		"retention.bytes":   "-1",
		"max.message.bytes": "1048588",
	})
	return request.EnsureTopic(ctx, t.o.Create, topic, writeTimeout)
}

func (t *Topic) append(ctx context.Context, topic *metadata.Topic, index int32, lines [][]byte) error {
	builder, now := record.NewBuilder(record.BuilderOptions{}), time.Now().UnixMilli()
	for _, line := range lines {
		builder.Append(now, keyOf(line), line)
	}
	if leader := topic.Partitions[index].Leader; leader != t.o.NodeID {
		to := request.Topic{Name: topic.Name, ID: topic.ID}
		_, err := request.Produce(ctx, t.o.Links.To(leader), to, index, builder.Build(), writeTimeout)
		return err
	}
	part, err := t.o.Replicas.Partition(t.o.Name, index)
	if err != nil {
		return err
	}
	return part.AppendAndWait(ctx, builder.Build())
}
