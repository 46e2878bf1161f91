package log

import (
	"bytes"
	"fmt"
	"hash/crc32"
)

// remoteNote is the content of gregor-remote-part, in the directory of a partition with tiered storage. It says that the log may
// start below its first segment, and keeps what the local records cannot tell: the log start and the leader epochs of the remote
// records. Kafka's files have both too, but without a checksum, and the start up to a minute late. The file is text:
//
//	the crc32c of the other lines, in hex
//	version (0), log start, base of the first segment, and whether the topic is known to have had tiered storage;
//	  then the result of [Log.OverruledStart] unless it is 0, which older releases skip
//	the leader epochs, as in leader-epoch-checkpoint; those of records that are not copied yet may be out of date
type remoteNote struct {
	start     int64
	base      int64
	confirmed bool
	overruled int64
	epochs    []epochEntry
}

const remoteNoteHead = "0 %d %d %t"

func (n remoteNote) encode() []byte {
	body := fmt.Appendf(nil, remoteNoteHead, n.start, n.base, n.confirmed)
	if n.overruled != 0 {
		body = fmt.Appendf(body, " %d", n.overruled)
	}
	body = append(body, '\n')
	body = append(body, encodeEpochCheckpoint(n.epochs)...)
	return append([]byte(checksumText(body)+"\n"), body...)
}

func checksumText(b []byte) string { return fmt.Sprintf("%08x", crc32.Checksum(b, castagnoli)) }

// decodeRemoteNote decodes the file's content. Error: ErrCorrupt.
func decodeRemoteNote(path string, b []byte) (remoteNote, error) {
	sum, body, _ := bytes.Cut(b, []byte("\n"))
	if string(sum) != checksumText(body) {
		return remoteNote{}, corrupt(path, "the checksum is wrong")
	}
	head, epochs, _ := bytes.Cut(body, []byte("\n"))
	var n remoteNote
	fields, _ := fmt.Sscanf(string(head), remoteNoteHead+" %d", &n.start, &n.base, &n.confirmed, &n.overruled)
	if fields < 3 || n.start < 0 || n.base < 0 {
		return remoteNote{}, corrupt(path, "line %q is not version 0 with two offsets", head)
	}
	var err error
	n.epochs, err = decodeEpochCheckpoint(path, epochs)
	if err != nil {
		return remoteNote{}, err
	}
	return n, nil
}
