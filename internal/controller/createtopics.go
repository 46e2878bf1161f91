package controller

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/metadata/trash"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// createTopics handles CreateTopics (KIP-4, KIP-464 defaults, KIP-525 configurations in the
// response). All valid topics are created in one batch.
func (m *machine) createTopics(e env, quota *mutationQuota, req *kmsg.CreateTopicsRequest) decision {
	total := 0
	for _, t := range req.Topics {
		switch id, restores := trash.RestoreOf(&t); {
		case restores && len(req.Topics) > 1:
			return decision{reply: failAll(req, refuse(kerr.InvalidRequest, "A restore from the trash needs a request of its own."))}
		case restores:
			return m.restoreFromTrash(e, req, id)
		}
		total += max(int(t.NumPartitions), len(t.ReplicaAssignment))
	}
	if total > maxRecordsPerRequest {
		return decision{reply: failAll(req, refuse(kerr.PolicyViolation, "Excessively large number of partitions per request."))}
	}
	resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
	times := map[string]int{}
	for _, t := range req.Topics {
		times[t.Topic]++
	}
	b := topicBatch{
		machine:     m,
		env:         e,
		quota:       quota,
		colliding:   map[string]string{},
		byLowerCase: map[string]string{},
		placer:      m.startPlacing(e),
	}
	for i := range req.Topics {
		t := &req.Topics[i]
		if times[t.Topic] == 0 {
			continue
		}
		result := kmsg.NewCreateTopicsResponseTopic()
		result.NumPartitions, result.ReplicationFactor = -1, -1
		var err *apiError
		if times[t.Topic] > 1 {
			err = refuse(kerr.InvalidRequest, "Duplicate topic name.")
			delete(times, t.Topic) // a duplicated name gets only one result
		} else {
			err = b.create(t, &result)
		}
		// Check after each topic: the request may name a million topics with the default number of
		// partitions.
		if len(b.records) > maxRecordsPerRequest {
			return decision{reply: failAll(req, errTooManyRecords)}
		}
		result.Topic = t.Topic
		err.put(&result.ErrorCode, &result.ErrorMessage)
		resp.Topics = append(resp.Topics, result)
	}
	if req.ValidateOnly {
		b.records = nil
	}
	return decision{records: b.records, reply: resp}
}

// topicBatch collects the valid topics of one request.
type topicBatch struct {
	*machine
	env
	quota  *mutationQuota
	placer *placer
	// colliding contains the topic names in this request, indexed by metadata.CollisionKey.
	colliding map[string]string
	records   []metadata.Record

	// byLowerCase maps the lower-case name of each topic in this request to its real name.
	byLowerCase map[string]string

	// The next three fields are a cache. The topics of a request usually have the same settings,
	// and validating and describing the settings costs more than creating a topic.
	valid       map[string]string // the last settings that were found valid
	described   map[string]string // the settings from which description was built
	description []kmsg.CreateTopicsResponseTopicConfig

	// restored contains, by id, the topics of this request that are restored from tiered storage.
	restored map[metadata.UUID]string
	// nextProducerID is the cluster's next producer id, if this request has raised it. Restoring a
	// topic from tiered storage raises it, so that the ids in the restored records are not given
	// out again.
	nextProducerID int64
}

func (b *topicBatch) create(t *kmsg.CreateTopicsRequestTopic, result *kmsg.CreateTopicsResponseTopic) *apiError {
	if err := b.checkName(t.Topic); err != nil {
		return err
	}
	configs, err := b.checkConfigs(t)
	if err != nil {
		return err
	}
	restore, err := b.checkRestore(configs)
	if err != nil {
		return err
	}
	partitions, err := b.assign(t, b.placer.forTopic(configs))
	if err != nil {
		return err
	}
	if err := b.checkStores(kerr.InvalidReplicaAssignment, configs, partitions...); err != nil {
		return err
	}
	var candidates []int32
	if config.IsProtected(configs) && len(t.ReplicaAssignment) == 0 {
		candidates = b.placeableIDs()
	}
	if err := b.beginProtection(b.newPendingSettings(), t.Topic, configs, partitions, candidates); err != nil {
		return err
	}
	if err := b.checkNewSchemasTopic(t.Topic, len(partitions), configs); err != nil {
		return err
	}
	if err := b.beginMirrored(t.Topic, configs, partitions); err != nil {
		return err
	}
	description, err := b.describe(configs)
	if err != nil {
		return err
	}
	if err := b.quota.take(len(partitions)); err != nil {
		return err
	}
	id := b.newUUID()
	if restore != nil {
		id = restore.TopicID
		b.prepareRestore(t.Topic, restore, partitions, metadata.SchemaIDsIn(&t.UnknownTags))
	}
	b.records = append(b.records, &metadata.TopicRecord{Name: t.Topic, TopicID: id})
	b.records = append(b.records, topicConfigRecords(t.Topic, configs)...)
	for i, p := range partitions {
		b.records = append(b.records, p.Record(id, int32(i)))
	}
	b.records = append(b.records, b.removePlaceholder(t.Topic, configs)...)
	if key := metadata.CollisionKey(t.Topic); key != "" {
		b.colliding[key] = t.Topic
	}
	b.byLowerCase[strings.ToLower(t.Topic)] = t.Topic
	result.TopicID = id
	result.NumPartitions, result.ReplicationFactor = int32(len(partitions)), int16(len(partitions[0].Replicas))
	result.Configs = description
	return nil
}

// describe returns all settings of a new topic for the response. Topics may share the slice.
func (b *topicBatch) describe(configs map[string]string) ([]kmsg.CreateTopicsResponseTopicConfig, *apiError) {
	if b.described != nil && maps.Equal(configs, b.described) {
		return b.description, nil
	}
	effective, err := config.Topic(b.config, configs)
	if err != nil {
		return nil, configError(err)
	}
	b.described, b.description = configs, nil
	for _, entry := range effective.Describe() {
		c := kmsg.NewCreateTopicsResponseTopicConfig()
		c.Name, c.Value, c.ReadOnly, c.Source, c.IsSensitive = entry.Name, entry.Value, entry.ReadOnly, int8(entry.Source), entry.Sensitive
		b.description = append(b.description, c)
	}
	return b.description, nil
}

func (b *topicBatch) checkName(name string) *apiError {
	if name == ident.MetadataTopic {
		return refuse(kerr.InvalidRequest, "Creation of internal topic %s is prohibited.", ident.MetadataTopic)
	}
	if b.hard.image.Topic(name) != nil {
		return refuse(kerr.TopicAlreadyExists, "Topic '%s' already exists.", name)
	}
	if err := metadata.ValidateTopicName(name); err != nil {
		return refuse(kerr.InvalidTopicException, "%v", err)
	}
	key := metadata.CollisionKey(name)
	other := b.hard.colliding[key]
	if other == "" {
		other = b.colliding[key]
	}
	if key != "" && other != "" {
		return refuse(kerr.InvalidTopicException, "Topic '%s' collides with existing topic: %s", name, other)
	}
	return b.checkCase(name)
}

func (b *topicBatch) checkConfigs(t *kmsg.CreateTopicsRequestTopic) (map[string]string, *apiError) {
	var nulls []string
	configs := map[string]string{}
	for _, c := range t.Configs {
		if c.Value == nil {
			nulls = append(nulls, c.Name)
		} else {
			configs[c.Name] = *c.Value
		}
	}
	if len(nulls) > 0 {
		return nil, refuse(kerr.InvalidConfig, "Null value not supported for topic configs: %s", strings.Join(nulls, ","))
	}
	if b.valid == nil || !maps.Equal(configs, b.valid) {
		if err := b.validateTopic(b.config, t.Topic, nil, configs); err != nil {
			return nil, configError(err)
		}
		b.valid = maps.Clone(configs)
	}
	if err := checkRemoteName(configs); err != nil {
		return nil, err
	}
	return configs, b.checkValidation(b.config, t.Topic, nil, configs)
}

// assign returns the partitions of a new topic.
func (b *topicBatch) assign(t *kmsg.CreateTopicsRequestTopic, placer *placer) ([]*metadata.Partition, *apiError) {
	switch {
	case len(t.ReplicaAssignment) > 0 && t.ReplicationFactor != -1:
		return nil, refuse(kerr.InvalidRequest, "A manual partition assignment was specified, but replication factor was not set to -1.")
	case len(t.ReplicaAssignment) > 0 && t.NumPartitions != -1:
		return nil, refuse(kerr.InvalidRequest, "A manual partition assignment was specified, but numPartitions was not set to -1.")
	case len(t.ReplicaAssignment) > 0:
		return b.assignManually(t)
	case t.ReplicationFactor < -1 || t.ReplicationFactor == 0:
		return nil, refuse(kerr.InvalidReplicationFactor, "Replication factor must be larger than 0, or -1 to use the default value.")
	case t.NumPartitions < -1 || t.NumPartitions == 0:
		return nil, refuse(kerr.InvalidPartitions, "Number of partitions was set to an invalid non-positive value.")
	}
	partitions, replicas := int(t.NumPartitions), int(t.ReplicationFactor)
	if partitions == -1 {
		partitions = b.config.Int("num.partitions")
	}
	if replicas == -1 {
		replicas = b.config.Int("default.replication.factor")
	}
	if err := placer.check(replicas); err != nil {
		return nil, refuse(kerr.InvalidReplicationFactor, "Unable to replicate the partition %d time(s): %s", replicas, err.text)
	}
	made := make([]*metadata.Partition, partitions)
	for i := range made {
		p, ok := b.newPartition(placer.place(replicas))
		if !ok {
			return nil, refuse(kerr.InvalidReplicationFactor,
				"Unable to replicate the partition %d time(s): All brokers are currently fenced or in controlled shutdown.", replicas)
		}
		made[i] = p
	}
	return made, nil
}

func (b *topicBatch) assignManually(t *kmsg.CreateTopicsRequestTopic) ([]*metadata.Partition, *apiError) {
	made := make(map[int32]*metadata.Partition, len(t.ReplicaAssignment))
	replicas := -1
	for _, a := range t.ReplicaAssignment {
		if made[a.Partition] != nil {
			return nil, refuse(kerr.InvalidReplicaAssignment, "Found multiple manual partition assignments for partition %d", a.Partition)
		}
		if err := b.checkNewPartition(a.Replicas, replicas); err != nil {
			return nil, err
		}
		replicas = len(a.Replicas)
		p, ok := b.newPartition(a.Replicas)
		if !ok {
			return nil, allFenced(a.Partition)
		}
		made[a.Partition] = p
	}
	partitions := make([]*metadata.Partition, len(made))
	for i := range partitions {
		partitions[i] = made[int32(i)]
		if partitions[i] == nil {
			return nil, refuse(kerr.InvalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence")
		}
	}
	return partitions, nil
}

func allFenced(partition int32) *apiError {
	return refuse(kerr.InvalidReplicaAssignment,
		"All brokers specified in the manual partition assignment for partition %d are fenced or in controlled shutdown.", partition)
}

// checkNewPartition is like checkManual, but also refuses cordoned brokers (KIP-1066).
func (m *machine) checkNewPartition(brokers []int32, replicas int) *apiError {
	if err := m.checkManual(brokers, replicas); err != nil {
		return err
	}
	return m.checkNotCordoned(brokers)
}

// checkNotCordoned refuses brokers whose log directories are all cordoned. The brokers must be
// registered.
func (m *machine) checkNotCordoned(brokers []int32) *apiError {
	for _, id := range brokers {
		if m.hard.image.Broker(id).IsCordoned() {
			return refuse(kerr.InvalidReplicaAssignment,
				"The manual partition assignment includes broker %d, but all its log directories are cordoned.", id)
		}
	}
	return nil
}

// checkManual validates a manual replica assignment for one partition. replicas is the required
// replication factor, or -1 if any is allowed.
func (m *machine) checkManual(brokers []int32, replicas int) *apiError {
	if len(brokers) == 0 {
		return refuse(kerr.InvalidReplicaAssignment, "The manual partition assignment includes an empty replica list.")
	}
	sorted := slices.Sorted(slices.Values(brokers))
	for i, id := range sorted {
		if m.hard.image.Broker(id) == nil {
			return refuse(kerr.InvalidReplicaAssignment,
				"The manual partition assignment includes broker %d, but no such broker is registered.", id)
		}
		if i > 0 && sorted[i-1] == id {
			return refuse(kerr.InvalidReplicaAssignment, "The manual partition assignment includes the broker %d more than once.", id)
		}
	}
	if replicas >= 0 && len(brokers) != replicas {
		return refuse(kerr.InvalidReplicaAssignment,
			"The manual partition assignment includes a partition with %d replica(s), but this is not consistent with previous partitions, which have %d replica(s).",
			len(brokers), replicas)
	}
	return nil
}

// newPartition returns a new partition whose ISR consists of the replicas on active brokers. It
// returns false if there is no such replica.
func (m *machine) newPartition(replicas []int32) (*metadata.Partition, bool) {
	p := &metadata.Partition{
		Replicas: slices.Clone(replicas),
		ISR:      make([]int32, 0, len(replicas)),
		Dirs:     make([]metadata.UUID, 0, len(replicas)),
	}
	for _, id := range replicas {
		if m.hard.isActive(id) {
			p.ISR = append(p.ISR, id)
		} else {
			p.Departures = append(p.Departures, neverInSync(id))
		}
		p.Dirs = append(p.Dirs, m.defaultDir(id))
	}
	if len(p.ISR) == 0 {
		return nil, false
	}
	p.Leader = p.ISR[0]
	return p, true
}

// placeable returns the brokers that can get new replicas.
func (m *machine) placeable() []*metadata.Broker {
	var brokers []*metadata.Broker
	for b := range m.hard.image.Brokers() {
		if !b.ShuttingDown && !b.IsCordoned() {
			brokers = append(brokers, b)
		}
	}
	return brokers
}

// configError converts an error of package config to a Kafka error for the client. It strips that
// package's own prefix from the message.
func configError(err error) *apiError {
	text := err.Error()
	for _, kind := range []error{config.ErrUnknownKey, config.ErrNotDynamic} {
		text = strings.TrimPrefix(text, kind.Error()+": ")
	}
	if rest, ok := strings.CutPrefix(text, config.ErrClientMetrics.Error()+": "); ok {
		return &apiError{kerr.InvalidRequest, rest}
	}
	return &apiError{kerr.InvalidConfig, text}
}
