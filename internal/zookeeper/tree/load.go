package tree

import (
	"bytes"
	"fmt"

	"gregor/internal/zookeeper/proto"
)

// Loader builds a tree from the parts of a snapshot in the order of the file: sessions, ACLs,
// nodes.
type Loader struct {
	t    *Tree
	acls map[int64][]proto.ACL

	// Siblings are stored together, so the parent is usually the same as for the previous node.
	parentPath string
	parent     *node
}

// NewLoader returns a Loader whose tree is empty.
func NewLoader(opts Options) *Loader {
	return &Loader{t: empty(opts), acls: map[int64][]proto.ACL{openACLID: proto.OpenACL()}}
}

// Session adds an open session.
func (l *Loader) Session(s Session) { l.t.sessions[s.ID] = s.TimeoutMs }

// ACL adds an entry of the snapshot's ACL table. Nodes refer to these entries by number.
func (l *Loader) ACL(a NumberedACL) { l.acls[a.ID] = a.ACL }

// Node adds a node and copies its data. It returns an error, which means that the snapshot is
// invalid, if the parent is missing or the node is a duplicate.
func (l *Loader) Node(n NodeImage) error {
	acl, ok := l.acls[n.ACL]
	if !ok {
		// The node got this ACL after the snapshot's table of ACLs was written, so a transaction
		// that is still to be replayed will set it. Until then grant no permissions. An empty list
		// would allow everything.
		acl = []proto.ACL{{ID: proto.ID{Scheme: "world", ID: "anyone"}}}
	}
	s := n.Stat
	made := &node{
		czxid: s.Czxid, mzxid: s.Mzxid, pzxid: s.Pzxid, ctimeMs: s.CtimeMs, mtimeMs: s.MtimeMs,
		version: s.Version, cversion: s.Cversion, aversion: s.Aversion, owner: s.EphemeralOwner,
	}
	t := l.t
	switch {
	case n.Path == "" && t.root == nil:
		made.data, made.acl = bytes.Clone(n.Data), t.acls.use(acl) // Clone keeps nil data distinct from empty data
		t.root, t.nodes, t.dataBytes = made, 1, int64(1+len(made.data))
		made.digest = t.digestOf("", made)
		t.digest = uint64(made.digest)
		return nil
	case t.root == nil:
		return fmt.Errorf("zookeeper: snapshot: node %q precedes the root", n.Path)
	case n.Path == "" || n.Path[0] != '/' || !hasParent(n.Path):
		return fmt.Errorf("zookeeper: snapshot: node with invalid path %q", n.Path)
	}
	parentPath, name := cut(n.Path)
	if l.parent == nil || parentPath != l.parentPath {
		l.parentPath, l.parent = parentPath, t.find(parentPath)
	}
	if l.parent == nil {
		return fmt.Errorf("zookeeper: snapshot: the parent of %s is missing", n.Path)
	}
	if l.parent.child(name) != nil {
		return fmt.Errorf("zookeeper: snapshot: duplicate node %s", n.Path)
	}
	made.data, made.acl = bytes.Clone(n.Data), t.acls.use(acl)
	t.addNode(n.Path, l.parent, made)
	return nil
}

// Finish returns the loaded tree, and sets its zxid to that of the snapshot. The caller can then
// replay later transactions. It returns an error if the snapshot has no nodes.
func (l *Loader) Finish(zxid int64) (*Tree, error) {
	if l.t.root == nil {
		return nil, fmt.Errorf("zookeeper: snapshot 0x%x has no root", zxid)
	}
	l.t.zxid = zxid
	return l.t, nil
}
