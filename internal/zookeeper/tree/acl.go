package tree

import (
	"slices"

	"gregor/internal/zookeeper/proto"
)

// openACLID is the id of the ACL world:anyone:cdrwa in every snapshot, as in ZooKeeper's
// ReferenceCountedACLCache.
const openACLID = -1

// aclEntry is a list of ACLs, shared by all nodes that have it.
type aclEntry struct {
	id   int64
	key  string
	list []proto.ACL // immutable, because events and replies refer to it
	refs int
}

// aclTable stores each distinct ACL list once, under an id. Ids increase and are never reused, so
// that a list created during a snapshot cannot be confused with a list in that snapshot.
type aclTable struct {
	byKey  map[string]*aclEntry
	lastID int64
}

func newACLTable() aclTable {
	open := &aclEntry{id: openACLID, list: proto.OpenACL(), refs: 1} // the extra reference keeps this entry forever
	open.key = string(proto.AppendACLs(nil, open.list))
	return aclTable{byKey: map[string]*aclEntry{open.key: open}}
}

func (a *aclTable) open() *aclEntry { return a.use(proto.OpenACL()) }

// use returns the entry for a list and increases its reference count.
func (a *aclTable) use(list []proto.ACL) *aclEntry {
	var scratch [128]byte
	key := proto.AppendACLs(scratch[:0], list)
	e := a.byKey[string(key)]
	if e == nil {
		a.lastID++
		e = &aclEntry{id: a.lastID, key: string(key), list: slices.Clone(list)}
		a.byKey[e.key] = e
	}
	e.refs++
	return e
}

func (a *aclTable) release(e *aclEntry) {
	e.refs--
	if e.refs == 0 {
		delete(a.byKey, e.key)
	}
}
