package logfile

import (
	"encoding/hex"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"gregor/internal/protocol/ident"
)

var (
	// ErrNotFound means that the partition has no log on this node.
	ErrNotFound = errors.New("no such log")
	// ErrInconsistent means that a directory belongs to another cluster, node or topic.
	ErrInconsistent = errors.New("inconsistent metadata")
)

// The names of Kafka's files. A segment's files are named by its base offset in 20 digits.
const (
	LogSuffix       = ".log"
	IndexSuffix     = ".index"
	TimeIndexSuffix = ".timeindex"
	TxnIndexSuffix  = ".txnindex"
	SnapshotSuffix  = ".snapshot"

	DeletedSuffix = ".deleted" // will be removed after file.delete.delay.ms
	CleanedSuffix = ".cleaned" // being written by the cleaner
	SwapSuffix    = ".swap"    // written by the cleaner, about to replace segments

	DeleteDirSuffix = "-delete"
	StrayDirSuffix  = "-stray"
	FutureDirSuffix = "-future"

	EpochCheckpointFile         = "leader-epoch-checkpoint"
	PartitionMetadataFile       = "partition.metadata"
	MetaPropertiesFile          = "meta.properties"
	RecoveryPointCheckpointFile = "recovery-point-offset-checkpoint"
	LogStartCheckpointFile      = "log-start-offset-checkpoint"
	HighWatermarkCheckpointFile = "replication-offset-checkpoint"
	CleanerCheckpointFile       = "cleaner-offset-checkpoint"
	CleanShutdownFile           = ".kafka_cleanshutdown"
	LockFile                    = ".lock"

	// These files are specific to gregor. Apache Kafka ignores them.
	RunFileName     = ".gregor_run"             // lists the partitions in this log directory
	NewIDsFile      = ".gregor_new_ids"         // holds the topic ids of logs that were never flushed
	DirMissingFile  = ".gregor_dir_missing"     // marks that a whole log directory may have been lost
	NewDiskFile     = ".gregor_new_disk"        // the operator's confirmation that an empty directory replaces a lost one
	UnconfirmedFile = ".gregor_unconfirmed"     // marks that a checkpointed high watermark may be too low
	SegmentListFile = ".gregor_segments"        // lists the segments at the last clean stop
	HoleFile        = "gregor-removed-segments" // lists the missing segments of a partition
	DamagedFile     = "gregor-damaged-segments" // lists the damaged segments of a partition
	RemoteNoteFile  = "gregor-remote-part"      // describes the part of a log in the remote store
	TxnChecksumFile = "gregor-txn-checksums"    // holds the checksums of a partition's transaction indexes
	SuccessorsFile  = ".gregor_successors"      // records which segment followed each sealed segment
	ScrubFile       = ".gregor_scrub"           // progress of the background check for damage
	ProbeFile       = ".gregor_probe"           // is created briefly to test that a directory is writable
	MirrorNoteFile  = "gregor-mirror.json"      // has the leader epochs in which a mirrored log was reversed and opened
	SetAsideFile    = "gregor-set-aside.json"   // says why a -stray directory was set aside
	// TopicNameFile holds the full topic name if it had to be shortened in the name of a -future
	// directory.
	TopicNameFile = "gregor-topic-name"

	// MetadataTopicDir is the directory of the metadata log. It is not loaded as an ordinary
	// partition.
	MetadataTopicDir = "__cluster_metadata-0"
)

// MaxNameLen is the longest file name on the file systems in use.
const MaxNameLen = 255

// SegmentPath returns the path of a file of the segment with the given base offset.
func SegmentPath(dir string, base int64, suffix string) string {
	const padding = "00000000000000000000"
	digits := strconv.FormatInt(base, 10)
	return filepath.Join(dir, padding[len(digits):]+digits+suffix)
}

// ParseSegmentName splits "00000000000000000042.log". ok is false for other names.
func ParseSegmentName(name string) (base int64, suffix string, ok bool) {
	digits, _, found := strings.Cut(name, ".")
	if !found || len(digits) != 20 {
		return 0, "", false
	}
	base, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || base < 0 {
		return 0, "", false
	}
	return base, name[len(digits):], true
}

// PartitionDirName returns the name of a partition's directory: TOPIC-PARTITION.
func PartitionDirName(topic string, partition int32) string {
	return topic + "-" + strconv.Itoa(int(partition))
}

// ParsePartitionDirName splits "T-0". The topic itself may contain dashes.
func ParsePartitionDirName(name string) (topic string, partition int32, ok bool) {
	i := strings.LastIndexByte(name, '-')
	if i <= 0 {
		return "", 0, false
	}
	p, err := strconv.ParseInt(name[i+1:], 10, 32)
	if err != nil || p < 0 || strconv.FormatInt(p, 10) != name[i+1:] {
		return "", 0, false
	}
	return name[:i], int32(p), true
}

// retiredDirName returns the new name of a partition's directory that is no longer used: T-0.<32
// hex digits>-delete. It shortens a long topic name so that the result is a valid file name.
func retiredDirName(topic string, partition int32, id [16]byte, suffix string) string {
	tail := "-" + strconv.Itoa(int(partition)) + "." + hex.EncodeToString(id[:]) + suffix
	if len(topic)+len(tail) > MaxNameLen {
		topic = topic[:MaxNameLen-len(tail)]
	}
	return topic + tail
}

// ParseID is like [ident.ParseUUID], but rejects base64 padding, which brokers never write.
func ParseID(s string) ([16]byte, error) {
	id, err := ident.ParseUUID(s)
	if err != nil || len(s) != 22 {
		return [16]byte{}, fmt.Errorf("%q is not a UUID of 22 base64 characters", s)
	}
	return id, nil
}

// NewRetiredPath returns a new random path in logDir of the form TOPIC-PARTITION.<32 hex digits> +
// suffix.
func NewRetiredPath(logDir string, name ident.TopicPartition, suffix string) string {
	id := ident.NewUUID()
	return filepath.Join(logDir, retiredDirName(name.Topic, name.Partition, id, suffix))
}

// ParseFutureName parses a directory name of the form TOPIC-PARTITION.<32 hex digits>-future.
func ParseFutureName(name string) (topic string, partition int32, digits string, ok bool) {
	return ParseRetiredName(name, FutureDirSuffix)
}

// ParseRetiredName splits a directory name of the form "TOPIC-PARTITION.<32 hex digits>" + suffix.
func ParseRetiredName(name, suffix string) (topic string, partition int32, digits string, ok bool) {
	rest, ok := strings.CutSuffix(name, suffix)
	i := strings.LastIndexByte(rest, '.')
	if !ok || i < 0 || len(rest)-i-1 != 32 {
		return "", 0, "", false
	}
	topic, partition, ok = ParsePartitionDirName(rest[:i])
	return topic, partition, rest[i+1:], ok
}

// IsSegmentSuffix reports whether suffix belongs to a segment file or to one of its indexes.
func IsSegmentSuffix(suffix string) bool {
	switch suffix {
	case LogSuffix, IndexSuffix, TimeIndexSuffix, TxnIndexSuffix:
		return true
	}
	return false
}
