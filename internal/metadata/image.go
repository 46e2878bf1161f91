package metadata

import "iter"

// Image is the metadata of the cluster at one offset of the metadata log. It is immutable. A Delta
// creates the next image, which shares everything unchanged.
type Image struct {
	clusterID string
	offset    int64
	epoch     int32

	topics      tree[*Topic] // topics is keyed by name.
	topicsByID  tree[*Topic]
	brokers     tree[*Broker] // brokers is keyed by the big-endian broker id.
	controllers tree[*Controller]
	configs     tree[map[string]string] // configs is keyed by ConfigResource.key.
	quotas      tree[*Quota]            // quotas is keyed by quotaKey.
	acls        tree[*AccessControlEntryRecord]
	scram       tree[*UserScramCredentialRecord]
	tokens      tree[*DelegationTokenRecord]

	features       map[string]int16
	nextProducerID int64
	schemaIDs      []SchemaID // schemaIDs holds the highest schema id of each registry context.
	deleted        deletedTopics
	formerOwners   formerOwners
	trash          tree[*TrashedTopic]

	// The remaining fields are indexes, which are derived from the fields above.
	partitions partitionCounts
	// supporters indexes the broker ids by supported feature. The key is the feature name followed
	// by the broker id.
	supporters tree[int32]
	validated  tree[struct{}] // validated holds the names of the topics with schema validation.
}

// NewImage returns the empty image of a cluster, before the first record.
func NewImage(clusterID string) *Image {
	return &Image{clusterID: clusterID, offset: -1, epoch: -1}
}

// ClusterID returns the id of the cluster.
func (i *Image) ClusterID() string { return i.clusterID }

// Offset returns the offset of the last record in the image, or -1 if there is none.
func (i *Image) Offset() int64 { return i.offset }

// Epoch returns the leader epoch of the last record in the image, or -1 if there is none.
func (i *Image) Epoch() int32 { return i.epoch }

// Topic returns a topic by its name, or nil.
func (i *Image) Topic(name string) *Topic {
	return valueAt(i.topics, name)
}

// TopicByID returns a topic by its id, or nil.
func (i *Image) TopicByID(id UUID) *Topic {
	return valueAt(i.topicsByID, string(id[:]))
}

// Topics returns all topics, sorted by name.
func (i *Image) Topics() iter.Seq[*Topic] { return allValues(i.topics) }

// TopicsFrom is like Topics, but skips the names that sort before the given one.
func (i *Image) TopicsFrom(from string) iter.Seq[*Topic] { return valuesFrom(i.topics, from) }

// WithTopicsOf returns a copy of i that uses the topics of other. It saves memory when a process
// holds two images with equal topics.
func (i *Image) WithTopicsOf(other *Image) *Image {
	next := *i
	next.topics, next.topicsByID, next.partitions = other.topics, other.topicsByID, other.partitions
	return &next
}

// NumTopics returns the number of topics.
func (i *Image) NumTopics() int { return i.topics.size }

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
	return valueAt(i.brokers, intKey(id))
}

// Brokers returns all registered brokers, including fenced ones, sorted by id.
func (i *Image) Brokers() iter.Seq[*Broker] { return allValues(i.brokers) }

// Controllers returns the registered controllers, sorted by id.
func (i *Image) Controllers() iter.Seq[*Controller] { return allValues(i.controllers) }

// Controller returns a registered controller, or nil.
func (i *Image) Controller(id int32) *Controller {
	return valueAt(i.controllers, intKey(id))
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

// ConfigResource identifies a resource that has settings, such as a topic or a broker.
type ConfigResource struct {
	Kind ConfigKind
	Name string
}

func (r ConfigResource) key() string { return string([]byte{byte(r.Kind)}) + r.Name }

// Config returns the dynamic settings of a resource, or nil. The caller must not modify the map.
func (i *Image) Config(kind ConfigKind, name string) map[string]string {
	return valueAt(i.configs, ConfigResource{kind, name}.key())
}

// Configs returns all resources with settings, sorted by kind and name.
func (i *Image) Configs() iter.Seq2[ConfigResource, map[string]string] {
	return func(yield func(ConfigResource, map[string]string) bool) {
		for key, values := range entriesFrom(i.configs, "") {
			if !yield(ConfigResource{ConfigKind(key[0]), key[1:]}, values) {
				return
			}
		}
	}
}

// ConfigsOf returns the names and the settings of the resources of one kind, sorted by name.
func (i *Image) ConfigsOf(kind ConfigKind) iter.Seq2[string, map[string]string] {
	return func(yield func(string, map[string]string) bool) {
		for key, values := range entriesFrom(i.configs, ConfigResource{Kind: kind}.key()) {
			if ConfigKind(key[0]) != kind || !yield(key[1:], values) {
				return
			}
		}
	}
}

// Features returns the finalized feature levels. Features at level 0 are missing. The caller must
// not change the map.
func (i *Image) Features() map[string]int16 { return i.features }

// NextProducerID returns the first producer id that is not in an assigned block.
func (i *Image) NextProducerID() int64 { return i.nextProducerID }

// Quotas returns all client quotas, sorted by key.
func (i *Image) Quotas() iter.Seq[*Quota] { return allValues(i.quotas) }

// QuotasSince yields the old and the new value of each quota that may have changed since an earlier
// image. A value is nil if the quota was created or removed. The cost is proportional to the number
// of results. If a snapshot was loaded in between, the results may include all quotas.
func (i *Image) QuotasSince(earlier *Image) iter.Seq2[*Quota, *Quota] {
	return changes(earlier.quotas, i.quotas)
}

// Quota returns the quota of exactly this entity, or nil.
func (i *Image) Quota(entity []QuotaEntity) *Quota {
	return valueAt(i.quotas, quotaKey(entity))
}

// ACLs returns the access control entries, sorted by id.
func (i *Image) ACLs() iter.Seq[*AccessControlEntryRecord] { return allValues(i.acls) }

// ACL returns the access control entry with an id, or nil.
func (i *Image) ACL(id UUID) *AccessControlEntryRecord {
	return valueAt(i.acls, string(id[:]))
}

// ScramCredentials returns the SCRAM credentials, sorted by mechanism and user.
func (i *Image) ScramCredentials() iter.Seq[*UserScramCredentialRecord] { return allValues(i.scram) }

// ScramCredentialsSince yields the old and the new value of each SCRAM credential that may have
// changed since an earlier image. See [Image.QuotasSince] for the details.
func (i *Image) ScramCredentialsSince(earlier *Image) iter.Seq2[*UserScramCredentialRecord, *UserScramCredentialRecord] {
	return changes(earlier.scram, i.scram)
}

// ScramCredential returns the stored credential of a user for one mechanism, or nil.
func (i *Image) ScramCredential(mechanism int8, user string) *UserScramCredentialRecord {
	return valueAt(i.scram, scramKey(mechanism, user))
}

// ScramVersion is a comparable token for the SCRAM credentials of an image. Images with equal
// tokens have the same credentials.
type ScramVersion struct {
	all tree[*UserScramCredentialRecord]
}

// ScramVersion returns a token that changes whenever the SCRAM credentials change. Callers use it
// to invalidate caches.
func (i *Image) ScramVersion() ScramVersion { return ScramVersion{i.scram} }

// DelegationToken returns the delegation token with an id, or nil.
func (i *Image) DelegationToken(id string) *DelegationTokenRecord {
	return valueAt(i.tokens, id)
}

// DelegationTokens returns the delegation tokens, sorted by id.
func (i *Image) DelegationTokens() iter.Seq[*DelegationTokenRecord] { return allValues(i.tokens) }

func intKey(id int32) string {
	return string([]byte{byte(id >> 24), byte(id >> 16), byte(id >> 8), byte(id)})
}

func scramKey(mechanism int8, user string) string { return string([]byte{byte(mechanism)}) + user }
