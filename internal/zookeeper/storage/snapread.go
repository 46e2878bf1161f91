package storage

import (
	"bufio"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/adler32"
	"io"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/zookeeper/proto"
)

// Loader receives the data that Store.Load reads: first a snapshot, then the later transactions. It
// may retain all arguments, except for the slice that is passed to Txn.
type Loader interface {
	// Begin resets the loader for the snapshot with the given zxid. If that snapshot is invalid,
	// Begin is called again for an older snapshot, or with zxid 0 if none is left.
	Begin(zxid int64)
	Session(id int64, timeoutMs int32) error
	ACL(id int64, list []proto.ACL) error
	Node(n *Node) error
	Digest(d Digest)

	// Txn receives an encoded transaction: its header, its body and an optional digest. Snapshots
	// are written while the tree changes, so the snapshot may already reflect the transaction.
	Txn(txn []byte) error
}

// maxStringBytes limits the length of a path or name in a snapshot. No path is longer than the
// transaction that created it.
const maxStringBytes = maxTxnBytes

// snapReader reads a snapshot as a stream.
type snapReader struct {
	r     *bufio.Reader
	sums  hash.Hash32
	buf   []byte
	nodes int
}

// readSnapshot passes a snapshot to a loader. All errors wrap ErrSnapshot.
func readSnapshot(fsys vfs.FS, path string, load Loader) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("%w: %s: %w", ErrSnapshot, path, err)
		}
	}()
	f, err := fsys.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return err
	}
	var src io.Reader = io.NewSectionReader(f, 0, size)
	switch {
	case strings.HasSuffix(path, gzSuffix):
		zip, err := gzip.NewReader(bufio.NewReaderSize(src, snapshotBufferBytes))
		if err != nil {
			return err
		}
		src = zip
	case strings.HasSuffix(path, ".snappy"):
		return errors.New(
			"snapshots compressed with snappy are not supported; let ZooKeeper write one with another snapshot.compression.method")
	}
	r := &snapReader{r: bufio.NewReaderSize(src, snapshotBufferBytes), sums: adler32.New()}
	if err := r.read(load); err != nil {
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return fmt.Errorf("it ends after %d nodes", r.nodes)
		}
		return err
	}
	return nil
}

func (r *snapReader) read(load Loader) error {
	head, err := r.bytes(fileHeaderBytes)
	if err != nil {
		return err
	}
	if [4]byte(head) != snapshotMagic {
		return fmt.Errorf("it starts with %q instead of %q", head[:4], snapshotMagic[:])
	}
	if v := binary.BigEndian.Uint32(head[4:]); v != fileVersion {
		return fmt.Errorf("its version is %d instead of %d", v, fileVersion)
	}
	sessions, err := r.int32()
	for i := int32(0); i < sessions && err == nil; i++ {
		var b []byte
		if b, err = r.bytes(12); err == nil {
			d := proto.NewDecoder(b)
			err = load.Session(d.Int64(), d.Int32())
		}
	}
	if err != nil {
		return err
	}
	if err := r.acls(load); err != nil {
		return err
	}
	if err := r.tree(load); err != nil {
		return err
	}
	if err := r.verifyChecksum(); err != nil {
		return err
	}
	return r.digest(load)
}

func (r *snapReader) acls(load Loader) error {
	lists, err := r.int32()
	if err != nil {
		return err
	}
	for range max(lists, 0) {
		b, err := r.bytes(12)
		if err != nil {
			return err
		}
		d := proto.NewDecoder(b)
		id, n := d.Int64(), d.Int32()
		var list []proto.ACL
		for range max(n, 0) {
			var a proto.ACL
			if a.Perms, err = r.int32(); err != nil {
				return err
			}
			if a.ID.Scheme, err = r.string("scheme"); err != nil {
				return err
			}
			if a.ID.ID, err = r.string("id"); err != nil {
				return err
			}
			list = append(list, a)
		}
		if err := load.ACL(id, list); err != nil {
			return err
		}
	}
	return nil
}

func (r *snapReader) tree(load Loader) error {
	for {
		var n Node
		var err error
		if n.Path, err = r.string("path"); err != nil {
			return err
		}
		if n.Path == "/" {
			return nil
		}
		length, err := r.int32()
		if err != nil {
			return err
		}
		if length < -1 {
			return fmt.Errorf("data of %s has the invalid length %d", n.Path, length)
		}
		if length >= 0 {
			b, err := r.bytes(int(length))
			if err != nil {
				return err
			}
			n.Data = append(make([]byte, 0, length), b...)
		}
		b, err := r.bytes(8 + proto.StatPersistedSize)
		if err != nil {
			return err
		}
		d := proto.NewDecoder(b)
		n.ACL, n.Stat = d.Int64(), d.StatPersisted()
		if err := load.Node(&n); err != nil {
			return err
		}
		r.nodes++
	}
}

// digest reads the tree digest, which ZooKeeper 3.6 and later write after the first checksum. Older
// snapshots end at that checksum.
func (r *snapReader) digest(load Loader) error {
	if _, err := r.r.Peek(1); errors.Is(err, io.EOF) {
		return nil
	}
	b, err := r.bytes(12)
	if err != nil {
		return err
	}
	dec := proto.NewDecoder(b)
	d := Digest{Zxid: dec.Int64(), Version: dec.Int32()}
	if d.Version < 2 {
		if _, err := r.string("digest"); err != nil { // a digest as text, in an old format that is not used any more
			return err
		}
		return r.verifyChecksum()
	}
	if b, err = r.bytes(8); err != nil {
		return err
	}
	d.Value = proto.NewDecoder(b).Int64()
	if err := r.verifyChecksum(); err != nil {
		return err
	}
	load.Digest(d)
	return nil
}

// verifyChecksum reads a checksum and compares it with the checksum of all preceding data.
func (r *snapReader) verifyChecksum() error {
	have := uint64(r.sums.Sum32())
	b, err := r.bytes(8)
	if err != nil {
		return err
	}
	if want := binary.BigEndian.Uint64(b); want != have {
		return errors.New("CRC corruption")
	}
	_, err = r.string("path")
	return err
}

func (r *snapReader) int32() (int32, error) {
	b, err := r.bytes(4)
	if err != nil {
		return 0, err
	}
	return int32(binary.BigEndian.Uint32(b)), nil
}

func (r *snapReader) string(what string) (string, error) {
	n, err := r.int32()
	if err != nil {
		return "", err
	}
	if n > maxStringBytes {
		return "", fmt.Errorf("%s with invalid length %d", what, n)
	}
	b, err := r.bytes(int(max(n, 0)))
	return string(b), err
}

// bytes reads n bytes, which are valid until the next call. The buffer grows as data arrives, so
// that a corrupt length cannot cause a huge allocation.
func (r *snapReader) bytes(n int) ([]byte, error) {
	const step = 1 << 20
	r.buf = r.buf[:0]
	for len(r.buf) < n {
		more := min(n-len(r.buf), step)
		at := len(r.buf)
		if cap(r.buf) < at+more {
			grown := make([]byte, at, max(at+more, min(n, 2*at)))
			copy(grown, r.buf)
			r.buf = grown
		}
		r.buf = r.buf[:at+more]
		if _, err := io.ReadFull(r.r, r.buf[at:]); err != nil {
			return nil, err
		}
	}
	_, _ = r.sums.Write(r.buf)
	return r.buf, nil
}

// looksWhole reports whether a snapshot file seems complete, by the same quick check as
// ZooKeeper's. A compressed snapshot must start with gzip's magic number, and an uncompressed one
// must end with the end marker.
func looksWhole(fsys vfs.FS, path string) bool {
	f, err := fsys.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil || size < 10 {
		return false
	}
	if strings.HasSuffix(path, gzSuffix) {
		var magic [2]byte
		_, err := f.ReadAt(magic[:], 0)
		return err == nil && magic == [2]byte{0x1f, 0x8b}
	}
	var end [5]byte
	if _, err := f.ReadAt(end[:], size-5); err != nil && !errors.Is(err, io.EOF) {
		return false
	}
	return end == [5]byte{0, 0, 0, 1, '/'}
}
