package rebuild

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/controller"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

// Settings contains the options of a recovery, and the relevant configuration of the node that runs
// it.
type Settings struct {
	ClusterID string
	NodeID    int32
	NowMs     int64
	// First are the initial records of a new cluster. They are used if there is no copy of the
	// metadata.
	First    []metadata.Versioned
	Internal map[string]InternalTopic

	Authorizer    bool // authorizer.class.name is set
	AllowEveryone bool // allow.everyone.if.no.acl.found

	// Prefer is the path of the copy of the cluster metadata to start from. If it is "", the best
	// copy is chosen.
	Prefer         string
	WithStrays     bool // treat stray logs as ordinary replicas
	StopRetention  bool // turn off retention for all user topics
	StopCompaction bool // turn off compaction for all user topics
	// ConfirmRetention lets the retention and compaction of a copy apply although it may be old.
	ConfirmRetention bool
}

// InternalTopic contains the settings with which brokers create an internal topic.
type InternalTopic struct {
	Partitions int32
	Setting    string // the name of the broker setting for the partition count
	IsSet      bool   // the partition count is set explicitly
	Config     map[string]string
}

// Result contains the recovered metadata, and a report for the operator.
type Result struct {
	Image  *metadata.Image
	Chosen *Copy // the surviving metadata that the recovery started from, or nil
	// Differs is true if the recovery has something to change. It is false if the existing metadata
	// is intact and complete.
	Differs bool
	Unseen  []int32 // the brokers for which the recovery was given no log directory

	Found, Changes, Losses []string
}

// builder holds the state of one call to the function [Metadata].
type builder struct {
	Evidence
	Settings
	Result
	ranked []*Copy
	// base is the metadata that the recovery starts from. It comes from the surviving copy of the
	// metadata that was chosen. Without such a copy, it is the initial metadata of a new cluster.
	base *metadata.Image
	// lent contains the metadata copies, other than the chosen one, from which a topic was taken.
	lent   map[*Copy]bool
	topics map[string]*topic
	// seen contains the nodes for which the recovery was given at least one directory to read.
	seen map[int32]bool
}

// Metadata computes the metadata with which a cluster can continue. In the result no broker is
// registered, and no partition has a leader.
func Metadata(e Evidence, s Settings) (*Result, error) {
	b := &builder{Evidence: e, Settings: s, ranked: rank(e), topics: map[string]*topic{}, lent: map[*Copy]bool{}}
	if err := b.chooseBase(); err != nil {
		return nil, err
	}
	b.findUnseen()
	b.describeSources()
	if err := b.mergeTopics(); err != nil {
		return nil, err
	}
	if err := b.makeImage(); err != nil {
		return nil, err
	}
	b.describeLosses()
	return &b.Result, nil
}

func (b *builder) chooseBase() error {
	if b.Prefer != "" {
		i := slices.IndexFunc(b.ranked, func(c *Copy) bool { return c.Path == b.Prefer })
		if i < 0 {
			return fmt.Errorf(
				"--prefer %s: no usable copy of the metadata has that name; write it as it is listed under Found without this option",
				b.Prefer)
		}
		b.ranked = slices.Concat(b.ranked[i:i+1], b.ranked[:i], b.ranked[i+1:])
	}
	if len(b.ranked) > 0 {
		b.Chosen = b.ranked[0]
		b.base = b.Chosen.Image
		b.Differs = b.Chosen.Kind != Replaced || len(b.Chosen.Damage) > 0
		b.change("Take the metadata from %s: %s.", b.Chosen.Path, ContentOf(b.base))
		return nil
	}
	delta := metadata.NewDelta(metadata.NewImage(b.ClusterID))
	for _, r := range b.First {
		if err := delta.Apply(r.Record); err != nil {
			return err
		}
	}
	b.base, b.Differs = delta.Image(-1, -1), true
	b.change("Begin with the metadata of a new cluster, because no copy of the metadata was found. The cluster id stays %s.", b.ClusterID)
	return nil
}

func (b *builder) change(format string, args ...any) {
	b.Changes = append(b.Changes, fmt.Sprintf(format, args...))
}

func (b *builder) lose(format string, args ...any) {
	b.Losses = append(b.Losses, fmt.Sprintf(format, args...))
}

// ContentOf summarizes an image as the numbers of its topics, partitions, ACLs, credentials and
// quotas.
func ContentOf(image *metadata.Image) string {
	return strings.Join([]string{
		words.Count(image.NumTopics(), "topic"), words.Count(image.NumPartitions(), "partition"), words.Count(sizeOf(image.ACLs()), "ACL"),
		words.Count(sizeOf(image.ScramCredentials()), "SCRAM credential"), words.Count(sizeOf(image.Quotas()), "quota"),
	}, ", ")
}

// findUnseen finds the brokers that appear in the metadata, but for which the recovery was given no
// directory to read.
func (b *builder) findUnseen() {
	b.seen = map[int32]bool{b.NodeID: true}
	for _, d := range b.Directories {
		b.seen[d.NodeID] = true
	}
	// The id -1 is not a broker. In ZooKeeper mode, an empty log directory may have no broker id.
	delete(b.seen, -1)
	for _, id := range b.Empty {
		b.seen[id] = true
	}
	known := map[int32]bool{}
	for _, c := range b.ranked {
		if c != b.Chosen && (c.Kind == SetAsideLog || b.Chosen.includes(c)) {
			continue
		}
		for broker := range c.Image.Brokers() {
			known[broker.ID] = true
		}
		for t := range c.Image.Topics() {
			for _, p := range t.Partitions {
				for _, id := range p.Replicas {
					known[id] = true
				}
			}
		}
	}
	b.Unseen = slices.DeleteFunc(slices.Sorted(maps.Keys(known)), func(id int32) bool { return b.seen[id] })
}

// Describe returns a summary of each directory and each copy of the metadata that a recovery would
// use.
func Describe(e Evidence) []string {
	b := &builder{Evidence: e}
	b.describeSources()
	return b.Found
}

func (b *builder) describeSources() {
	for _, d := range b.Directories {
		var live, bytes int64
		for _, r := range d.Replicas {
			if !r.Stray {
				live, bytes = live+1, bytes+r.SizeBytes
			}
		}
		text := fmt.Sprintf("%s: a directory of node %d with %s (%s).", d.Path, d.NodeID, words.Count(live, "partition"), Bytes(bytes))
		if live == 0 {
			text = fmt.Sprintf("%s: a directory of node %d without partitions.", d.Path, d.NodeID)
		}
		if !d.Seen.IsZero() {
			text += fmt.Sprintf(" It has seen the metadata up to offset %d (%s).", d.Seen.Offset, timeOf(d.Seen.TimestampMs))
		}
		b.Found = append(b.Found, text)
	}
	for _, c := range b.Copies {
		text := c.Path + ": no usable metadata."
		if !c.IsEmpty() {
			text = fmt.Sprintf("%s: metadata up to offset %d, epoch %d (%s), with %s.%s",
				c.Path, c.Image.Offset(), c.Image.Epoch(), timeOf(c.ChangedMs), words.Count(c.Image.NumTopics(), "topic"), b.verdictOn(c))
		}
		for _, damage := range c.Damage {
			text += " It is damaged: " + damage + "."
		}
		b.Found = append(b.Found, text)
	}
}

func (b *builder) verdictOn(c *Copy) string {
	switch {
	case b.Chosen == nil:
		return ""
	case c == b.Chosen && b.Prefer != "":
		return " This counts as the best copy, because of --prefer."
	case c == b.Chosen:
		return " This is the best copy."
	case b.Chosen.includes(c):
		return " The best copy has all of it."
	case len(b.nodesWith(c, forked)) > 0:
		return " It is not the history that " + words.Named("node", b.nodesWith(c, forked)) + " saw."
	case len(b.nodesWith(c, behind)) > 0:
		return " It is older than what " + words.Named("node", b.nodesWith(c, behind)) + " saw."
	case unknownTopics(b.Evidence, c) > unknownTopics(b.Evidence, b.Chosen):
		return " It lacks " + words.Count(unknownTopics(b.Evidence, c), "topic") + " of the directories."
	case c.Image.Epoch() > b.base.Epoch() || c.Image.Epoch() == b.base.Epoch() && c.Image.Offset() > b.base.Offset():
		return " It goes further than the best copy, but is not used."
	}
	return " It is no newer than the best copy."
}

func (b *builder) nodesWith(c *Copy, r relation) (ids []int32) {
	for _, d := range b.Directories {
		if c.relationTo(d) == r {
			ids = append(ids, d.NodeID)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// makeImage builds the recovered metadata image.
func (b *builder) makeImage() error {
	// Choose offsets, epochs and producer ids above all that were found anywhere, not only above
	// those in the metadata that the recovery starts from. There are three reasons:
	//   - A node would refuse the rebuilt metadata unless it is newer than the node's own log.
	//   - A reused leader epoch would hide diverged replicas.
	//   - A reused producer id would make new records look like duplicates.
	h := b.highest()
	end, err := offsets.above(h.offset, b.NowMs)
	if err != nil {
		return err
	}
	epoch, err := epochs.above(int64(h.epoch), b.NowMs)
	if err != nil {
		return err
	}
	producerID, err := producerIDs.above(h.producerID, b.NowMs)
	if err != nil {
		return err
	}
	records := append(b.keptRecords(), &metadata.ProducerIdsRecord{
		BrokerID: -1, BrokerEpoch: -1, NextProducerID: producerID, HighestSchemas: b.base.SchemaIDs(),
	})
	trash, err := b.trashRecords()
	if err != nil {
		return err
	}
	records = append(records, trash...)
	for _, name := range slices.Sorted(maps.Keys(b.topics)) {
		of, err := b.topicRecords(b.topics[name], h)
		if err != nil {
			return fmt.Errorf("topic %s: %w", name, err)
		}
		records = append(records, of...)
	}
	delta := metadata.NewDelta(metadata.NewImage(b.ClusterID))
	for _, r := range records {
		if err := delta.Apply(r); err != nil {
			return err
		}
	}
	delta.RecoverFormerOwners(b.base)
	b.Image = delta.Image(end-1, int32(epoch))
	b.change(
		"Let the metadata log go on at offset %d and epoch %d, and producer ids at %d, and raise all leader epochs likewise, so that no number repeats.",
		end, epoch, producerID)
	b.change("Leave all partitions without a leader. When the brokers of a partition have started, its most complete replica leads.")
	return nil
}

// keptRecords returns the records that are copied unchanged into the recovered metadata. It omits
// topics and producer ids, which are rebuilt separately. It also omits the registrations of brokers
// and controllers, which register again when they start.
func (b *builder) keptRecords() (records []metadata.Record) {
	for v := range b.base.Records() {
		switch r := v.Record.(type) {
		case *metadata.RegisterBrokerRecord, *metadata.RegisterControllerRecord,
			*metadata.ProducerIdsRecord, *metadata.TopicRecord, *metadata.PartitionRecord:
		case *metadata.NoOpRecord:
			// The trash is rebuilt separately.
			if len(r.TrashEntries)+len(r.TrashPartitions) == 0 {
				records = append(records, r)
			}
		case *metadata.ConfigRecord:
			if metadata.ConfigKind(r.ResourceType) != metadata.TopicConfig {
				records = append(records, r)
			}
		default:
			records = append(records, r)
		}
	}
	return records
}

func (b *builder) topicRecords(t *topic, h highest) ([]metadata.Record, error) {
	made := metadata.Topic{Name: t.name, ID: t.id}
	if old := b.base.TopicByID(t.id); old != nil {
		made.Restored, made.Comeback = old.Restored, old.Comeback
	} else if old := b.base.Trashed(t.id); old != nil {
		made.Restored, made.Comeback = old.Restored, &metadata.Comeback{FormerName: old.Name, EarlierNames: old.EarlierNames}
	}
	if made.Comeback == nil && slices.ContainsFunc(t.partitions, (*metadata.Partition).IsComingBack) {
		// Some partitions still wait to be restored from the trash. Mark the topic itself as being
		// restored too, or `gregor trash` would not list them.
		made.Comeback = &metadata.Comeback{FormerName: t.name}
	}
	records := []metadata.Record{made.Record()}
	for i, p := range t.partitions {
		if p.IsComingBack() {
			p = withEndsLost(p)
			// The partition belongs to a deleted topic that was being restored. Discard its saved
			// lists of open transactions, which may be out of date. The lost metadata records may
			// have elected a leader, and that leader may have ended the transactions.
			p.Comeback.TxnLists = nil
			p.Comeback.Unlisted = p.Replicas
		}
		r := p.Record(t.id, int32(i))
		controller.ForRecovery(b.base, r)
		known := h.partitions[ident.TopicPartition{Topic: t.name, Partition: int32(i)}]
		leaderEpoch, err := epochs.above(int64(max(r.LeaderEpoch, known.leader)), b.NowMs)
		if err != nil {
			return nil, err
		}
		partitionEpoch, err := epochs.above(int64(max(r.PartitionEpoch, known.partition, known.leader)), b.NowMs)
		if err != nil {
			return nil, err
		}
		r.LeaderEpoch, r.PartitionEpoch = int32(leaderEpoch), int32(partitionEpoch)
		r.RecoveredEpoch = r.LeaderEpoch
		if p.IsComingBack() && r.ComebackEpoch == raisedEpoch {
			r.ComebackEpoch = r.LeaderEpoch
		}
		records = append(records, r)
	}
	for _, key := range slices.Sorted(maps.Keys(t.config)) {
		records = append(records, &metadata.ConfigRecord{
			ResourceType: int8(metadata.TopicConfig),
			ResourceName: t.name,
			Name:         key,
			Value:        new(t.config[key]),
		})
	}
	return records, nil
}

type partitionEpochs struct{ leader, partition int32 }

// highest contains the highest offsets, epochs and producer ids that the recovery has found
// anywhere, even in copies of the metadata that it does not otherwise use.
type highest struct {
	offset     int64
	epoch      int32
	producerID int64
	partitions map[ident.TopicPartition]partitionEpochs
}

func (b *builder) highest() highest {
	h := highest{partitions: map[ident.TopicPartition]partitionEpochs{}}
	note := func(key ident.TopicPartition, leader, partition int32) {
		known := h.partitions[key]
		h.partitions[key] = partitionEpochs{max(known.leader, leader), max(known.partition, partition)}
	}
	for _, c := range b.Copies {
		h.offset, h.epoch = max(h.offset, c.HighestOffset), max(h.epoch, c.HighestEpoch)
		h.producerID = max(h.producerID, c.Image.NextProducerID())
		for t := range c.Image.Topics() {
			for i, p := range t.Partitions {
				note(ident.TopicPartition{Topic: t.Name, Partition: int32(i)}, p.LeaderEpoch, p.PartitionEpoch)
			}
		}
	}
	for _, d := range b.Directories {
		h.offset, h.epoch = max(h.offset, d.Seen.Offset, d.BrokerEpoch), max(h.epoch, d.Seen.Epoch)
		h.producerID = max(h.producerID, d.NextProducerID)
		for _, r := range d.Replicas {
			h.producerID = max(h.producerID, r.NextProducerID)
			note(ident.TopicPartition{Topic: r.Topic, Partition: r.Partition}, r.LatestEpoch, 0)
		}
	}
	return h
}
