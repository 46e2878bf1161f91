package metadata

import (
	"encoding/json"
	"errors"
	"iter"
	"strings"

	"gregor/internal/config"
)

// Mirrored is the value of the topic setting gregor.mirror. It stays after the topic is opened,
// because the replicas need its leader epochs for as long as they have mirrored records.
//
// The controller gives all partitions of the topic the same leader epoch at each change of the
// state. So the epoch of a batch tells who wrote it:
//
//	up to Own        this cluster's clients, before a reverse
//	from First       the mirror
//	from Stop        the leaders, which abort the transactions that the source has left open
//	from Open        this cluster's clients
type Mirrored struct {
	Mirror string
	// Restore is set instead of Mirror if gregor backup restore has created the topic. It is a
	// label by which the tool recognizes the topic in a later run.
	Restore string `json:",omitempty"`
	State   MirrorState
	// SourceID is the topic's id at the source. It is zero if the source has no topic ids.
	SourceID TextUUID

	Own   int32 // Own is -1 unless the topic was reversed.
	First int32
	Stop  int32 `json:",omitempty"`
	Open  int32 `json:",omitempty"`

	// SinceMs is when the topic began to follow.
	SinceMs int64
	// CaughtUpMs is a time at which the topic had all records of the source. It is kept only for a
	// compacted topic, and may be an hour too early.
	CaughtUpMs int64 `json:",omitempty"`
	// KeptMs is the lowest delete.retention.ms that the topic has had until the time KeptUntilMs. A
	// higher value does not bring back the tombstones that the source has removed by then. Both are
	// 0 if the topic has caught up since.
	KeptMs      int64 `json:",omitempty"`
	KeptUntilMs int64 `json:",omitempty"`
	// Forced is set after a failover: the source may have records that the topic lacks.
	Forced bool `json:",omitempty"`
	// Cuts has, for each partition of a reversed topic, the offset from which its own records are
	// set aside.
	Cuts []int64 `json:",omitempty"`
	// Aligned is set once the leaders of all partitions have obeyed Cuts.
	Aligned bool `json:",omitempty"`
}

func (m *Mirrored) String() string {
	text, _ := json.Marshal(m) // The fields can always be encoded.
	return string(text)
}

// IsClosed reports whether the topic refuses the writes of clients. m may be nil.
func (m *Mirrored) IsClosed() bool { return m != nil && m.State != MirrorOpen }

// Follows reports whether the topic takes the records of its source. m may be nil.
func (m *Mirrored) Follows() bool { return m != nil && m.State == MirrorFollowing }

// MaxRestoreLabelBytes limits [Mirrored.Restore].
const MaxRestoreLabelBytes = 200

// BeingRestored follows the name of a topic in the errors of an unfinished restore.
const BeingRestored = "is being restored from a backup; if that has stopped, run gregor backup restore again, or delete the topic"

// IsRestoring reports whether the topic is being restored from a backup. m may be nil.
func (m *Mirrored) IsRestoring() bool { return m.IsClosed() && m.Restore != "" }

// Owner names what fills the topic, for a message.
func (m *Mirrored) Owner() string {
	if m.Restore != "" {
		return "a restore"
	}
	return "mirror " + m.Mirror
}

// LastCaughtUpMs returns the latest time at which a compacted topic is known to have lacked no
// tombstone of the source. m may be nil.
func (m *Mirrored) LastCaughtUpMs() int64 {
	if m == nil {
		return 0
	}
	return max(m.SinceMs, m.CaughtUpMs)
}

// ShortestKeptMs returns the lowest delete.retention.ms since a time, given the present value. m
// may be nil.
func (m *Mirrored) ShortestKeptMs(presentMs, sinceMs int64) int64 {
	if m == nil || m.KeptUntilMs == 0 || sinceMs > m.KeptUntilMs {
		return presentMs
	}
	return min(presentMs, m.KeptMs)
}

// Epoch returns the leader epoch with which the topic's state began. m may be nil.
func (m *Mirrored) Epoch() int32 {
	if m == nil {
		return 0
	}
	return max(m.First, m.Stop, m.Open)
}

// MirroredOf returns the mirror's setting among those of a topic, or nil if there is none. A value
// that cannot be read counts as a stopped topic, so that clients cannot write to it.
func MirroredOf(settings map[string]string) *Mirrored {
	text, found := settings[config.MirrorKey]
	if !found {
		return nil
	}
	m := &Mirrored{}
	if json.Unmarshal([]byte(text), m) != nil {
		return &Mirrored{State: MirrorStopped}
	}
	return m
}

// IgnoresSizeLimit reports whether the settings are those of a copy to which retention.bytes does
// not apply. The size of a compacted log depends on when its cleaner has run, so the copy would
// delete keys that the source keeps. It follows the source's log start instead, unless it is
// protected.
func IgnoresSizeLimit(settings map[string]string) bool {
	return strings.Contains(settings["cleanup.policy"], "compact") && !config.IsProtected(settings) && MirroredOf(settings).IsClosed()
}

// Mirrored returns the mirror's setting of a topic, or nil if the topic was never mirrored.
func (i *Image) Mirrored(topic string) *Mirrored { return MirroredOf(i.Config(TopicConfig, topic)) }

// MirroredByID is like Mirrored, and also finds a topic in the trash.
func (i *Image) MirroredByID(id UUID) *Mirrored { return MirroredOf(i.SettingsByID(id)) }

// SettingsByID returns the settings of a topic that exists or is in the trash, or nil.
func (i *Image) SettingsByID(id UUID) map[string]string {
	if t := i.TopicByID(id); t != nil {
		return i.Config(TopicConfig, t.Name)
	}
	if t := i.Trashed(id); t != nil {
		return t.Settings
	}
	return nil
}

// MirroredTopics yields the topics that are or were mirrored, sorted by name. It visits every topic
// that has settings.
func (i *Image) MirroredTopics() iter.Seq2[*Topic, *Mirrored] {
	return func(yield func(*Topic, *Mirrored) bool) {
		for name, settings := range i.ConfigsOf(TopicConfig) {
			m := MirroredOf(settings)
			if m == nil {
				continue
			}
			if t := i.Topic(name); t != nil && !yield(t, m) {
				return
			}
		}
	}
}

// MirrorStep is a change of a mirrored topic.
type MirrorStep string

// The steps, with the states in which the controller accepts them. Each can be repeated.
const (
	StepCreate  MirrorStep = "create"  // only in CreateTopics
	StepCopy    MirrorStep = "copy"    // following: the request copies the source's settings
	StepAlign   MirrorStep = "align"   // following: all leaders have set their own records aside
	StepStop    MirrorStep = "stop"    // following
	StepResume  MirrorStep = "resume"  // stopped
	StepOpen    MirrorStep = "open"    // stopped
	StepReverse MirrorStep = "reverse" // open, or never mirrored
)

// MirrorChange is what a client writes into the topic setting gregor.mirror. The controller stores
// the resulting [Mirrored] in its place. So only the controller chooses epochs, and a request that
// comes too late cannot undo a newer one.
type MirrorChange struct {
	Step   MirrorStep
	Mirror string
	// Restore is set instead of Mirror for a topic that is restored from a backup.
	Restore string `json:",omitempty"`
	// TopicID is the id of the topic in this cluster. It is zero for StepCreate.
	TopicID TextUUID `json:",omitzero"`
	// SourceID and SourceEpoch are the topic's id and its highest leader epoch at the source.
	SourceID    TextUUID `json:",omitzero"`
	SourceEpoch int32    `json:",omitempty"`
	CaughtUpMs  int64    `json:",omitempty"`
	Forced      bool     `json:",omitempty"`
	Cuts        []int64  `json:",omitempty"`
}

func (c MirrorChange) String() string {
	text, _ := json.Marshal(c) // The fields can always be encoded.
	return string(text)
}

// ParseMirrorChange is the inverse of [MirrorChange.String].
func ParseMirrorChange(text string) (c MirrorChange, err error) {
	if json.Unmarshal([]byte(text), &c) != nil || c.Step == "" {
		return c, errors.New("only gregor mirror changes it")
	}
	return c, nil
}

// WithLeaderEpoch returns a copy of p in which the same leader begins a later epoch.
func (p *Partition) WithLeaderEpoch(epoch int32) *Partition {
	next := *p
	next.LeaderEpoch = epoch
	next.PartitionEpoch++
	// Nobody has led in the epochs between, so no election in them can have lost a record.
	next.history.cleanEpochs += epoch - p.LeaderEpoch
	return &next
}
