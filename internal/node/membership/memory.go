package membership

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
)

// MemoryFile is the name of the file beside meta.properties in which a directory remembers its node and its cluster.
const MemoryFile = "gregor-node.json"

// memoryVersion is raised only if older versions must ignore the file. They skip fields that they do not know.
const memoryVersion = 1

// maxMemoryBytes is far more than a valid file has.
const maxMemoryBytes = 1 << 20

// ErrDamagedMemory is wrapped if a MemoryFile cannot be understood. A node starts without it.
var ErrDamagedMemory = errors.New("damaged file")

// Memory is what a directory knows of the past of its node. Each directory of a node has the same, except for DirectoryID, so the
// others notice if one is missing or was replaced by an older copy.
//
// Apache Kafka and older versions of gregor leave the file as it is. So it is a lower bound: the node has seen at least this.
type Memory struct {
	Version int `json:"version"`
	// Sequence counts the writes. Of a node's directories, the one with the highest has the newest memory.
	Sequence int64 `json:"sequence"`

	// The content of meta.properties, from which that file is restored.
	ClusterID   string `json:"clusterId"`
	NodeID      int32  `json:"nodeId"`
	DirectoryID ID     `json:"directoryId"`
	ZooKeeper   bool   `json:"zooKeeper,omitempty"`

	Directories []KnownDirectory `json:"directories"`

	// Voters are those under which the node last saw a leader, in VotersEpoch. Voter says that the node was one of them.
	Voter       bool         `json:"voter,omitempty"`
	Voters      []KnownVoter `json:"voters,omitempty"`
	VotersEpoch int32        `json:"votersEpoch,omitempty"`

	// Seen is a committed batch of the metadata log that the node has applied, at most a second before its last one.
	Seen           journal.Mark `json:"seen"`
	NextProducerID int64        `json:"nextProducerId"`

	// Registration is the last one of this broker. NextIncarnation is stored before the broker registers with it, so the broker
	// recognizes its registration also if it was killed before it got the answer.
	Registration    KnownRegistration `json:"registration,omitzero"`
	NextIncarnation ID                `json:"nextIncarnation,omitzero"`
	// Unanswered are the incarnations before NextIncarnation that got no answer. A slow controller may still commit one of them.
	Unanswered []ID `json:"unansweredIncarnations,omitempty"`

	// ProcessID is that of the process that wrote the file, and Stopped says that it was about to mark its stop as clean. Compared
	// with the lock file and that marker, they show whether another program has used the directory since.
	ProcessID int  `json:"processId,omitempty"`
	Stopped   bool `json:"stopped,omitempty"`

	// OlderCopyAccepted is the operator's decision to serve this directory although a later copy has existed. It holds for one start.
	OlderCopyAccepted bool `json:"olderCopyAccepted,omitempty"`
	// SecondCluster says that the node has begun its cluster on an empty disk, and has then heard of an older one. It refuses to start.
	SecondCluster bool `json:"secondCluster,omitempty"`
}

// KnownDirectory is a directory that the node has used.
type KnownDirectory struct {
	ID          ID     `json:"id"`
	Path        string `json:"path"`
	MetadataLog bool   `json:"metadataLog,omitempty"`
	// The last registration in which it was online.
	KnownRegistration
}

// KnownVoter is a voter of the quorum.
type KnownVoter struct {
	ID      int32  `json:"id"`
	Address string `json:"address,omitempty"` // host:port
}

// KnownRegistration is a registration of a broker. The zero value is none.
type KnownRegistration struct {
	BrokerEpoch int64 `json:"brokerEpoch,omitempty"`
	Incarnation ID    `json:"incarnation,omitzero"`
}

// ID is the id of a directory or an incarnation. In JSON it is Kafka's text of a UUID.
type ID = metadata.TextUUID

// ReadMemory returns the memory of a directory, or nil if it has none. Errors: ErrDamagedMemory, and those of the disk.
func ReadMemory(fsys vfs.FS, dir string) (*Memory, error) {
	path := filepath.Join(dir, MemoryFile)
	text, err := readUpTo(fsys, path, maxMemoryBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	m := &Memory{}
	if err := json.Unmarshal(text, m); err != nil {
		return nil, fmt.Errorf("%w: %s: %v", ErrDamagedMemory, path, err)
	}
	if m.Version != memoryVersion {
		return nil, fmt.Errorf("%w: %s: version %d is unknown", ErrDamagedMemory, path, m.Version)
	}
	if m.ClusterID == "" || m.NodeID < 0 || m.Seen.Offset < 0 || m.NextProducerID < 0 {
		return nil, fmt.Errorf("%w: %s: an id is missing, or a number is negative", ErrDamagedMemory, path)
	}
	return m, nil
}

// WriteMemory replaces the memory of a directory, atomically and durably. It sets the version.
func WriteMemory(fsys vfs.FS, dir string, m *Memory) error {
	stored := *m
	stored.Version = memoryVersion
	text, err := json.MarshalIndent(stored, "", "  ")
	if err != nil {
		return err
	}
	return vfs.ReplaceFile(fsys, filepath.Join(dir, MemoryFile), append(text, '\n'), vfs.Synced)
}

// disownMemory overwrites the process id in a MemoryFile with zero, which says that the directory was used after the file was
// written. It changes a few bytes in place, so it needs no free space.
func disownMemory(fsys vfs.FS, dir string) error {
	const key = `"processId": `
	path := filepath.Join(dir, MemoryFile)
	text, err := readUpTo(fsys, path, maxMemoryBytes)
	before, after, found := bytes.Cut(text, []byte(key))
	if err != nil || !found {
		return err
	}
	digits := len(after) - len(bytes.TrimLeft(after, "0123456789"))
	f, err := fsys.Reopen(path)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(fmt.Appendf(nil, "%-*d", digits, 0), int64(len(before)+len(key)))
	return errors.Join(err, f.Sync(), f.Close())
}

// clone returns a copy that shares nothing with m.
func (m Memory) clone() Memory {
	m.Directories = slices.Clone(m.Directories)
	m.Voters = slices.Clone(m.Voters)
	m.Unanswered = slices.Clone(m.Unanswered)
	return m
}

// directory returns the entry of a directory, or nil.
func (m *Memory) directory(id ID) *KnownDirectory {
	i := slices.IndexFunc(m.Directories, func(d KnownDirectory) bool { return d.ID == id })
	if i < 0 {
		return nil
	}
	return &m.Directories[i]
}

// hasPast reports whether the node has seen its cluster run.
func (m *Memory) hasPast() bool {
	return !m.Seen.IsZero() || !m.NextIncarnation.IsZero() || len(m.Voters) > 0
}

// registeredAs reports whether an incarnation is the last one of this directory's broker.
func (m *Memory) registeredAs(incarnation ID) bool {
	isLast := incarnation == m.Registration.Incarnation || incarnation == m.NextIncarnation
	return !incarnation.IsZero() && (isLast || slices.Contains(m.Unanswered, incarnation))
}

// readUpTo returns the first bytes of a file.
func readUpTo(fsys vfs.FS, path string, maxBytes int64) ([]byte, error) {
	f, err := fsys.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.NewSectionReader(f, 0, maxBytes))
}
