package logfile

import (
	"bytes"
	"fmt"
	"hash/crc32"

	"gregor/internal/storage/log/logio"
)

// RemoteNote is the content of gregor-remote-part, in the directory of a partition with tiered storage. It says that the log may
// start below its first segment, and keeps what the local records cannot tell: the log start and the leader epochs of the remote
// records. Kafka's files have both too, but without a checksum, and the start up to a minute late. The file is text:
//
//	the crc32c of the other lines, in hex
//	version (0), log start, base of the first segment, and whether the topic is known to have had tiered storage;
//	  then the result of [Log.OverruledStart] unless it is 0, which older releases skip
//	the leader epochs, as in leader-epoch-checkpoint; those of records that are not copied yet may be out of date
type RemoteNote struct {
	Start     int64
	Base      int64
	Confirmed bool
	Overruled int64
	Epochs    []EpochStart
}

const remoteNoteHead = "0 %d %d %t"

func (n RemoteNote) Encode() []byte {
	body := fmt.Appendf(nil, remoteNoteHead, n.Start, n.Base, n.Confirmed)
	if n.Overruled != 0 {
		body = fmt.Appendf(body, " %d", n.Overruled)
	}
	body = append(body, '\n')
	body = append(body, EncodeEpochCheckpoint(n.Epochs)...)
	return append([]byte(checksumText(body)+"\n"), body...)
}

func checksumText(b []byte) string { return fmt.Sprintf("%08x", crc32.Checksum(b, Castagnoli)) }

// DecodeRemoteNote decodes the file's content. Error: ErrCorrupt.
func DecodeRemoteNote(path string, b []byte) (RemoteNote, error) {
	sum, body, _ := bytes.Cut(b, []byte("\n"))
	if string(sum) != checksumText(body) {
		return RemoteNote{}, logio.Corruptf(path, "the checksum is wrong")
	}
	head, epochs, _ := bytes.Cut(body, []byte("\n"))
	var n RemoteNote
	fields, _ := fmt.Sscanf(string(head), remoteNoteHead+" %d", &n.Start, &n.Base, &n.Confirmed, &n.Overruled)
	if fields < 3 || n.Start < 0 || n.Base < 0 {
		return RemoteNote{}, logio.Corruptf(path, "line %q is not version 0 with two offsets", head)
	}
	var err error
	n.Epochs, err = DecodeEpochCheckpoint(path, epochs)
	if err != nil {
		return RemoteNote{}, err
	}
	return n, nil
}
