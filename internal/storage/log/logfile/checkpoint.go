package logfile

import (
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logio"
)

// Kafka's checkpoint files are text: a line with the version (0), a line with the number of
// entries, and one line per entry. An empty file, which Kafka creates at its first start, has no
// entries.

// decodeCheckpoint splits each entry of a checkpoint file into its fields. It returns ErrCorrupt if
// the file is malformed.
func decodeCheckpoint(path string, b []byte, fields int) ([][]string, error) {
	if len(b) == 0 {
		return nil, nil
	}
	lines := strings.Split(strings.TrimRight(string(b), "\r\n"), "\n")
	if v := strings.TrimSpace(lines[0]); v != "0" {
		return nil, logio.Corruptf(path, "checkpoint version %q is unknown, 0 was expected", v)
	}
	if len(lines) < 2 {
		return nil, logio.Corruptf(path, "the number of entries is missing")
	}
	n, err := strconv.Atoi(strings.TrimSpace(lines[1]))
	if err != nil || n != len(lines)-2 {
		return nil, logio.Corruptf(path, "%d lines do not fit the number of entries %q", len(lines)-2, lines[1])
	}
	entries := make([][]string, 0, n)
	for i, line := range lines[2:] {
		f := strings.Fields(line)
		if len(f) != fields {
			return nil, logio.Corruptf(path, "line %d %q: %d fields were expected", i+3, line, fields)
		}
		entries = append(entries, f)
	}
	return entries, nil
}

// checkpointHead returns the first two lines of a checkpoint with n entries.
func checkpointHead(n int) []byte { return fmt.Appendf(nil, "0\n%d\n", n) }

// OffsetCheckpoint is the content of the files that keep one offset for each partition of a log
// directory: recovery-point-, log-start-, replication- and cleaner-offset-checkpoint. A line is
// "topic partition offset".
type OffsetCheckpoint map[ident.TopicPartition]int64

// DecodeOffsetCheckpoint decodes the content of an offset checkpoint.
func DecodeOffsetCheckpoint(path string, b []byte) (OffsetCheckpoint, error) {
	lines, err := decodeCheckpoint(path, b, 3)
	if err != nil {
		return nil, err
	}
	c := make(OffsetCheckpoint, len(lines))
	for _, f := range lines {
		p, perr := strconv.ParseInt(f[1], 10, 32)
		offset, oerr := strconv.ParseInt(f[2], 10, 64)
		if perr != nil || oerr != nil || p < 0 || offset < 0 {
			return nil, logio.Corruptf(path, "line %q is not a topic, a partition and an offset", strings.Join(f, " "))
		}
		c[ident.TopicPartition{Topic: f[0], Partition: int32(p)}] = offset
	}
	return c, nil
}

// Encode returns the checkpoint in Kafka's text format.
func (c OffsetCheckpoint) Encode() []byte {
	b := checkpointHead(len(c))
	for k, offset := range c {
		b = append(b, k.Topic...)
		b = strconv.AppendInt(append(b, ' '), int64(k.Partition), 10)
		b = strconv.AppendInt(append(b, ' '), offset, 10)
		b = append(b, '\n')
	}
	return b
}

// ReadOffsetCheckpoint reads an offset checkpoint. A missing file has no entries.
func ReadOffsetCheckpoint(fsys vfs.FS, path string) (OffsetCheckpoint, error) {
	b, err := logio.ReadFile(fsys, path)
	if logio.IsNotExist(err) {
		return OffsetCheckpoint{}, nil
	}
	if err != nil {
		return nil, err
	}
	return DecodeOffsetCheckpoint(path, b)
}

// DecodeEpochCheckpoint reads leader-epoch-checkpoint: a line is "epoch start-offset", both
// increasing.
func DecodeEpochCheckpoint(path string, b []byte) ([]EpochStart, error) {
	lines, err := decodeCheckpoint(path, b, 2)
	if err != nil {
		return nil, err
	}
	list := make([]EpochStart, 0, len(lines))
	for _, f := range lines {
		epoch, eerr := strconv.ParseInt(f[0], 10, 32)
		start, serr := strconv.ParseInt(f[1], 10, 64)
		if eerr != nil || serr != nil || epoch < 0 || start < 0 {
			return nil, logio.Corruptf(path, "line %q is not an epoch and an offset", strings.Join(f, " "))
		}
		e := EpochStart{int32(epoch), start}
		if n := len(list); n > 0 && (e.Epoch <= list[n-1].Epoch || e.Start < list[n-1].Start) {
			return nil, logio.Corruptf(path, "epoch %d from %d does not follow epoch %d from %d",
				e.Epoch, e.Start, list[n-1].Epoch, list[n-1].Start)
		}
		list = append(list, e)
	}
	return list, nil
}

// EncodeEpochCheckpoint returns the content of leader-epoch-checkpoint.
func EncodeEpochCheckpoint(list []EpochStart) []byte {
	b := checkpointHead(len(list))
	for _, e := range list {
		b = fmt.Appendf(b, "%d %d\n", e.Epoch, e.Start)
	}
	return b
}

// CheckpointKind identifies one of the checkpoint files that store an offset for each log of a
// directory.
type CheckpointKind int

const (
	HighWatermarkCheckpoint CheckpointKind = iota
	RecoveryPointCheckpoint
	LogStartCheckpoint
	CleanerCheckpoint
	CheckpointKinds = 4
)

// File returns the name of the checkpoint file.
func (k CheckpointKind) File() string {
	return [...]string{HighWatermarkCheckpointFile, RecoveryPointCheckpointFile, LogStartCheckpointFile, CleanerCheckpointFile}[k]
}

// Offsets holds the entry of one log in each checkpoint file, or -1 where the log has no entry.
type Offsets [CheckpointKinds]int64

// EpochStart is a leader epoch with its first offset. The epoch lasts until the Start of the next
// entry.
type EpochStart struct {
	Epoch int32
	Start int64
}
