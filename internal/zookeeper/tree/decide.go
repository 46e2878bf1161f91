package tree

import (
	"fmt"

	"gregor/internal/zookeeper/proto"
)

// Origin describes the sender and the time of a request.
type Origin struct {
	Session int64
	Cxid    int32 // xid of the request; 0 for requests of the server itself
	TimeMs  int64 // milliseconds since 1970
	// Auth contains the identities of the connection: its IP address, and any that it has
	// authenticated as.
	Auth []proto.ID
}

// Decide validates a write request and returns its transaction, without changing the tree. The
// caller must Apply the transaction before the next Decide. The transaction may share memory with
// req.
//
// A failed request becomes an error transaction. A failed multi becomes a transaction with an error
// for each part.
//
// The server also calls Decide for its own requests: CreateSession with the new id in o.Session,
// CloseSession for an expired session, and DeleteContainer for the znodes that [Tree.Expired]
// returns.
func (t *Tree) Decide(req proto.Request, o Origin) (proto.TxnHeader, proto.Txn) {
	v := view{t: t, o: o}
	op := req.Op()
	var txn proto.Txn
	var code proto.Code
	switch req := req.(type) {
	case *proto.MultiRequest:
		txn, code = v.multi(req)
	case *proto.CreateSessionRequest:
		txn = &proto.CreateSessionTxn{TimeoutMs: req.TimeoutMs}
	case *proto.CloseSessionRequest:
		txn = &proto.CloseSessionTxn{Paths: t.Ephemerals(o.Session)}
	case *proto.DeleteContainerRequest:
		txn, code = v.deleteContainer(req)
	default:
		txn, code = v.decide(req)
	}
	if code != proto.OK {
		return t.Refuse(code, o)
	}
	return t.header(op, o), txn
}

// Refuse returns the error transaction for a write request that fails with code, for example
// because it cannot be decoded.
func (t *Tree) Refuse(code proto.Code, o Origin) (proto.TxnHeader, proto.Txn) {
	return t.header(proto.OpError, o), &proto.ErrorTxn{Err: code}
}

func (t *Tree) header(op proto.Op, o Origin) proto.TxnHeader {
	return proto.TxnHeader{Session: o.Session, Cxid: o.Cxid, Zxid: t.zxid + 1, TimeMs: o.TimeMs, Type: op}
}

// state contains the fields of a node that are needed to validate a write request.
type state struct {
	gone                        bool
	version, cversion, aversion int32
	children                    int
	owner                       int64
	acl                         []proto.ACL
}

// view is the tree as one operation sees it. Inside a multi, it includes the changes of the
// preceding operations.
type view struct {
	t *Tree
	o Origin
	// overlay contains the nodes that the preceding operations of a multi have changed, by path. It
	// is nil outside a multi.
	overlay map[string]state
}

func (v *view) get(path string) (state, bool) {
	if path == "/" {
		path = ""
	}
	if s, ok := v.overlay[path]; ok {
		return s, !s.gone
	}
	n := v.t.find(path)
	if n == nil {
		return state{}, false
	}
	return state{
		version: n.version, cversion: n.cversion, aversion: n.aversion,
		children: n.numChildren(), owner: n.owner, acl: n.acl.list,
	}, true
}

func (v *view) set(path string, s state) {
	if v.overlay == nil {
		return
	}
	if path == "/" {
		path = ""
	}
	v.overlay[path] = s
}

func (v *view) allowed(s state, perm int32) bool { return v.t.opts.Allowed(s.acl, perm, v.o.Auth) }

// decide validates a single write operation, and returns its transaction or an error code. It
// handles setACL, reconfig and the operations that a multi request may contain. The checks run in
// the same order as in ZooKeeper (PrepRequestProcessor.pRequest2Txn), because the order determines
// which of several errors is returned.
func (v *view) decide(req proto.Request) (proto.Txn, proto.Code) {
	switch req := req.(type) {
	case *proto.CreateRequest:
		return v.create(req)
	case *proto.DeleteRequest:
		return v.delete(req)
	case *proto.SetDataRequest:
		return v.setData(req)
	case *proto.SetACLRequest:
		return v.setACL(req)
	case *proto.CheckRequest:
		return v.check(req)
	case *proto.ReconfigRequest:
		if !v.t.opts.ReconfigEnabled {
			return nil, proto.ReconfigDisabled
		}
		return nil, proto.Unimplemented
	}
	panic(fmt.Sprintf("zookeeper: Decide was called for a request that does not write: %s", req.Op()))
}

func (v *view) expired() bool {
	_, open := v.t.sessions[v.o.Session]
	return !open
}

func (v *view) delete(req *proto.DeleteRequest) (proto.Txn, proto.Code) {
	if v.expired() {
		return nil, proto.SessionExpired
	}
	if !hasParent(req.Path) || special(req.Path) {
		return nil, proto.BadArguments
	}
	parentPath, _ := cut(req.Path)
	parent, ok := v.get(parentPath)
	if !ok {
		return nil, proto.NoNode
	}
	if !v.allowed(parent, proto.PermDelete) {
		return nil, proto.NoAuth
	}
	s, ok := v.get(req.Path)
	switch {
	case !ok:
		return nil, proto.NoNode
	case req.Version != -1 && req.Version != s.version:
		return nil, proto.BadVersion
	case s.children > 0:
		return nil, proto.NotEmpty
	}
	parent.children--
	v.set(parentPath, parent)
	v.set(req.Path, state{gone: true})
	return &proto.DeleteTxn{Path: req.Path}, proto.OK
}

// special reports whether path is a built-in node that cannot be deleted (ZooKeeper's
// DataTree.isSpecialPath).
func special(path string) bool {
	switch path {
	case "/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config":
		return true
	}
	return false
}

func (v *view) setData(req *proto.SetDataRequest) (proto.Txn, proto.Code) {
	s, code := v.existing(req.Path, proto.PermWrite)
	if code != proto.OK {
		return nil, code
	}
	if req.Version != -1 && req.Version != s.version {
		return nil, proto.BadVersion
	}
	s.version++
	v.set(req.Path, s)
	return &proto.SetDataTxn{Path: req.Path, Data: req.Data, Version: s.version}, proto.OK
}

func (v *view) check(req *proto.CheckRequest) (proto.Txn, proto.Code) {
	s, code := v.existing(req.Path, proto.PermRead)
	if code != proto.OK {
		return nil, code
	}
	if req.Version != -1 && req.Version != s.version {
		return nil, proto.BadVersion
	}
	return &proto.CheckTxn{Path: req.Path, Version: s.version + 1}, proto.OK
}

func (v *view) existing(path string, perm int32) (state, proto.Code) {
	if v.expired() {
		return state{}, proto.SessionExpired
	}
	if !ValidPath(path) {
		return state{}, proto.BadArguments
	}
	s, ok := v.get(path)
	if !ok {
		return state{}, proto.NoNode
	}
	if !v.allowed(s, perm) {
		return state{}, proto.NoAuth
	}
	return s, proto.OK
}

func (v *view) setACL(req *proto.SetACLRequest) (proto.Txn, proto.Code) {
	if v.expired() {
		return nil, proto.SessionExpired
	}
	if !ValidPath(req.Path) {
		return nil, proto.BadArguments
	}
	acl, code := v.t.opts.resolveACL(req.ACL, v.o.Auth)
	if code != proto.OK {
		return nil, code
	}
	s, ok := v.get(req.Path)
	switch {
	case !ok:
		return nil, proto.NoNode
	case !v.allowed(s, proto.PermAdmin):
		return nil, proto.NoAuth
	case req.Version != -1 && req.Version != s.aversion:
		return nil, proto.BadVersion
	}
	return &proto.SetACLTxn{Path: req.Path, ACL: acl, Version: s.aversion + 1}, proto.OK
}

// multi validates the operations of a multi request in order, and returns their transaction. Each
// operation sees the effects of the earlier operations. Validation stops at the first failure.
func (v *view) multi(req *proto.MultiRequest) (proto.Txn, proto.Code) {
	v.overlay = map[string]state{}
	m := &proto.MultiTxn{Parts: make([]proto.TxnPart, 0, len(req.Ops))}
	failed := false
	for _, op := range req.Ops {
		p := proto.TxnPart{Type: op.Op()}
		code := proto.RuntimeInconsistency
		if !failed {
			p.Txn, code = v.decide(op)
		}
		if code != proto.OK {
			failed = true
			p = proto.TxnPart{Type: proto.OpError, Txn: &proto.ErrorTxn{Err: code}}
		}
		m.Parts = append(m.Parts, p)
	}
	return m, proto.OK
}
