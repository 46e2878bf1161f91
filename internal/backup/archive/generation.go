package archive

import (
	"fmt"
	"maps"
	"time"

	"gregor/internal/admin/spec"
	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/tiered/packed"
)

const formatVersion = 1

// Generation is one complete backup.
type Generation struct {
	// Entry is set by reading and writing. It is not part of the content.
	Entry Entry `json:"-"`

	Version   int    `json:"version"`
	ClusterID string `json:"clusterId"`
	// At is a time before which all that was committed is in the generation.
	At time.Time `json:"at"`
	// Selection is the expression that has chosen the topics, or "" for all.
	Selection string `json:"selection,omitempty"`
	// Key is the fingerprint of the key pair that encrypts all pieces and the secrets, or "".
	Key string `json:"key,omitempty"`

	// RestoredFrom has the checksums of the generations from which the cluster has topics.
	RestoredFrom []string `json:"restoredFrom,omitempty"`

	// Unfinished has those of RestoredFrom that a restore still needs.
	Unfinished []string `json:"unfinished,omitempty"`
	// Description has all but the topics.
	Description spec.Cluster `json:"description"`
	Topics      []*Topic     `json:"topics"`
	// Defaults has the values that the topics inherit from their brokers.
	Defaults map[string]string `json:"defaults,omitempty"`
	// SchemasTopic is the topic of the schema registry. Topics may lack it.
	SchemasTopic string  `json:"schemasTopic,omitempty"`
	Groups       []Group `json:"groups,omitempty"`
	// Secrets is encrypted; see [Archive.SealSecrets].
	Secrets []byte `json:"secrets,omitempty"`

	// LastEpochs maps a producer id to its highest epoch that belongs to the generation. From
	// Partition.FencedFrom on, a restore leaves out the batches with higher epochs. They belong to
	// transactions that ended while the ends of the logs were read.
	LastEpochs map[int64]int16 `json:"lastEpochs,omitempty"`
	// CutProducers counts the producers whose last transactions may be in the generation only in
	// part.
	CutProducers int `json:"cutProducers,omitempty"`
	// Missing has a sentence for each thing that the generation lacks.
	Missing []string `json:"missing,omitempty"`
	// IsIncomplete is set if Missing has something that the user has asked for, and can get by
	// changing a permission or a setting. It is not stored.
	IsIncomplete bool `json:"-"`
	// WrittenBytes is the size of the pieces that the run has added.
	WrittenBytes int64 `json:"writtenBytes"`
}

// Topic is a topic of a generation.
type Topic struct {
	spec.Topic
	// ID is zero if the cluster has no topic ids.
	ID metadata.TextUUID `json:"id"`
	// Inherited has the inherited values that differ from Generation.Defaults.
	Inherited map[string]string `json:"inherited,omitempty"`
	Logs      []Partition       `json:"logs"`
}

// Partition says which records of a partition belong to a generation.
type Partition struct {
	Chain int32 `json:"chain,omitempty"`
	// The generation has the offsets from Start up to End, without End.
	Start       int64 `json:"start,omitempty"`
	End         int64 `json:"end,omitempty"`
	LeaderEpoch int32 `json:"epoch,omitempty"`
	FencedFrom  int64 `json:"fencedFrom,omitempty"`
}

// Group has the positions of a group: its committed offsets, or the start offsets of a share group.
type Group struct {
	Name      string     `json:"name"`
	IsShare   bool       `json:"share,omitempty"`
	Positions []Position `json:"positions"`
}

// Position is where a group goes on in one partition.
type Position struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Metadata  []byte `json:"metadata,omitempty"` // bytes, because clients need not send UTF-8
}

// InheritedBy returns the effective settings of a topic that are not its own.
func (g *Generation) InheritedBy(t *Topic) map[string]string {
	inherited := map[string]string{}
	maps.Copy(inherited, g.Defaults)
	maps.Copy(inherited, t.Inherited)
	for key := range t.Settings {
		delete(inherited, key)
	}
	return inherited
}

// SetInherited is the inverse of InheritedBy.
func (g *Generation) SetInherited(t *Topic, inherited map[string]string) {
	if g.Defaults == nil {
		g.Defaults = map[string]string{}
	}
	t.Inherited = map[string]string{}
	for key, value := range inherited {
		usual, isKnown := g.Defaults[key]
		if !isKnown {
			g.Defaults[key] = value
		} else if value != usual {
			t.Inherited[key] = value
		}
	}
}

// Setting returns the effective value of a topic's setting.
func (g *Generation) Setting(t *Topic, key string) string {
	if value, isOwn := t.Settings[key]; isOwn {
		return value
	}
	if value, differs := t.Inherited[key]; differs {
		return value
	}
	return g.Defaults[key]
}

// ChainOf returns the chain that has the records of a partition.
func (g *Generation) ChainOf(t *Topic, partition int) Chain {
	log := Log{Cluster: ClusterWord(g.ClusterID), Topic: t.Name, TopicID: t.ID, Partition: int32(partition)}
	return Chain{Log: log, Number: t.Logs[partition].Chain}
}

// Ranges returns the offsets that a generation needs of each chain, without empty ranges. g may be
// nil.
func (g *Generation) Ranges() map[Chain]Range {
	ranges := map[Chain]Range{}
	if g == nil {
		return ranges
	}
	for _, t := range g.Topics {
		for i, p := range t.Logs {
			if p.Start < p.End {
				ranges[g.ChainOf(t, i)] = Range{p.Start, p.End}
			}
		}
	}
	return ranges
}

// Select prepares batches for a restore, in place. It removes the batches of a piece that do not
// belong to the generation's partition.
func (g *Generation) Select(p Partition, batches []byte) []byte {
	kept := batches[:0]
	for len(batches) > 0 {
		b, rest, _ := record.Next(batches) // [Archive.Get] has checked their lengths.
		lastEpoch, isFenced := g.LastEpochs[b.ProducerID()]
		isLate := isFenced && b.BaseOffset() >= p.FencedFrom && b.ProducerEpoch() > lastEpoch
		if !isLate && p.Start < b.NextOffset() && b.BaseOffset() < p.End {
			if b.HasDeleteHorizon() {
				// The backup also has the older values of a deleted key. A reader that has seen one
				// must have the usual time to reach the tombstone, before a cleaner removes both.
				b.ClearDeleteHorizon()
			}
			kept = append(kept, b...) // This copies nothing while all batches are kept.
		}
		batches = rest
	}
	return kept
}

// Offsets counts the offsets of a topic. Compaction and markers make the number of records lower.
func (t *Topic) Offsets() (n int64) {
	for _, p := range t.Logs {
		n += p.End - p.Start
	}
	return n
}

func decodeGeneration(content []byte) (*Generation, error) {
	g := &Generation{}
	if err := packed.Decode(content, g); err != nil {
		return nil, err
	}
	if g.Version != formatVersion {
		return nil, fmt.Errorf("%w: it has the version %d, and this program knows only %d", ErrDamaged, g.Version, formatVersion)
	}
	for _, t := range g.Topics {
		if t == nil || metadata.ValidateTopicName(t.Name) != nil || t.Partitions < 1 || int(t.Partitions) != len(t.Logs) {
			return nil, fmt.Errorf("%w: it has a topic without a valid name, or without partitions", ErrDamaged)
		}
	}
	return g, nil
}
