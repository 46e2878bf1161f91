package logdirs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// Severity says what a Finding means for the records.
type Severity int8

const (
	// Lost means that records cannot be read. The broker does not serve them; another replica may
	// have them.
	Lost Severity = iota
	// Cut means that the log ends in a torn write. The write was never acknowledged as flushed, and
	// the next start removes it.
	Cut
	// Remade means that the file can be rebuilt from the records, which happens at the next start
	// or on its next use.
	Remade
)

func (s Severity) String() string {
	switch s {
	case Lost:
		return "damaged"
	case Cut:
		return "torn"
	}
	return "remade"
}

// Finding is a problem with a file of a log directory.
type Finding struct {
	Severity  Severity
	Topic     string // Topic is empty if the file belongs to no partition.
	Partition int32
	File      string
	Position  int64 // Position is the byte position in File, or -1 if unknown.
	Offset    int64 // Offset is the offset of the first affected record, or -1 if unknown.
	Problem   string
}

// Checked counts what Check has read.
type Checked struct {
	Partitions, Segments int
	Batches, Bytes       int64
}

// Add adds the counts of another directory.
func (c *Checked) Add(o Checked) {
	c.Partitions += o.Partitions
	c.Segments += o.Segments
	c.Batches += o.Batches
	c.Bytes += o.Bytes
}

// Check verifies every file of a log directory, and changes nothing. It returns a *vfs.LockedError
// if a process is using the directory. It checks the checksums, sizes and offsets of batches, but
// not the records inside them.
//
// The workers argument limits how many partitions are read concurrently. Each problem is passed to
// the callback, one at a time.
func Check(ctx context.Context, fsys vfs.FS, dir string, workers int, found func(Finding)) (Checked, error) {
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return Checked{}, err
	}
	if vfs.Exists(fsys, filepath.Join(dir, logfile.LockFile)) {
		lock, err := fsys.Lock(filepath.Join(dir, logfile.LockFile))
		if err != nil && !errors.Is(err, fs.ErrPermission) { // a read-only directory can still be checked
			return Checked{}, err
		}
		if err == nil {
			defer func() { _ = lock.Close() }()
		}
	}
	var mu sync.Mutex
	c := checker{fs: fsys, dir: dir, found: func(f Finding) {
		mu.Lock()
		defer mu.Unlock()
		found(f)
	}}
	if err := c.checkDirFiles(names); err != nil {
		return Checked{}, err
	}
	var (
		wg    sync.WaitGroup
		todo  = make(chan string)
		total Checked
		fail  error
	)
	for range max(1, workers) {
		wg.Go(func() {
			for name := range todo {
				sum, err := c.partition(ctx, name)
				mu.Lock()
				total.Add(sum)
				fail = errors.Join(fail, err)
				mu.Unlock()
			}
		})
	}
	for _, e := range names {
		if _, _, ok := partitionOf(e.Name()); ok && e.IsDir() {
			todo <- e.Name()
		}
	}
	close(todo)
	wg.Wait()
	return total, fail
}

// partitionOf parses the directory name of a current, future or stray log. ok is false for a
// directory that is about to be deleted.
func partitionOf(name string) (topic string, partition int32, ok bool) {
	if strings.HasSuffix(name, logfile.DeleteDirSuffix) {
		return "", 0, false
	}
	for _, suffix := range [...]string{logfile.FutureDirSuffix, logfile.StrayDirSuffix} {
		if strings.HasSuffix(name, suffix) {
			name = name[:max(0, strings.LastIndexByte(name, '.'))]
		}
	}
	return logfile.ParsePartitionDirName(name)
}

type checker struct {
	fs       vfs.FS
	dir      string
	found    func(Finding)
	recovery logfile.OffsetCheckpoint
	// clean is set after a clean shutdown, which leaves no torn writes.
	clean bool
}

// checkDirFiles checks meta.properties and the checkpoint files at the top of the log directory.
func (c *checker) checkDirFiles(names []fs.DirEntry) error {
	for _, e := range names {
		path := filepath.Join(c.dir, e.Name())
		var check func([]byte) error
		severity := Remade
		switch e.Name() {
		case logfile.MetaPropertiesFile:
			severity = Lost
			check = func(b []byte) error { _, err := logfile.DecodeMetaProperties(path, b); return err }
		case logfile.RecoveryPointCheckpointFile:
			check = func(b []byte) (err error) { c.recovery, err = logfile.DecodeOffsetCheckpoint(path, b); return err }
		case logfile.LogStartCheckpointFile, logfile.HighWatermarkCheckpointFile, logfile.CleanerCheckpointFile:
			check = func(b []byte) error { _, err := logfile.DecodeOffsetCheckpoint(path, b); return err }
		case logfile.CleanShutdownFile:
			c.clean = true
			continue
		default:
			continue
		}
		if err := c.file(path, severity, Finding{}, check); err != nil {
			return err
		}
	}
	return nil
}

// file reads a small file, and reports a Finding if check rejects its content.
func (c *checker) file(path string, severity Severity, where Finding, check func([]byte) error) error {
	b, err := logio.ReadFile(c.fs, path)
	if err != nil {
		return err
	}
	if err := check(b); err != nil {
		where.Severity, where.File, where.Position, where.Offset, where.Problem = severity, path, -1, -1, problem(path, err)
		c.found(where)
	}
	return nil
}

// problem returns the text of err without the path, which Finding.File already contains.
func problem(path string, err error) string {
	return strings.TrimPrefix(strings.TrimPrefix(err.Error(), log.ErrCorrupt.Error()+": "), path+": ")
}

// partition checks one partition's directory.
func (c *checker) partition(ctx context.Context, name string) (Checked, error) {
	dir := filepath.Join(c.dir, name)
	names, err := c.fs.ReadDir(dir)
	if err != nil {
		return Checked{}, err
	}
	topic, partition, _ := partitionOf(name)
	p := partitionCheck{checker: c, dir: dir, sum: Checked{Partitions: 1},
		where: Finding{Topic: topic, Partition: partition}, recovery: c.recovery[ident.TopicPartition{Topic: topic, Partition: partition}]}
	files := map[string]bool{}
	for _, e := range names {
		files[e.Name()] = true
		if base, suffix, ok := logfile.ParseSegmentName(e.Name()); ok && suffix == logfile.LogSuffix {
			p.bases = append(p.bases, base)
		}
	}
	slices.Sort(p.bases)
	for i, base := range p.bases {
		if err := p.segment(ctx, i, base, files); err != nil {
			return p.sum, err
		}
	}
	return p.sum, p.checkOtherFiles(ctx, names)
}

type partitionCheck struct {
	*checker
	dir      string
	where    Finding
	bases    []int64
	recovery int64
	next     int64 // the lowest offset that the next batch may have
	torn     bool  // torn is true once a torn write was found, which ends the log.
	sum      Checked
}

func (p *partitionCheck) report(s Severity, path string, position, offset int64, text string) {
	f := p.where
	f.Severity, f.File, f.Position, f.Offset, f.Problem = s, path, position, offset, text
	p.found(f)
}

// segment reads the batches of the i-th segment, and compares its indexes with them.
func (p *partitionCheck) segment(ctx context.Context, i int, base int64, files map[string]bool) error {
	path := logfile.SegmentPath(p.dir, base, logfile.LogSuffix)
	f, err := p.fs.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return err
	}
	p.sum.Segments++
	if base < p.next && !p.torn {
		p.report(Lost, path, 0, base, fmt.Sprintf("the segment starts at offset %d, the one before reaches to %d", base, p.next-1))
	}
	p.next = max(p.next, base)
	ends := map[int32]int32{} // ends maps each batch's relative last offset to its position.
	pos, bad, err := p.walk(ctx, f, size, func(b record.Batch, pos int64) error {
		if b.BaseOffset() < p.next || b.LastOffsetDelta() < 0 || b.LastOffset()-base > 1<<31-1 {
			return fmt.Errorf("%w: offsets %d to %d after offset %d", log.ErrCorrupt, b.BaseOffset(), b.LastOffset(), p.next-1)
		}
		ends[int32(b.LastOffset()-base)] = int32(pos)
		p.next = b.NextOffset()
		return nil
	})
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if bad != nil {
		if err := p.reportBadBatch(f, path, i, pos, size, bad); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return p.indexes(base, pos, ends, files)
}

// walk verifies and counts the batches of a file, and stops at the first invalid batch. It passes
// each valid batch to the callback, which can reject it by returning ErrCorrupt.
func (p *partitionCheck) walk(
	ctx context.Context, f vfs.File, size int64, do func(b record.Batch, pos int64) error,
) (pos int64, bad, err error) {
	w := record.NewScanner(f, logfile.ScanChunk)
	defer w.Close()
	for pos < size {
		if err := ctx.Err(); err != nil {
			return pos, nil, err
		}
		b, bytes, err := w.Check(pos, size)
		if err == nil {
			err = do(b, pos)
		}
		if record.IsBadBatch(err) {
			return pos, err, nil
		}
		if err != nil {
			return pos, nil, err
		}
		pos += bytes
		p.sum.Batches++
		p.sum.Bytes += bytes
	}
	return pos, nil, nil
}

// reportBadBatch reports an invalid batch. It counts as a torn write if a crash could have caused
// it, and as damage otherwise.
func (p *partitionCheck) reportBadBatch(f vfs.File, path string, i int, pos, size int64, cause error) error {
	if !p.clean && p.next >= p.recovery && p.last(i) && logfile.IsZeroed(f, pos, size) {
		return nil // Trailing zeros are preallocated space.
	}
	text := problem(path, cause)
	severity := Lost
	switch _, offset, behind, err := logfile.FindBatch(f, pos+1, size, p.next, p.bases[i]); {
	case err != nil:
		return err
	case behind:
		text += fmt.Sprintf("; intact records follow from offset %d", offset)
	case p.clean || p.next < p.recovery || !p.last(i):
	default:
		severity, p.torn = Cut, true
	}
	p.report(severity, path, pos, p.next, text)
	return nil
}

// last reports whether no records follow the i-th segment.
func (p *partitionCheck) last(i int) bool {
	for _, base := range p.bases[i+1:] {
		if info, err := p.fs.Stat(logfile.SegmentPath(p.dir, base, logfile.LogSuffix)); err != nil || info.Size() > 0 {
			return false
		}
	}
	return true
}

// indexes checks a segment's indexes against its intact batches, which occupy the first size bytes.
func (p *partitionCheck) indexes(base, size int64, ends map[int32]int32, files map[string]bool) error {
	kinds := map[string]func(path string, b []byte) error{
		logfile.IndexSuffix: func(path string, b []byte) error {
			x, err := logfile.DecodeOffsetIndex(path, b, size)
			for _, e := range x.Entries {
				if at, ok := ends[e.Offset]; !ok || at != e.Position {
					return logio.Corruptf(path, "entry %v: no batch there ends at that offset", e)
				}
			}
			return err
		},
		logfile.TimeIndexSuffix: func(path string, b []byte) error {
			x, err := logfile.DecodeTimeIndex(path, b)
			for _, e := range x.Entries {
				if base+int64(e.Offset) >= p.next {
					return logio.Corruptf(path, "entry %v is past the segment's end, offset %d", e, p.next)
				}
			}
			return err
		},
		logfile.TxnIndexSuffix: func(path string, b []byte) error {
			_, err := logfile.DecodeTxnIndex(path, b, base)
			return err
		},
	}
	for suffix, check := range kinds {
		path := logfile.SegmentPath(p.dir, base, suffix)
		if !files[filepath.Base(path)] {
			continue
		}
		if err := p.file(path, Remade, p.where, func(b []byte) error { return check(path, b) }); err != nil {
			return err
		}
	}
	return nil
}

// checkOtherFiles checks snapshots, leader epochs and partition.metadata, and reports indexes that
// have no segment.
func (p *partitionCheck) checkOtherFiles(ctx context.Context, names []fs.DirEntry) error {
	for _, e := range names {
		path := filepath.Join(p.dir, e.Name())
		base, suffix, ok := logfile.ParseSegmentName(e.Name())
		var check func([]byte) error
		severity := Remade
		switch {
		case ok && suffix == logfile.SnapshotSuffix:
			check = func(b []byte) error { _, err := logfile.DecodeSnapshot(path, b); return err }
		case ok && suffix != logfile.LogSuffix && logfile.IsSegmentSuffix(suffix) && !slices.Contains(p.bases, base):
			check = func([]byte) error { return logio.Corruptf(path, "there is no segment that it belongs to") }
		case strings.HasSuffix(e.Name(), ".checkpoint") && p.where.Topic+"-0" == logfile.MetadataTopicDir:
			if err := p.snapshotOfMetadata(ctx, path); err != nil {
				return err
			}
			continue
		case e.Name() == logfile.EpochCheckpointFile:
			severity = Lost
			check = func(b []byte) error { _, err := logfile.DecodeEpochCheckpoint(path, b); return err }
		case e.Name() == logfile.PartitionMetadataFile:
			severity = Lost
			check = func(b []byte) error { _, err := logfile.DecodePartitionMetadata(path, b); return err }
		default:
			continue
		}
		if err := p.file(path, severity, p.where, check); err != nil {
			return err
		}
	}
	return nil
}

// snapshotOfMetadata checks the batches of a snapshot of the metadata log.
func (p *partitionCheck) snapshotOfMetadata(ctx context.Context, path string) error {
	f, err := p.fs.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return err
	}
	pos, bad, err := p.walk(ctx, f, size, func(record.Batch, int64) error { return nil })
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if bad != nil {
		p.report(Lost, path, pos, -1, problem(path, bad))
	}
	return nil
}
