package catalog

import (
	"fmt"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/tiered"
)

// Token identifies a catalog record that has a random id and no effect. Only the cluster that wrote
// the record, and later clones of that cluster, can contain it. Package owner uses tokens to detect
// outdated clones. The zero value means no token.
//
// The record finishes the deletion of a segment that never existed, in a partition that no topic
// can have. Apache Kafka skips the records of partitions that it does not serve, and [State] in
// every release ignores updates of unknown segments.
type Token struct {
	Partition int32 // partition of __remote_log_metadata
	Offset    int64
	ID        metadata.UUID
}

// IsZero reports whether t is the zero value.
func (t Token) IsZero() bool { return t == Token{} }

func (t Token) String() string {
	return fmt.Sprintf("the record %s at offset %d of %s-%d", t.ID, t.Offset, ident.RemoteLogTopic, t.Partition)
}

// tokenTopic is the topic name in token records. The colon makes it invalid for a real topic.
const tokenTopic = "gregor:owner"

// TokenPartition returns a fictitious partition that [PartitionFor] maps to home, which is one of
// the n partitions of __remote_log_metadata.
func TokenPartition(home, n int32) tiered.Partition {
	p := tiered.Partition{Topic: tokenTopic}
	copy(p.TopicID[:], tokenTopic)
	for PartitionFor(p, n) != home {
		p.Index++
	}
	return p
}

// EncodeToken encodes the catalog record for the ownership token with the given id. p must come
// from [TokenPartition].
func EncodeToken(p tiered.Partition, id metadata.UUID, broker int32, eventMs int64) ([]byte, error) {
	return EncodeUpdate(tiered.Segment{Partition: p, ID: id, State: tiered.DeleteFinished, Broker: broker, EventMs: eventMs})
}

// IsToken reports whether r is a token record. If so, r.Segment.ID is the token's id.
func (r Record) IsToken() bool {
	return r.Kind == UpdateSegment && r.Segment.Partition.Topic == tokenTopic
}
