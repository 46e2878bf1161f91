package catalog

import (
	"fmt"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/tiered"
)

// Token identifies a no-op record with a random id in __remote_log_metadata. Package owner uses
// such records to detect outdated clones of a cluster: a clone that was made before the record was
// written cannot contain it. The zero value means no token.
//
// The record is encoded as "deletion finished" for a made-up segment of a made-up partition, so all
// readers ignore it. Apache Kafka skips partitions that it does not serve, and every gregor release
// skips updates of unknown segments.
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

// tokenTopic is the made-up topic name that marks a record of __remote_log_metadata as a [Token].
// No real topic can have this name, because of the colon.
const tokenTopic = "gregor:owner"

// TokenPartition returns a made-up topic partition for a [Token] record. Records are spread over
// the n partitions of __remote_log_metadata by a hash of the topic partition that they describe.
// The result p satisfies PartitionFor(p, n) == home.
func TokenPartition(home, n int32) tiered.Partition {
	p := tiered.Partition{Topic: tokenTopic}
	copy(p.TopicID[:], tokenTopic)
	for PartitionFor(p, n) != home {
		p.Index++
	}
	return p
}

// EncodeToken returns the value of a record that stores a [Token] in __remote_log_metadata. p must
// come from [TokenPartition].
func EncodeToken(p tiered.Partition, id metadata.UUID, broker int32, eventMs int64) ([]byte, error) {
	return EncodeUpdate(tiered.Segment{Partition: p, ID: id, State: tiered.DeleteFinished, Broker: broker, EventMs: eventMs})
}

// IsToken reports whether r is one of the no-op records that serve to detect outdated clones of a
// cluster; see [Token]. If so, r.Segment.ID is the token's id.
func (r Record) IsToken() bool {
	return r.Kind == UpdateSegment && r.Segment.Partition.Topic == tokenTopic
}
