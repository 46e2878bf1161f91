package log

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
)

// The names of Kafka's files. A segment's files are named by its base offset in 20 digits.
const (
	logSuffix       = ".log"
	indexSuffix     = ".index"
	timeIndexSuffix = ".timeindex"
	txnIndexSuffix  = ".txnindex"
	snapshotSuffix  = ".snapshot"

	deletedSuffix = ".deleted" // will be removed after file.delete.delay.ms
	cleanedSuffix = ".cleaned" // being written by the cleaner
	swapSuffix    = ".swap"    // written by the cleaner, about to replace segments

	deleteDirSuffix = "-delete"
	strayDirSuffix  = "-stray"
	futureDirSuffix = "-future"

	epochCheckpointFile         = "leader-epoch-checkpoint"
	partitionMetadataFile       = "partition.metadata"
	metaPropertiesFile          = "meta.properties"
	recoveryPointCheckpointFile = "recovery-point-offset-checkpoint"
	logStartCheckpointFile      = "log-start-offset-checkpoint"
	highWatermarkCheckpointFile = "replication-offset-checkpoint"
	cleanerCheckpointFile       = "cleaner-offset-checkpoint"
	cleanShutdownFile           = ".kafka_cleanshutdown"
	lockFile                    = ".lock"

	// The files of our own. Apache Kafka ignores them.
	runFileName     = ".gregor_run"             // see file_run.go
	newIDsFile      = ".gregor_new_ids"         // see file_new_ids.go
	dirMissingFile  = ".gregor_dir_missing"     // empty; see Dirs.DirMayBeMissing
	unconfirmedFile = ".gregor_unconfirmed"     // empty; a log was closed while it was Unconfirmed
	segmentListFile = ".gregor_segments"        // see file_segment_list.go
	holeFile        = "gregor-removed-segments" // the same, in the directory of a partition
	damagedFile     = "gregor-damaged-segments" // in the directory of a partition; see damage_remember.go
	remoteNoteFile  = "gregor-remote-part"      // in the directory of a partition; see file_remote_note.go
	txnChecksumFile = "gregor-txn-checksums"    // in the directory of a partition; see file_txn_checksums.go
	successorsFile  = ".gregor_successors"      // in the directory of a partition; see file_successors.go
	scrubFile       = ".gregor_scrub"           // see file_scrub.go
	probeFile       = ".gregor_probe"           // exists for a moment; see Dirs.isWritable
	setAsideFile    = "gregor-set-aside.json"   // in a directory named -stray; see file_set_aside.go
	topicNameFile   = "gregor-topic-name"       // in a directory named -future, if that name is shortened

	// metadataTopicDir belongs to the journal, not to the replicas.
	metadataTopicDir = "__cluster_metadata-0"
)

// maxNameLen is the longest file name on the file systems in use.
const maxNameLen = 255

func segmentPath(dir string, base int64, suffix string) string {
	const padding = "00000000000000000000"
	digits := strconv.FormatInt(base, 10)
	return filepath.Join(dir, padding[len(digits):]+digits+suffix)
}

// parseSegmentName splits "00000000000000000042.log". ok is false for other names.
func parseSegmentName(name string) (base int64, suffix string, ok bool) {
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
	if len(topic)+len(tail) > maxNameLen {
		topic = topic[:maxNameLen-len(tail)]
	}
	return topic + tail
}

// formatID and parseID are Kafka's text of a UUID: base64 for URLs without padding, 22 characters.
func formatID(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

func parseID(s string) (id [16]byte, err error) {
	// The length is checked first, to limit what is decoded.
	if len(s) != 22 {
		return id, fmt.Errorf("%q is not a UUID of 22 base64 characters", s)
	}
	b, err := base64.RawURLEncoding.DecodeString(s)
	if err != nil {
		return id, fmt.Errorf("%q is not a UUID of 22 base64 characters", s)
	}
	copy(id[:], b)
	return id, nil
}
