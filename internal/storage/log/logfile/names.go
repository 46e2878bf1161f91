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
	// ErrNotFound: the partition has no log on this node.
	ErrNotFound = errors.New("no such log")
	// ErrInconsistent: a directory belongs to another cluster, node or topic.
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

	// The files of our own. Apache Kafka ignores them.
	RunFileName     = ".gregor_run"             // see file_run.go
	NewIDsFile      = ".gregor_new_ids"         // see file_new_ids.go
	DirMissingFile  = ".gregor_dir_missing"     // empty; see Dirs.DirMayBeMissing
	UnconfirmedFile = ".gregor_unconfirmed"     // empty; a log was closed while it was Unconfirmed
	SegmentListFile = ".gregor_segments"        // see file_segment_list.go
	HoleFile        = "gregor-removed-segments" // the same, in the directory of a partition
	DamagedFile     = "gregor-damaged-segments" // in the directory of a partition; see damage_remember.go
	RemoteNoteFile  = "gregor-remote-part"      // in the directory of a partition; see file_remote_note.go
	TxnChecksumFile = "gregor-txn-checksums"    // in the directory of a partition; see file_txn_checksums.go
	SuccessorsFile  = ".gregor_successors"      // in the directory of a partition; see file_successors.go
	ScrubFile       = ".gregor_scrub"           // see file_scrub.go
	ProbeFile       = ".gregor_probe"           // exists for a moment; see Dirs.isWritable
	SetAsideFile    = "gregor-set-aside.json"   // in a directory named -stray; see file_set_aside.go
	TopicNameFile   = "gregor-topic-name"       // in a directory named -future, if that name is shortened

	// MetadataTopicDir belongs to the journal, not to the replicas.
	MetadataTopicDir = "__cluster_metadata-0"
)

// MaxNameLen is the longest file name on the file systems in use.
const MaxNameLen = 255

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

// PartitionDirName is the name of a partition's directory: TOPIC-PARTITION.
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

// retiredDirName returns the new name of a partition's directory that is no longer used: T-0.<32 hex digits>-delete. It
// shortens a long topic name so that the result is a valid file name.
func retiredDirName(topic string, partition int32, id [16]byte, suffix string) string {
	tail := "-" + strconv.Itoa(int(partition)) + "." + hex.EncodeToString(id[:]) + suffix
	if len(topic)+len(tail) > MaxNameLen {
		topic = topic[:MaxNameLen-len(tail)]
	}
	return topic + tail
}

// ParseID is like ident.ParseUUID, but refuses padding, which no broker writes into a file.
func ParseID(s string) ([16]byte, error) {
	id, err := ident.ParseUUID(s)
	if err != nil || len(s) != 22 {
		return [16]byte{}, fmt.Errorf("%q is not a UUID of 22 base64 characters", s)
	}
	return id, nil
}

// NewRetiredPath returns an unused path in a log directory for a partition's directory that is not served.
func NewRetiredPath(logDir string, name ident.TopicPartition, suffix string) string {
	id := ident.NewUUID()
	return filepath.Join(logDir, retiredDirName(name.Topic, name.Partition, id, suffix))
}

// ParseFutureName splits "T-P.<32 hex digits>-future".
func ParseFutureName(name string) (topic string, partition int32, digits string, ok bool) {
	return ParseRetiredName(name, FutureDirSuffix)
}

func ParseRetiredName(name, suffix string) (topic string, partition int32, digits string, ok bool) {
	rest, ok := strings.CutSuffix(name, suffix)
	i := strings.LastIndexByte(rest, '.')
	if !ok || i < 0 || len(rest)-i-1 != 32 {
		return "", 0, "", false
	}
	topic, partition, ok = ParsePartitionDirName(rest[:i])
	return topic, partition, rest[i+1:], ok
}

func IsSegmentSuffix(suffix string) bool {
	switch suffix {
	case LogSuffix, IndexSuffix, TimeIndexSuffix, TxnIndexSuffix:
		return true
	}
	return false
}
