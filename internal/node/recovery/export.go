package recovery

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/node/recovery/rebuild"
)

// exportHead is the first line of a file that gregor recover --export writes. Raise its version
// number if older releases must not read the file.
const (
	exportName = "gregor recover export "
	exportHead = exportName + "1\n"
)

// maxExportedMarks limits the list of batch ids that an export file holds for each metadata log.
// Recovery compares the lists of two logs to tell whether they have diverged. Only the newest
// batches are listed, because older ones matter only for logs that diverged long ago.
const maxExportedMarks = 100_000

// maxExportBytes limits the size of an export file. It is enough for millions of partitions.
const maxExportBytes = 1 << 30

// export is the JSON body of an export file. It follows the header line, and precedes the checksum.
type export struct {
	NodeID        int32                            `json:"nodeId"`
	Directories   []*rebuild.Directory             `json:"directories"`
	Copies        []exportedCopy                   `json:"copies"`
	Internal      map[string]rebuild.InternalTopic `json:"internalTopics"`
	Authorizer    bool                             `json:"authorizer"`
	AllowEveryone bool                             `json:"allowEveryone"`
}

type exportedCopy struct {
	*rebuild.Copy
	Last    journal.Mark `json:"last"`
	Records [][]byte     `json:"records"`
}

// Export encodes everything that gregor recover needs from the directories of a stopped node: its
// copies of the metadata, its gregor-node.json files, and the list of its partitions. It includes
// no records of the partitions. The result is confidential, because the metadata contains the
// users' credentials.
func Export(o Options) ([]byte, error) {
	if err := o.setDefaults(); err != nil {
		return nil, err
	}
	s, err := readOwn(o.FS, o.Config)
	if err != nil {
		return nil, err
	}
	e := export{
		NodeID:        s.nodeID,
		Directories:   s.Directories,
		Internal:      s.internal,
		Authorizer:    s.authorizer,
		AllowEveryone: s.allowEveryone,
	}
	for _, c := range s.Copies {
		if extra := len(c.Marks) - maxExportedMarks; extra > 0 {
			c.MarksFrom, c.Marks = max(c.MarksFrom, c.Marks[extra-1].Offset+1), c.Marks[extra:]
		}
		if c.Kind == rebuild.Replaced {
			c.Kind = rebuild.OtherLog
		}
		e.Copies = append(e.Copies, exportedCopy{
			c, journal.Mark{Offset: c.Image.Offset(), Epoch: c.Image.Epoch()}, rebuild.Records(c.Image),
		})
	}
	text, err := json.Marshal(e)
	return slices.Concat([]byte(exportHead), text, checksumOf(text)), err
}

// checksumOf returns the last line of an export, which is the checksum of text. Without a checksum,
// a changed byte could give a partition another id, or an ACL another user.
func checksumOf(text []byte) []byte {
	return fmt.Appendf(nil, "\n%08x\n", crc32.ChecksumIEEE(text))
}

// ExportTo writes the result of Export to a new file that only its owner may read, and prints a
// summary to w.
func ExportTo(o Options, path string, w io.Writer) error {
	data, err := Export(o)
	if err != nil {
		return err
	}
	if err := o.setDefaults(); err != nil {
		return err
	}
	if _, err := o.FS.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("--export %s: that exists already; name a new file", path)
	}
	f, err := vfs.CreatePrivate(o.FS, path)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(data, 0)
	if err := errors.Join(err, f.Sync(), f.Close(), o.FS.SyncDir(filepath.Dir(path))); err != nil {
		return errors.Join(err, o.FS.Remove(path))
	}
	s := &sources{internal: map[string]rebuild.InternalTopic{}}
	if err := s.readExport(path, data); err != nil {
		return err
	}
	printSection(w, "Found", append(rebuild.Describe(s.Evidence), s.notes...))
	fmt.Fprintf(w, "Wrote %s. It has the credentials of the users, and no records of topics.\n"+
		"Copy it to the node that recovers, and add it there with --from. Do not start this node before that recovery is done.\n", path)
	return nil
}

// readFile reads a file named by --from, which is either an export or a metadata snapshot.
func (s *sources) readFile(path string) error {
	s.read[path] = true
	f, err := s.fs.Open(path)
	if err != nil {
		return fmt.Errorf("--from: %w", err)
	}
	defer f.Close()
	head := make([]byte, len(exportName))
	_, _ = f.ReadAt(head, 0) // A short read fails the comparison below.
	if string(head) != exportName {
		if snapshot, err := metalog.ReadSnapshotFile(s.fs, path); err != nil || snapshot.LastOffset < 0 || isInMetadataLog(path) {
			return fmt.Errorf(
				"--from %s: this is neither a file of --export nor a gregor-metadata.checkpoint; for a metadata log, name its directory",
				path)
		}
		s.readSnapshot(path, s.around(path))
		return nil
	}
	if size, err := f.Size(); err == nil && size > maxExportBytes {
		return fmt.Errorf("--from %s: %s is too large for a file of --export; export and copy it again, or name that node's directories",
			path, rebuild.Bytes(size))
	}
	data, err := io.ReadAll(io.NewSectionReader(f, 0, maxExportBytes))
	if err != nil {
		return fmt.Errorf("--from: %w", err)
	}
	return s.readExport(path, data)
}

// isInMetadataLog reports whether a file is named like a KRaft snapshot, OFFSET-EPOCH.checkpoint.
// Such a snapshot has no offset in its header, so recovery needs the whole metadata log directory
// instead of the single file.
func isInMetadataLog(path string) bool {
	var end, epoch int64
	n, _ := fmt.Sscanf(filepath.Base(path), "%020d-%010d.checkpoint", &end, &epoch)
	return n == 2
}

func (s *sources) readExport(path string, data []byte) error {
	text, ok := bytes.CutPrefix(data, []byte(exportHead))
	if !ok {
		return fmt.Errorf("--from %s: another version of gregor has exported it; use the same version on both machines", path)
	}
	damaged := func(cause any) error {
		return fmt.Errorf("--from %s: the file is incomplete or damaged (%v); export and copy it again", path, cause)
	}
	end := max(0, len(text)-len(checksumOf(nil)))
	text, checksum := text[:end], text[end:]
	if !bytes.Equal(checksum, checksumOf(text)) {
		return damaged("its checksum is wrong")
	}
	var e export
	if err := json.Unmarshal(text, &e); err != nil {
		return damaged(err)
	}
	for _, d := range e.Directories {
		if d == nil || d.NodeID < 0 {
			return damaged("a directory has no node")
		}
		d.Path += " in " + path
		s.Directories = append(s.Directories, d)
	}
	if len(e.Directories) == 0 {
		add(&s.notes,
			"%s: the directories of that node are empty or missing. If their disks are just unmounted, mount them and export again.", path)
		if e.NodeID >= 0 {
			s.Empty = append(s.Empty, e.NodeID)
		}
	}
	for _, c := range e.Copies {
		if c.Copy == nil || c.Kind == rebuild.Replaced {
			return damaged("a copy of the metadata is invalid")
		}
		loader := rebuild.NewLoader("", c.Kind, c.ClusterID)
		if err := loader.Load(rebuild.SnapshotOf(c.Last, c.Records)); err != nil {
			return damaged(err)
		}
		c.Image = loader.Copy(0, 0, nil).Image
		c.Path += " in " + path
		s.Copies = append(s.Copies, c.Copy)
	}
	// Adopt the exporting node's settings for internal topics, because a controller's properties
	// often lack them.
	for name, t := range e.Internal {
		if t.Partitions > rebuild.MaxMissingPartitions {
			return damaged("an internal topic has too many partitions")
		}
		if own, known := s.internal[name]; known && t.IsSet && !own.IsSet && t.Partitions > 0 {
			s.internal[name] = t
		}
	}
	s.authorizer, s.allowEveryone = s.authorizer || e.Authorizer, s.allowEveryone || e.AllowEveryone
	return nil
}
