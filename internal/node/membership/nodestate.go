package membership

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/internal/base/jsonfile"
	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
)

// NodeStateFile is the name of the file beside meta.properties that stores the [NodeState].
const NodeStateFile = "gregor-node.json"

// nodeStateVersion is the format version of gregor-node.json. Raising it makes older releases
// ignore the whole file. A new field needs no new version, because older releases skip unknown
// fields.
const nodeStateVersion = 1

// maxNodeStateBytes limits the size of the file. A valid file is far smaller.
const maxNodeStateBytes = 1 << 20

// ErrDamagedNodeState is wrapped if a NodeStateFile cannot be parsed. A node ignores such a file,
// and starts anyway.
var ErrDamagedNodeState = errors.New("damaged file")

// NodeState is what a node records about itself and its cluster for its next start. Every directory
// of the node stores the same state, except for DirectoryID. Comparing the copies reveals a
// directory that is missing, or was restored from a backup.
//
// Apache Kafka does not update the file, nor did the releases before 0.3.0. So the node may have
// seen newer metadata than the file says.
type NodeState struct {
	Version int `json:"version"`
	// Sequence increases with each write of gregor-node.json. Each directory of the node has such a
	// file, and the one with the highest Sequence is the newest.
	Sequence int64 `json:"sequence"`

	// The following fields repeat meta.properties, so that a deleted meta.properties can be
	// restored.
	ClusterID   string `json:"clusterId"`
	NodeID      int32  `json:"nodeId"`
	DirectoryID ID     `json:"directoryId"`
	ZooKeeper   bool   `json:"zooKeeper,omitempty"`

	Directories []KnownDirectory `json:"directories"`

	// Voters are the voters at the time when the node last saw a leader, and VotersEpoch is that
	// leader's epoch. Voter is true if the node was among them.
	Voter       bool         `json:"voter,omitempty"`
	Voters      []KnownVoter `json:"voters,omitempty"`
	VotersEpoch int32        `json:"votersEpoch,omitempty"`

	// Seen identifies the last committed metadata batch that the node had applied when it wrote
	// this file. It is normally at most a second out of date.
	Seen           journal.Mark `json:"seen"`
	NextProducerID int64        `json:"nextProducerId"`

	// Registration is the broker's last registration with the controller. NextIncarnation is the
	// incarnation id for its next registration request, and is stored before the request is sent.
	// If the broker is killed before the response arrives, it recognizes its own registration by
	// this id after the restart.
	Registration    KnownRegistration `json:"registration,omitzero"`
	NextIncarnation ID                `json:"nextIncarnation,omitzero"`
	// Unanswered lists the incarnation ids of earlier registration requests that got no response. A
	// slow controller may still commit one of those registrations.
	Unanswered []ID `json:"unansweredIncarnations,omitempty"`

	// ProcessID and Stopped reveal whether another program has used the directory since this file
	// was written:
	//   - ProcessID is the process that wrote this file. The lock file should contain the same id.
	//   - Stopped is true if that process was shutting down cleanly. The clean shutdown marker
	//     should exist if and only if it is true.
	ProcessID int  `json:"processId,omitempty"`
	Stopped   bool `json:"stopped,omitempty"`

	// OlderCopyAccepted is true if the operator has decided to serve this directory although it was
	// replaced by an older copy, such as a backup. It applies to the next start only.
	OlderCopyAccepted bool `json:"olderCopyAccepted,omitempty"`
	// SecondCluster is true if the node has created a new cluster by mistake: it started on an
	// empty disk, and later heard from a cluster that already existed. Such a node refuses to
	// start.
	SecondCluster bool `json:"secondCluster,omitempty"`
}

// KnownDirectory is a directory that the node has used.
type KnownDirectory struct {
	ID          ID     `json:"id"`
	Path        string `json:"path"`
	MetadataLog bool   `json:"metadataLog,omitempty"`
	// KnownRegistration is the broker's last registration during which this directory was online.
	KnownRegistration
}

// KnownVoter is a voter of the quorum.
type KnownVoter struct {
	ID      int32  `json:"id"`
	Address string `json:"address,omitempty"` // host:port
}

// KnownRegistration identifies a registration of a broker. The zero value means no registration.
type KnownRegistration struct {
	BrokerEpoch int64 `json:"brokerEpoch,omitempty"`
	Incarnation ID    `json:"incarnation,omitzero"`
}

// ID is the id of a directory or an incarnation. In JSON it is a string in Kafka's UUID format.
type ID = metadata.TextUUID

// ReadNodeState reads gregor-node.json in dir. It returns nil if there is no such file. The error
// wraps ErrDamagedNodeState if the file is invalid.
func ReadNodeState(fsys vfs.FS, dir string) (*NodeState, error) {
	path := filepath.Join(dir, NodeStateFile)
	text, err := vfs.ReadFile(fsys, path, maxNodeStateBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if errors.Is(err, vfs.ErrTooLarge) {
		return nil, fmt.Errorf("%w: %v", ErrDamagedNodeState, err)
	}
	if err != nil {
		return nil, err
	}
	m := &NodeState{}
	if err := jsonfile.Decode(text, nodeStateVersion, m); err != nil {
		return nil, fmt.Errorf("%w: %s: %v", ErrDamagedNodeState, path, err)
	}
	if m.ClusterID == "" || m.NodeID < 0 || m.Seen.Offset < 0 || m.NextProducerID < 0 {
		return nil, fmt.Errorf("%w: %s: an id is missing, or a number is negative", ErrDamagedNodeState, path)
	}
	return m, nil
}

// WriteNodeState replaces gregor-node.json in dir, atomically and durably. It fills in the format
// version.
func WriteNodeState(fsys vfs.FS, dir string, m *NodeState) error {
	stored := *m
	stored.Version = nodeStateVersion
	return jsonfile.Write(fsys, filepath.Join(dir, NodeStateFile), stored)
}

// clearProcessID marks gregor-node.json as outdated after an attempt to rewrite the file has
// failed. It overwrites the process id with zero in place, which works even on a full disk.
func clearProcessID(fsys vfs.FS, dir string) error {
	const key = `"processId": `
	path := filepath.Join(dir, NodeStateFile)
	text, err := vfs.ReadFile(fsys, path, maxNodeStateBytes)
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
func (m NodeState) clone() NodeState {
	m.Directories = slices.Clone(m.Directories)
	m.Voters = slices.Clone(m.Voters)
	m.Unanswered = slices.Clone(m.Unanswered)
	return m
}

// directory returns the entry of a directory, or nil.
func (m *NodeState) directory(id ID) *KnownDirectory {
	i := slices.IndexFunc(m.Directories, func(d KnownDirectory) bool { return d.ID == id })
	if i < 0 {
		return nil
	}
	return &m.Directories[i]
}

// hasPast reports whether the node has ever been part of a running cluster.
func (m *NodeState) hasPast() bool {
	return !m.Seen.IsZero() || !m.NextIncarnation.IsZero() || len(m.Voters) > 0
}

// registeredAs reports whether this broker has sent the given incarnation id to the controller,
// either in its last successful registration or in a later attempt to register.
func (m *NodeState) registeredAs(incarnation ID) bool {
	isLast := incarnation == m.Registration.Incarnation || incarnation == m.NextIncarnation
	return !incarnation.IsZero() && (isLast || slices.Contains(m.Unanswered, incarnation))
}
