package tree

import (
	"bytes"
	"slices"

	"gregor/internal/zookeeper/proto"
)

// Result is the effect of a transaction.
type Result struct {
	Type proto.Op // the type of the transaction; OpError for a failed request
	Err  proto.Code
	Path string     // the path of the created, changed or deleted node
	Stat proto.Stat // the stat of the created or changed node
	// Parts are the results of the operations of a multi. If any operation failed, all have the
	// type OpError, and the tree is unchanged.
	Parts []Result
	// Events lists the changes that can trigger watches, in order. For a multi it covers all
	// operations. Pass it to Watches.Fire before the next Apply, which reuses the slice.
	Events []Event
}

// Event describes a change of a node that may trigger watches. It must not be sent to watchers that
// may not read the node.
type Event struct {
	Type proto.EventType
	Path string
	// ACL is the ACL of the node, to be checked for PermRead with Options.Allowed. It is nil for an
	// event that everybody may see.
	ACL []proto.ACL
}

// Apply applies a transaction to the tree, and keeps no reference to txn. A transaction that Decide
// has just returned always applies cleanly.
func (t *Tree) Apply(h proto.TxnHeader, txn proto.Txn) Result {
	clear(t.events)
	t.events = t.events[:0]
	r := t.apply(h, txn)
	t.zxid = max(t.zxid, h.Zxid)
	r.Events = t.events
	return r
}

// Replay applies a transaction from the log after loading a snapshot. The snapshot may already
// include effects of this and later transactions, so errors are ignored: after the last transaction
// the tree is correct.
func (t *Tree) Replay(h proto.TxnHeader, txn proto.Txn) {
	t.quiet = true
	t.Apply(h, txn)
	t.quiet = false
}

func (t *Tree) apply(h proto.TxnHeader, txn proto.Txn) Result {
	r := Result{Type: h.Type}
	switch txn := txn.(type) {
	case *proto.CreateTxn:
		var owner int64
		if txn.Ephemeral {
			owner = h.Session
		}
		t.create(&r, h, txn.Path, txn.Data, txn.ACL, owner, txn.ParentCversion)
	case *proto.CreateTTLTxn:
		t.create(&r, h, txn.Path, txn.Data, txn.ACL, ttlOwner(txn.TTLMs), txn.ParentCversion)
	case *proto.CreateContainerTxn:
		t.create(&r, h, txn.Path, txn.Data, txn.ACL, containerOwner, txn.ParentCversion)
	case *proto.DeleteTxn:
		r.Path = txn.Path
		r.Err = t.delete(txn.Path, h.Zxid)
	case *proto.SetDataTxn:
		t.setData(&r, h, txn)
	case *proto.SetACLTxn:
		t.setACL(&r, txn)
	case *proto.CheckTxn:
		r.Path = txn.Path
	case *proto.ErrorTxn:
		r.Err = txn.Err
	case *proto.CreateSessionTxn:
		t.sessions[h.Session] = txn.TimeoutMs
	case *proto.CloseSessionTxn:
		t.closeSession(h, txn.Paths)
	case nil: // a closeSession from ZooKeeper before 3.6, which lists no paths
		t.closeSession(h, nil)
	case *proto.MultiTxn:
		t.multi(&r, h, txn)
	}
	return r
}

func (t *Tree) multi(r *Result, h proto.TxnHeader, txn *proto.MultiTxn) {
	r.Parts = make([]Result, 0, len(txn.Parts))
	failed := slices.ContainsFunc(txn.Parts, func(p proto.TxnPart) bool { return p.Type == proto.OpError })
	for _, p := range txn.Parts {
		part := h
		part.Type = p.Type
		// A multi is atomic: if one part has failed, apply none of the others.
		if failed && p.Type != proto.OpError {
			part.Type, p.Txn = proto.OpError, &proto.ErrorTxn{}
		}
		r.Parts = append(r.Parts, t.apply(part, p.Txn))
	}
}

// notify adds an event to the Result.
func (t *Tree) notify(typ proto.EventType, path string, acl *aclEntry) {
	if !t.quiet {
		t.events = append(t.events, Event{Type: typ, Path: path, ACL: acl.list})
	}
}

func (t *Tree) create(r *Result, h proto.TxnHeader, path string, data []byte, acl []proto.ACL, owner int64, cversion int32) {
	r.Path = path
	if !hasParent(path) {
		r.Err = proto.BadArguments
		return
	}
	parentPath, name := cut(path)
	parent := t.find(parentPath)
	if parent == nil {
		r.Err = proto.NoNode
		return
	}
	// Update the parent's child version (cversion), but never lower it. When the log is replayed
	// over a snapshot, the parent may already reflect later changes.
	if cversion == -1 {
		cversion = parent.cversion + 1
	}
	if cversion > parent.cversion {
		parent.cversion, parent.pzxid = cversion, h.Zxid
		t.changed(parentPath, parent)
	}
	if n := parent.child(name); n != nil {
		// The znode already exists, which happens only when the log is replayed over a snapshot.
		// Set its ACL again, because the snapshot may lack it: the snapshot's table of ACLs may
		// have been written before this znode was created.
		t.replaceACL(n, acl)
		r.Err = proto.NodeExists
		return
	}
	n := &node{
		data: bytes.Clone(data), acl: t.acls.use(acl), owner: owner,
		czxid: h.Zxid, mzxid: h.Zxid, pzxid: h.Zxid, ctimeMs: h.TimeMs, mtimeMs: h.TimeMs,
	}
	t.addNode(path, parent, n)
	r.Stat = n.stat()
	t.notify(proto.EventNodeCreated, path, n.acl)
	t.notify(proto.EventNodeChildrenChanged, rootName(parentPath), parent.acl)
}

func rootName(path string) string {
	if path == "" {
		return "/"
	}
	return path
}

func (t *Tree) delete(path string, zxid int64) proto.Code {
	if !hasParent(path) {
		return proto.BadArguments
	}
	parentPath, _ := cut(path)
	parent := t.find(parentPath)
	if parent == nil {
		return proto.NoNode
	}
	if zxid > parent.pzxid { // otherwise this is a replay, and the snapshot includes a later change
		parent.pzxid = zxid
		t.changed(parentPath, parent)
	}
	n := t.find(path)
	if n == nil || n.parent == nil {
		return proto.NoNode
	}
	acl := n.acl
	t.removeNode(path, n)
	t.notify(proto.EventNodeDeleted, path, acl)
	t.notify(proto.EventNodeChildrenChanged, rootName(parentPath), parent.acl)
	return proto.OK
}

func (t *Tree) setData(r *Result, h proto.TxnHeader, txn *proto.SetDataTxn) {
	r.Path = txn.Path
	n := t.find(txn.Path)
	if n == nil {
		r.Err = proto.NoNode
		return
	}
	t.dataBytes += int64(len(txn.Data) - len(n.data))
	n.data = bytes.Clone(txn.Data)
	n.version, n.mzxid, n.mtimeMs = txn.Version, h.Zxid, h.TimeMs
	t.changed(txn.Path, n)
	r.Stat = n.stat()
	t.notify(proto.EventNodeDataChanged, txn.Path, n.acl)
}

func (t *Tree) setACL(r *Result, txn *proto.SetACLTxn) {
	r.Path = txn.Path
	n := t.find(txn.Path)
	if n == nil {
		r.Err = proto.NoNode
		return
	}
	t.replaceACL(n, txn.ACL)
	n.aversion = txn.Version
	t.changed(txn.Path, n)
	r.Stat = n.stat()
}

func (t *Tree) replaceACL(n *node, acl []proto.ACL) {
	old := n.acl
	// Take the new reference before releasing the old one, because both may point to the same ACL
	// entry.
	n.acl = t.acls.use(acl)
	t.acls.release(old)
}

// closeSession removes a session. It deletes the ephemeral nodes in paths, and any other nodes that
// the session still owns.
func (t *Tree) closeSession(h proto.TxnHeader, paths []string) {
	delete(t.sessions, h.Session)
	for _, path := range paths {
		// The node may be missing in a replay, if the snapshot already includes its deletion.
		_ = t.delete(path, h.Zxid)
	}
	if len(t.ephemerals[h.Session]) > 0 {
		for _, path := range t.Ephemerals(h.Session) {
			_ = t.delete(path, h.Zxid)
		}
	}
}

// Reply converts the result to the reply for a request of type op. A reply with a code other than
// OK has no body. A failed multi request has the code OK, and its errors are in the body.
func (r *Result) Reply(op proto.Op) (proto.Reply, proto.Code) {
	if r.Err != proto.OK {
		return nil, r.Err
	}
	switch op {
	case proto.OpCreate:
		return &proto.CreateReply{Path: r.Path}, proto.OK
	case proto.OpCreate2, proto.OpCreateContainer, proto.OpCreateTTL:
		return &proto.Create2Reply{Path: r.Path, Stat: r.Stat}, proto.OK
	case proto.OpSetData, proto.OpSetACL:
		return &proto.StatReply{Stat: r.Stat}, proto.OK
	case proto.OpMulti:
		m := &proto.MultiReply{Parts: make([]proto.MultiPart, 0, len(r.Parts))}
		for i := range r.Parts {
			m.Parts = append(m.Parts, r.Parts[i].part())
		}
		return m, proto.OK
	}
	return nil, proto.OK
}

func (r *Result) part() proto.MultiPart {
	op := r.Type
	switch op {
	case proto.OpError:
		return proto.MultiPart{Op: op, Err: r.Err}
	case proto.OpCreateContainer, proto.OpCreateTTL:
		// As in ZooKeeper's OpResult.CreateResult, every create result that includes a Stat has the
		// type create2.
		op = proto.OpCreate2
	}
	reply, _ := r.Reply(op)
	return proto.MultiPart{Op: op, Reply: reply}
}
