package catalog

import (
	"fmt"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/tiered"
)

// Token names a record of the topic that has a random id and no effect. Only the cluster that has written it can have it, and the copies
// of that cluster that were taken later. The zero value is no token.
//
// The record ends the deletion of a segment that never existed, in a partition that no topic can have. Apache Kafka skips the records of
// partitions that it does not serve, and [State] ignores the update of an unknown segment, as it has in all releases.
type Token struct {
	Partition int32 // of the topic
	Offset    int64
	ID        metadata.UUID
}

// IsZero reports whether t is no token.
func (t Token) IsZero() bool { return t == Token{} }

func (t Token) String() string {
	return fmt.Sprintf("the record %s at offset %d of %s-%d", t.ID, t.Offset, ident.RemoteLogTopic, t.Partition)
}

// tokenTopic is not a valid name of a topic.
const tokenTopic = "gregor:owner"

// TokenPartition returns the partition that the tokens in one of the n partitions of the topic seem to be about.
func TokenPartition(home, n int32) tiered.Partition {
	p := tiered.Partition{Topic: tokenTopic}
	copy(p.TopicID[:], tokenTopic)
	for PartitionFor(p, n) != home {
		p.Index++
	}
	return p
}

// EncodeToken returns the record of a token, for a partition from [TokenPartition].
func EncodeToken(p tiered.Partition, id metadata.UUID, broker int32, eventMs int64) ([]byte, error) {
	return EncodeUpdate(tiered.Segment{Partition: p, ID: id, State: tiered.DeleteFinished, Broker: broker, EventMs: eventMs})
}

// IsToken reports whether r is the record of a token. The id of its segment is that of the token.
func (r Record) IsToken() bool {
	return r.Kind == UpdateSegment && r.Segment.Partition.Topic == tokenTopic
}
