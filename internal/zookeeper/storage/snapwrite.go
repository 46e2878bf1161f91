package storage

import (
	"bufio"
	"compress/gzip"
	"encoding/binary"
	"hash"
	"hash/adler32"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/zookeeper/proto"
)

// Node is a znode in a snapshot. The path of the root is "". Data may be nil, which differs from
// empty. ACL is the id of an ACL list in the snapshot, or -1 for world:anyone:cdrwa.
type Node struct {
	Path string
	Data []byte
	ACL  int64
	Stat proto.StatPersisted
}

// Digest is ZooKeeper's digest of a tree at a zxid.
type Digest struct {
	Zxid    int64
	Version int32
	Value   int64
}

// AppendSession encodes a session for a snapshot. The list of sessions must start with its length;
// see AppendCount.
func AppendSession(b []byte, id int64, timeoutMs int32) []byte {
	return proto.AppendInt32(proto.AppendInt64(b, id), timeoutMs)
}

// AppendCount encodes the number of following sessions or lists of ACLs.
func AppendCount(b []byte, n int) []byte { return proto.AppendInt32(b, int32(n)) }

// AppendACL encodes one entry of a snapshot's table of ACL lists. The table must start with its
// length; see AppendCount.
func AppendACL(b []byte, id int64, list []proto.ACL) []byte {
	return proto.AppendACLs(proto.AppendInt64(b, id), list)
}

// AppendNode encodes a node. Its parent must precede it.
func AppendNode(b []byte, n *Node) []byte {
	b = proto.AppendBuffer(proto.AppendString(b, n.Path), n.Data)
	return n.Stat.Append(proto.AppendInt64(b, n.ACL))
}

// SnapshotWriter writes a snapshot. It becomes visible only when Finish has returned.
type SnapshotWriter struct {
	wait func(zxid int64) error // blocks until the log is synced up to zxid
	file *vfs.AtomicFile
	zip  *gzip.Writer  // nil if the snapshot is not compressed
	out  *bufio.Writer // writes to zip if that is set, and otherwise to file
	sums hash.Hash32
}

const snapshotBufferBytes = 1 << 16

// newSnapshot starts a snapshot that contains all transactions up to zxid. As in ZooKeeper, the
// snapshot is fuzzy: it may also contain effects of later transactions.
func newSnapshot(fsys vfs.FS, dir string, zxid int64, zip bool, wait func(int64) error) (*SnapshotWriter, error) {
	file, err := vfs.CreateAtomic(fsys, filepath.Join(dir, snapshotName(zxid, zip)), vfs.AtomicOptions{Prefix: tmpPrefix})
	if err != nil {
		return nil, err
	}
	w := &SnapshotWriter{wait: wait, file: file, out: bufio.NewWriterSize(file, snapshotBufferBytes), sums: adler32.New()}
	if zip {
		w.zip = gzip.NewWriter(file)
		w.out.Reset(w.zip)
	}
	_, err = w.Write(appendFileHeader(nil, snapshotMagic, snapDatabase))
	if err != nil {
		w.Abort()
		return nil, err
	}
	return w, nil
}

// Write appends p to the snapshot. The caller must write the sessions first, then the ACL lists,
// and then the znodes.
func (w *SnapshotWriter) Write(p []byte) (int, error) {
	_, _ = w.sums.Write(p)
	return w.out.Write(p)
}

func (w *SnapshotWriter) writeChecksum() error {
	b := binary.BigEndian.AppendUint64(nil, uint64(w.sums.Sum32()))
	_, err := w.Write(proto.AppendString(b, "/"))
	return err
}

// Finish completes the snapshot, syncs it, and gives it its final name. It includes the digest d
// unless that is nil. The last argument is the zxid of the newest transaction whose effects the
// snapshot may contain.
func (w *SnapshotWriter) Finish(last int64, d *Digest) error {
	defer w.Abort()
	if _, err := w.Write(proto.AppendString(nil, "/")); err != nil {
		return err
	}
	if err := w.writeChecksum(); err != nil {
		return err
	}
	if d != nil {
		b := binary.BigEndian.AppendUint64(nil, uint64(d.Zxid))
		b = binary.BigEndian.AppendUint32(b, uint32(d.Version))
		b = binary.BigEndian.AppendUint64(b, uint64(d.Value))
		if _, err := w.Write(b); err != nil {
			return err
		}
		if err := w.writeChecksum(); err != nil {
			return err
		}
	}
	if err := w.out.Flush(); err != nil {
		return err
	}
	if w.zip != nil {
		if err := w.zip.Close(); err != nil {
			return err
		}
	}
	// Wait until the transaction log is synced up to the snapshot's newest zxid, and only then give
	// the snapshot its final name.
	//
	// The snapshot may contain only part of a transaction, such as one znode of a multi. Replaying
	// the log supplies the rest. If a crash lost the transaction from the log, it would stay half
	// applied, and its zxid would be assigned again.
	return w.file.CommitAfter(func() error { return w.wait(last) })
}

// Abort deletes an unfinished snapshot. After Finish it does nothing.
func (w *SnapshotWriter) Abort() { w.file.Abort() }
