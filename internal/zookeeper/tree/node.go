package tree

import "gregor/internal/zookeeper/proto"

// node is a znode. There may be millions of them, so the fields are arranged to fit into 128 bytes.
// A test checks the size.
type node struct {
	name   string
	parent *node // nil for the root and for deleted nodes
	kids   *children
	data   []byte // replaced, never changed, because replies and snapshots may refer to it
	acl    *aclEntry

	czxid, mzxid, pzxid int64
	ctimeMs, mtimeMs    int64
	owner               int64 // the owning session, or a marker for another kind of node; see ownerKind
	version             int32
	cversion            int32 // the number of children ever created
	aversion            int32
	digest              uint32 // this node's contribution to the tree's digest
}

func (n *node) child(name string) *node {
	if n.kids == nil {
		return nil
	}
	return n.kids.get(name)
}

func (n *node) numChildren() int {
	if n.kids == nil {
		return 0
	}
	return n.kids.n
}

func (n *node) addChild(c *node) {
	if n.kids == nil {
		n.kids = &children{}
	}
	n.kids.add(c)
}

func (n *node) removeChild(c *node) {
	n.kids.remove(c.name)
	if n.kids.n == 0 {
		n.kids = nil
	}
}

// path returns the path of the node, "/" for the root.
func (n *node) path() string {
	if n.parent == nil {
		return "/"
	}
	size := 0
	for m := n; m.parent != nil; m = m.parent {
		size += 1 + len(m.name)
	}
	b := make([]byte, size)
	for m := n; m.parent != nil; m = m.parent {
		size -= len(m.name)
		copy(b[size:], m.name)
		size--
		b[size] = '/'
	}
	return string(b)
}

// stat returns the node's metadata as clients see it. Its Cversion counts both creations and
// deletions of children, whereas n.cversion counts only creations. The number of deletions is the
// difference between creations and existing children.
func (n *node) stat() proto.Stat {
	kids := int32(n.numChildren())
	s := proto.Stat{
		Czxid: n.czxid, Mzxid: n.mzxid, Pzxid: n.pzxid, CtimeMs: n.ctimeMs, MtimeMs: n.mtimeMs,
		Version: n.version, Cversion: n.cversion*2 - kids, Aversion: n.aversion,
		DataLength: int32(len(n.data)), NumChildren: kids,
	}
	if ownerKind(n.owner) == ephemeral {
		s.EphemeralOwner = n.owner
	}
	return s
}

func (n *node) persisted() proto.StatPersisted {
	return proto.StatPersisted{
		Czxid: n.czxid, Mzxid: n.mzxid, Pzxid: n.pzxid, CtimeMs: n.ctimeMs, MtimeMs: n.mtimeMs,
		Version: n.version, Cversion: n.cversion, Aversion: n.aversion, EphemeralOwner: n.owner,
	}
}
