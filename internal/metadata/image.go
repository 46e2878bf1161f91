package metadata

import (
	"encoding/binary"
	"iter"
)

// Image is the metadata of the cluster at one offset of the metadata log. It is immutable. A Delta creates the next
// image, which shares everything unchanged.
type Image struct {
	clusterID string
	offset    int64
	epoch     int32

	topics      tree[*Topic]  // by name
	topicsByID  tree[*Topic]  // by id
	brokers     tree[*Broker] // by id, big endian
	controllers tree[*Controller]
	configs     tree[map[string]string] // by kind and name
	quotas      tree[*Quota]            // by QuotaKey
	acls        tree[*AccessControlEntryRecord]
	scram       tree[*UserScramCredentialRecord]
	tokens      tree[*DelegationTokenRecord]

	features       map[string]int16
	nextProducerID int64
	partitions     int
}

// NewImage returns the empty image of a cluster, before the first record.
func NewImage(clusterID string) *Image {
	return &Image{
		clusterID:   clusterID,
		offset:      -1,
		epoch:       -1,
		topics:      newTree[*Topic](),
		topicsByID:  newTree[*Topic](),
		brokers:     newTree[*Broker](),
		controllers: newTree[*Controller](),
		configs:     newTree[map[string]string](),
		quotas:      newTree[*Quota](),
		acls:        newTree[*AccessControlEntryRecord](),
		scram:       newTree[*UserScramCredentialRecord](),
		tokens:      newTree[*DelegationTokenRecord](),
	}
}

// ClusterID returns the id of the cluster.
func (i *Image) ClusterID() string { return i.clusterID }

// Offset returns the offset of the last record in the image, or -1 if there is none.
func (i *Image) Offset() int64 { return i.offset }

// Epoch returns the leader epoch of the last record in the image, or -1 if there is none.
func (i *Image) Epoch() int32 { return i.epoch }

// Topic returns a topic by its name, or nil.
func (i *Image) Topic(name string) *Topic {
	return i.topics.get([]byte(name))
}

// TopicByID returns a topic by its id, or nil.
func (i *Image) TopicByID(id UUID) *Topic {
	return i.topicsByID.get(id[:])
}

// Topics returns all topics, sorted by name.
func (i *Image) Topics() iter.Seq[*Topic] { return values(i.topics) }

// TopicsFrom returns the topics whose name is equal to or after from, sorted.
func (i *Image) TopicsFrom(from string) iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		it := i.topics.iterator()
		it.SeekLowerBound([]byte(from))
		for _, t, ok := it.Next(); ok && yield(t.(*Topic)); _, t, ok = it.Next() {
		}
	}
}

// NumTopics returns the number of topics.
func (i *Image) NumTopics() int { return i.topics.len() }

// NumPartitions returns the number of partitions of all topics.
func (i *Image) NumPartitions() int { return i.partitions }

// Partition returns one partition, or nil.
func (i *Image) Partition(topic string, id int32) *Partition {
	t := i.Topic(topic)
	if t == nil || id < 0 || int(id) >= len(t.Partitions) {
		return nil
	}
	return t.Partitions[id]
}

// Broker returns a registered broker, or nil.
func (i *Image) Broker(id int32) *Broker {
	return i.brokers.get(intKey(id))
}

// Brokers returns all registered brokers, including fenced ones, sorted by id.
func (i *Image) Brokers() iter.Seq[*Broker] { return values(i.brokers) }

// Controllers returns the registered controllers, sorted by id.
func (i *Image) Controllers() iter.Seq[*Controller] { return values(i.controllers) }

// Controller returns a registered controller, or nil.
func (i *Image) Controller(id int32) *Controller {
	return i.controllers.get(intKey(id))
}

// ConfigKind is Kafka's type of a configuration resource.
type ConfigKind int8

// The kinds of resources.
const (
	TopicConfig         ConfigKind = 2
	BrokerConfig        ConfigKind = 4 // name "" means the default of all brokers
	BrokerLoggerConfig  ConfigKind = 8
	ClientMetricsConfig ConfigKind = 16
	GroupConfig         ConfigKind = 32
)

func (k ConfigKind) String() string {
	switch k {
	case TopicConfig:
		return "TOPIC"
	case BrokerConfig:
		return "BROKER"
	case BrokerLoggerConfig:
		return "BROKER_LOGGER"
	case ClientMetricsConfig:
		return "CLIENT_METRICS"
	case GroupConfig:
		return "GROUP"
	}
	return "UNKNOWN"
}

// ConfigResource identifies a set of configurations.
type ConfigResource struct {
	Kind ConfigKind
	Name string
}

func (r ConfigResource) key() []byte { return append([]byte{byte(r.Kind)}, r.Name...) }

// Config returns the settings that were made by request for a resource, or nil. The caller must not change the map.
func (i *Image) Config(kind ConfigKind, name string) map[string]string {
	return i.configs.get(ConfigResource{kind, name}.key())
}

// Configs returns all resources with settings, sorted by kind and name.
func (i *Image) Configs() iter.Seq2[ConfigResource, map[string]string] {
	return func(yield func(ConfigResource, map[string]string) bool) {
		it := i.configs.iterator()
		for k, c, ok := it.Next(); ok; k, c, ok = it.Next() {
			if !yield(ConfigResource{ConfigKind(k[0]), string(k[1:])}, c.(map[string]string)) {
				return
			}
		}
	}
}

// Features returns the finalized feature levels. Features at level 0 are missing. The caller must not change the map.
func (i *Image) Features() map[string]int16 { return i.features }

// NextProducerID returns the first producer id that is not in an assigned block.
func (i *Image) NextProducerID() int64 { return i.nextProducerID }

// Quotas returns all client quotas, sorted by key.
func (i *Image) Quotas() iter.Seq[*Quota] { return values(i.quotas) }

// Quota returns the quota of exactly this entity, or nil.
func (i *Image) Quota(entity []QuotaEntity) *Quota {
	return i.quotas.get(quotaKey(entity))
}

// ACLs returns the access control entries, sorted by id.
func (i *Image) ACLs() iter.Seq[*AccessControlEntryRecord] { return values(i.acls) }

// ACL returns the access control entry with an id, or nil.
func (i *Image) ACL(id UUID) *AccessControlEntryRecord {
	return i.acls.get(id[:])
}

// ScramCredentials returns the SCRAM credentials, sorted by mechanism and user.
func (i *Image) ScramCredentials() iter.Seq[*UserScramCredentialRecord] { return values(i.scram) }

// ScramCredential returns the stored credential of a user for one mechanism, or nil.
func (i *Image) ScramCredential(mechanism int8, user string) *UserScramCredentialRecord {
	return i.scram.get(scramKey(mechanism, user))
}

// ScramVersion stands for the SCRAM credentials of an image. Images with an equal one have the same credentials.
type ScramVersion struct {
	all tree[*UserScramCredentialRecord]
}

// ScramVersion tells callers whether what they have computed of the SCRAM credentials is still valid.
func (i *Image) ScramVersion() ScramVersion { return ScramVersion{i.scram} }

// DelegationToken returns the delegation token with an id, or nil.
func (i *Image) DelegationToken(id string) *DelegationTokenRecord {
	return i.tokens.get([]byte(id))
}

// DelegationTokens returns the delegation tokens, sorted by id.
func (i *Image) DelegationTokens() iter.Seq[*DelegationTokenRecord] { return values(i.tokens) }

func intKey(id int32) []byte { return binary.BigEndian.AppendUint32(nil, uint32(id)) }

func scramKey(mechanism int8, user string) []byte { return append([]byte{byte(mechanism)}, user...) }
