package group

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
	"gregor/internal/coordinator/records"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
)

// Each key in __consumer_offsets starts with its type, an int16. The key types for consumer, share
// and streams groups are in the package coordinator/records.
const (
	keyLegacyOffset = 0
	keyOffset       = 1
	keyGroup        = 2
)

// These are the versions in which record values are written. They are the same as in Apache Kafka
// 4.4.
const (
	offsetValueVersion           = 4 // the first version with the topic id
	offsetValueVersionWithExpiry = 1 // the only version with the expiry time that OffsetCommit v2-v4 can set
	groupValueVersion            = 3
)

// offsetValueVersionOfKafka3 is the newest version that many programs which read __consumer_offsets
// can decode. It has no topic id.
const offsetValueVersionOfKafka3 = 3

// topicIDHeader is the record header for a topic id that the value cannot hold. For example, no
// version of the value has both an id and an expiry time. Apache Kafka ignores the header.
const topicIDHeader = "gregor.topic.id"

// No string in these records may exceed 32,767 bytes. With a longer string, kmsg would encode the
// record's value as nil, which is a tombstone. That cannot happen:
//   - Client addresses are short.
//   - Strings that were read from earlier records are within the limit.
//   - Package wire refuses requests with longer strings.
//   - Member ids are built by concatenation, so memberIDFits checks their length.

// ErrBadRecord is returned for an invalid record of a known type.
var ErrBadRecord = errors.New("group: malformed record")

// entry is a decoded record of __consumer_offsets. It does not share memory with the encoded
// record.
type entry struct {
	keyType int16
	group   string
	// These fields are set for the record of an offset.
	topic     string
	partition int32
	offset    *offset // nil for a tombstone
	// stored is the group metadata, if the record describes a classic group. It is nil for a
	// tombstone.
	stored *stored
	// record is set for the record of a consumer, share or streams group.
	record records.Record
}

// decode decodes a record. For an unknown type it returns an entry with only keyType.
func decode(key, value []byte) (entry, error) {
	if len(key) < 2 {
		return entry{}, fmt.Errorf("%w: key of %d bytes", ErrBadRecord, len(key))
	}
	e := entry{keyType: int16(binary.BigEndian.Uint16(key))}
	switch e.keyType {
	case keyLegacyOffset, keyOffset:
		return e, e.decodeOffset(key, value)
	case keyGroup:
		return e, e.decodeGroup(key, value)
	}
	var err error
	if e.record, err = records.Decode(key, value); err != nil {
		return e, fmt.Errorf("%w: %w", ErrBadRecord, err)
	}
	return e, nil
}

func isOfEpochGroup(key []byte) bool { return len(key) >= 2 && key[1] > keyGroup }

func (e *entry) decodeOffset(key, value []byte) error {
	k := kmsg.NewOffsetCommitKey()
	if err := k.ReadFrom(key); err != nil {
		return fmt.Errorf("%w: offset key: %w", ErrBadRecord, err)
	}
	e.group, e.topic, e.partition = k.Group, k.Topic, k.Partition
	if value == nil {
		return nil
	}
	v := kmsg.NewOffsetCommitValue()
	if err := v.ReadFrom(value); err != nil {
		return fmt.Errorf("%w: offset of group %q, %s-%d: %w", ErrBadRecord, k.Group, k.Topic, k.Partition, err)
	}
	if v.Version < 0 || v.Version > 4 {
		return fmt.Errorf("%w: offset of group %q, %s-%d: version %d", ErrBadRecord, k.Group, k.Topic, k.Partition, v.Version)
	}
	e.offset = &offset{
		at: v.Offset, leaderEpoch: v.LeaderEpoch, metadata: v.Metadata,
		committedMs: v.CommitTimestamp, expiresMs: -1, topicID: v.TopicID,
	}
	if v.Version < 3 {
		e.offset.leaderEpoch = -1
	}
	if v.Version == 1 {
		e.offset.expiresMs = v.ExpireTimestamp
	}
	return nil
}

func (e *entry) decodeGroup(key, value []byte) error {
	k := kmsg.NewGroupMetadataKey()
	if err := k.ReadFrom(key); err != nil {
		return fmt.Errorf("%w: group key: %w", ErrBadRecord, err)
	}
	e.group = k.Group
	if value == nil {
		return nil
	}
	v := kmsg.NewGroupMetadataValue()
	if err := v.ReadFrom(value); err != nil {
		return fmt.Errorf("%w: group %q: %w", ErrBadRecord, k.Group, err)
	}
	if v.Version < 0 || v.Version > 4 {
		return fmt.Errorf("%w: group %q: version %d", ErrBadRecord, k.Group, v.Version)
	}
	s := &stored{
		protocolType: v.ProtocolType, generation: v.Generation, protocol: v.Protocol, leader: v.Leader,
		timestampMs: v.CurrentStateTimestamp,
	}
	if v.Version < 2 {
		s.timestampMs = -1
	}
	// A member's id begins with its client id or instance id. Requests have the text of all three.
	if s.leader != nil {
		s.leader = new(ident.Text(*s.leader))
	}
	seen := make(map[string]bool, len(v.Members))
	for i := range v.Members {
		m := &v.Members[i]
		m.MemberID, m.ClientID = ident.Text(m.MemberID), ident.Text(m.ClientID)
		if m.InstanceID != nil {
			m.InstanceID = new(ident.Text(*m.InstanceID))
		}
		if seen[m.MemberID] {
			return fmt.Errorf("%w: group %q: member %q twice", ErrBadRecord, k.Group, m.MemberID)
		}
		seen[m.MemberID] = true
		rebalanceTimeoutMs := m.RebalanceTimeoutMillis
		if v.Version < 1 || rebalanceTimeoutMs == -1 {
			rebalanceTimeoutMs = m.SessionTimeoutMillis
		}
		s.members = append(s.members, storedMember{
			id: m.MemberID, instanceID: m.InstanceID, clientID: m.ClientID, clientHost: m.ClientHost,
			rebalanceTimeoutMs: rebalanceTimeoutMs, sessionTimeoutMs: m.SessionTimeoutMillis,
			subscription: bytes.Clone(m.Subscription), assignment: bytes.Clone(m.Assignment),
		})
	}
	e.stored = s
	return nil
}

func offsetKey(group, topic string, partition int32) []byte {
	k := kmsg.OffsetCommitKey{Version: keyOffset, Group: group, Topic: topic, Partition: partition}
	return k.AppendTo(make([]byte, 0, 2+2+len(group)+2+len(topic)+4))
}

func (c Config) offsetRecord(group, topic string, partition int32, o *offset) coordinator.Record {
	version := int16(offsetValueVersion)
	if c.OldOffsetValues {
		version = offsetValueVersionOfKafka3
	}
	v := kmsg.OffsetCommitValue{
		Version: version, Offset: o.at, LeaderEpoch: o.leaderEpoch, Metadata: o.metadata,
		CommitTimestamp: o.committedMs, ExpireTimestamp: o.expiresMs, TopicID: o.topicID,
	}
	r := coordinator.Record{Key: offsetKey(group, topic, partition), ProducerID: coordinator.NoProducer}
	if o.expiresMs != -1 {
		v.Version = offsetValueVersionWithExpiry
	}
	if v.Version < offsetValueVersion {
		r.Headers = topicIDHeaders(o.topicID)
	}
	if o.isMirrored {
		r.Headers = append(r.Headers, record.Header{Key: mirroredHeader})
	}
	r.Value = v.AppendTo(make([]byte, 0, 48+len(o.metadata)))
	return r
}

func topicIDHeaders(id metadata.UUID) []record.Header {
	return []record.Header{{Key: topicIDHeader, Value: id[:]}}
}

// topicIDIn returns the topic id in the headers of an offset's record, or zero.
func topicIDIn(headers []record.Header) metadata.UUID {
	for _, h := range headers {
		if h.Key == topicIDHeader && len(h.Value) == len(metadata.ZeroUUID) {
			return metadata.UUID(h.Value)
		}
	}
	return metadata.ZeroUUID
}

func offsetTombstone(group, topic string, partition int32) coordinator.Record {
	return coordinator.Record{Key: offsetKey(group, topic, partition), ProducerID: coordinator.NoProducer}
}

func groupKey(group string) []byte {
	k := kmsg.GroupMetadataKey{Version: keyGroup, Group: group}
	return k.AppendTo(nil)
}

func groupTombstone(group string) coordinator.Record {
	return coordinator.Record{Key: groupKey(group), ProducerID: coordinator.NoProducer}
}

// groupRecord returns the __consumer_offsets record that stores a classic group's current
// generation and members.
func groupRecord(id string, l *live) coordinator.Record {
	v := kmsg.GroupMetadataValue{
		Version: groupValueVersion, ProtocolType: l.protocolType, Generation: l.generation, Protocol: l.protocol,
		CurrentStateTimestamp: l.timestampMs,
	}
	if l.leader != "" {
		v.Leader = &l.leader
	}
	for _, m := range l.order {
		sm := kmsg.GroupMetadataValueMember{
			MemberID: m.id, InstanceID: m.instanceID, ClientID: m.clientID, ClientHost: m.clientHost,
			RebalanceTimeoutMillis: m.rebalanceTimeoutMs, SessionTimeoutMillis: m.sessionTimeoutMs, Assignment: m.assignment,
		}
		if l.protocol != nil {
			sm.Subscription = m.metadata(*l.protocol)
		}
		v.Members = append(v.Members, sm)
	}
	return coordinator.Record{Key: groupKey(id), Value: v.AppendTo(nil), ProducerID: coordinator.NoProducer}
}
