package metadata

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/protocol/ident"
)

// RestoreKey is the topic setting that marks a restore from the remote store. It is set when the
// topic is created, and removed when the restore ends.
const RestoreKey = "remote.log.restore"

// RestoreFinished is the value of RestoreKey with which gregor tiered restore ends a restore. The
// controller then removes the setting.
const RestoreFinished = "finished-by-gregor-tiered-restore"

// These limits on the values in a Restore leave half of all leader epochs and producer ids for
// later use.
const (
	MaxRestoreEpoch      = math.MaxInt32 / 2
	MaxRestoreProducerID = math.MaxInt64 / 2
)

// Restore is the parsed value of RestoreKey. It contains the state that a re-created topic needs to
// continue after the remote records of the original topic.
type Restore struct {
	// TopicID is the id of the original topic, which is part of the keys of its remote objects.
	TopicID UUID
	// LeaderEpoch is the first leader epoch of each partition. It is above the epochs of all
	// restored records.
	LeaderEpoch int32
	// ProducerID is above all producer ids in the restored records. New producers must not get a
	// lower id.
	ProducerID int64
	// Starts contains explicit log start offsets by partition. For all other partitions, the remote
	// segments determine the log start offset.
	Starts map[int32]int64
}

// String returns TOPIC_ID:LEADER_EPOCH:PRODUCER_ID:PARTITION=START,PARTITION=START.
func (r Restore) String() string {
	var starts []string
	for _, partition := range slices.Sorted(maps.Keys(r.Starts)) {
		starts = append(starts, fmt.Sprintf("%d=%d", partition, r.Starts[partition]))
	}
	return fmt.Sprintf("%s:%d:%d:%s", r.TopicID, r.LeaderEpoch, r.ProducerID, strings.Join(starts, ","))
}

// ParseRestore is the inverse of [Restore.String]. It also accepts the plus sign that release 0.4.0
// has stored before the leader epoch.
func ParseRestore(text string) (Restore, error) {
	fields := strings.Split(text, ":")
	if len(fields) != 4 {
		return Restore{}, errors.New("it must have four parts, separated by colons")
	}
	id, err := ident.ParseUUID(fields[0])
	if err != nil || id.IsReserved() || id.IsZero() {
		return Restore{}, errors.New("its first part must be a topic id")
	}
	epoch, ok := numberUpTo(fields[1], MaxRestoreEpoch)
	if !ok {
		return Restore{}, fmt.Errorf("its second part must be a leader epoch from 0 to %d", MaxRestoreEpoch)
	}
	producerID, ok := numberUpTo(fields[2], MaxRestoreProducerID)
	if !ok {
		return Restore{}, fmt.Errorf("its third part must be a producer id from 0 to %d", int64(MaxRestoreProducerID))
	}
	r := Restore{TopicID: id, LeaderEpoch: int32(epoch), ProducerID: producerID, Starts: map[int32]int64{}}
	if fields[3] == "" {
		return r, nil
	}
	for pair := range strings.SplitSeq(fields[3], ",") {
		left, right, _ := strings.Cut(pair, "=")
		partition, isPartition := numberUpTo(left, math.MaxInt32)
		start, isStart := numberUpTo(right, math.MaxInt64/2)
		if !isPartition || !isStart {
			return Restore{}, errors.New("its last part must be a list of PARTITION=OFFSET")
		}
		r.Starts[int32(partition)] = start
	}
	return r, nil
}

func numberUpTo(text string, limit int64) (int64, bool) {
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil && n >= 0 && n <= limit
}

// Restoring reports whether a topic is being restored from the remote store, and returns the
// parameters of that restore.
func (i *Image) Restoring(topic string) (Restore, bool) {
	text := i.Config(TopicConfig, topic)[RestoreKey]
	if text == "" {
		return Restore{}, false
	}
	r, err := ParseRestore(text)
	return r, err == nil
}
