package logfile

import (
	"bytes"
	"fmt"
	"hash/crc32"

	"gregor/internal/storage/log/logio"
)

// RemoteNote is the content of gregor-remote-part, a file in the directory of a partition with
// tiered storage. If the file exists, the log may start below its first local segment.
//
// The file stores the log start offset and the leader epochs of the remote records. Neither can be
// rebuilt from the local records. Kafka's checkpoint files are not reliable enough for them: they
// have no checksum, and their start offset can be a minute old.
//
// The file is text:
//
//   - The first line is the CRC-32C of the other lines, in hex.
//   - The second line has the version (0), Start, Base and Confirmed. A nonzero Overruled follows.
//   - The rest has the format of leader-epoch-checkpoint. Epochs of records that are not uploaded
//     yet may be stale.
type RemoteNote struct {
	Start     int64 // Start is the log start offset.
	Base      int64 // Base is the base offset of the first local segment.
	Confirmed bool  // Confirmed is true if the topic is known to have had tiered storage.
	// Overruled is the log start offset from Kafka's checkpoint files if that is higher than Start,
	// and otherwise 0. Those files have no checksum, so the log keeps using Start until the higher
	// offset is known to be correct.
	Overruled int64
	Epochs    []EpochStart
}

const remoteNoteHead = "0 %d %d %t"

// Encode returns n in the format of the gregor-remote-part file.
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

// DecodeRemoteNote decodes the content of a gregor-remote-part file. It returns ErrCorrupt if the
// content is invalid.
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
