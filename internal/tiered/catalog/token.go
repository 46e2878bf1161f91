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

// TokenPartition invents a topic partition to put into a [Token] record. The topic partition in a
// record determines which partition of __remote_log_metadata stores the record. TokenPartition
// picks one that maps to partition number home, out of n partitions.
func TokenPartition(home, n int32) tiered.Partition {
	p := tiered.Partition{Topic: tokenTopic}
	copy(p.TopicID[:], tokenTopic)
	for PartitionFor(p, n) != home {
		p.Index++
	}
	return p
}

// EncodeToken encodes the no-op record of __remote_log_metadata for the [Token] with the given id.
// p must come from [TokenPartition].
func EncodeToken(p tiered.Partition, id metadata.UUID, broker int32, eventMs int64) ([]byte, error) {
	return EncodeUpdate(tiered.Segment{Partition: p, ID: id, State: tiered.DeleteFinished, Broker: broker, EventMs: eventMs})
}

// IsToken reports whether r is one of the no-op records that serve to detect outdated clones of a
// cluster; see [Token]. If so, r.Segment.ID is the token's id.
func (r Record) IsToken() bool {
	return r.Kind == UpdateSegment && r.Segment.Partition.Topic == tokenTopic
}
