package tree

import (
	"cmp"
	"maps"
	"slices"

	"gregor/internal/zookeeper/proto"
)

// Session is a session in a snapshot.
type Session struct {
	ID        int64
	TimeoutMs int32
}

// NumberedACL is an entry in a snapshot's table of ACLs. Znodes refer to it by its ID. The ID -1
// always means world:anyone:cdrwa, and has no entry.
type NumberedACL struct {
	ID  int64
	ACL []proto.ACL
}

// NodeImage is a node in a snapshot. The path of the root is "".
type NodeImage struct {
	Path string
	Data []byte // must not be changed
	ACL  int64
	Stat proto.StatPersisted
}

// Snapshot iterates over the tree to write a snapshot file, while the tree keeps changing. The file
// contains all transactions up to Zxid, and possibly parts of later ones. For example, a znode may
// refer to a new ACL that the ACLs field lacks. A server that loads the file replays the later
// transactions, which makes the tree consistent.
type Snapshot struct {
	Zxid     int64
	Sessions []Session
	ACLs     []NumberedACL

	t    *Tree
	at   *node  // last returned node
	path string // the path of the last returned node
	done bool
}

// Snapshot starts a snapshot, and copies the current sessions and ACLs into it.
func (t *Tree) Snapshot() *Snapshot {
	s := &Snapshot{Zxid: t.zxid, t: t}
	for _, id := range slices.Sorted(maps.Keys(t.sessions)) {
		s.Sessions = append(s.Sessions, Session{ID: id, TimeoutMs: t.sessions[id]})
	}
	for _, e := range t.acls.byKey {
		if e.id != openACLID {
			s.ACLs = append(s.ACLs, NumberedACL{ID: e.id, ACL: e.list})
		}
	}
	slices.SortFunc(s.ACLs, func(a, b NumberedACL) int { return cmp.Compare(a.ID, b.ID) })
	return s
}

// Next passes up to limit further nodes to yield, parents before their children, and reports
// whether there may be more. No other goroutine may use the tree during the call. Transactions may
// be applied between two calls.
func (s *Snapshot) Next(limit int, yield func(NodeImage)) (more bool) {
	for ; limit > 0 && !s.done; limit-- {
		if s.at == nil {
			s.at = s.t.root
		} else if !s.advance() {
			s.done = true
			break
		}
		n := s.at
		yield(NodeImage{Path: s.path, Data: n.data, ACL: n.acl.id, Stat: n.persisted()})
	}
	return !s.done
}

// End returns the zxid and digest that the tree must have after the snapshot is loaded and all
// transactions up to that zxid are replayed. Call it when Next has returned all nodes.
func (s *Snapshot) End() (zxid int64, digest proto.TxnDigest) { return s.t.zxid, *s.t.Digest() }

// advance moves to the next znode in depth-first order, and returns false at the end of the tree.
//
// The current znode may have been deleted since the last call. advance then continues with the
// znode that would have followed it. If a new znode has been created at the same path, its children
// are skipped. Replaying the transaction log creates them when the snapshot is loaded.
func (s *Snapshot) advance() bool {
	// Descend to the first child. If the znode has been deleted meanwhile, it has no children.
	if s.at.kids != nil {
		s.at = s.at.kids.first()
		s.path += "/" + s.at.name
		return true
	}
	for s.path != "" {
		parentPath, name := cut(s.path)
		s.path = parentPath
		if parent := s.t.find(parentPath); parent != nil {
			if next := parent.kids.after(name); next != nil {
				s.at = next
				s.path += "/" + next.name
				return true
			}
		}
	}
	return false
}
