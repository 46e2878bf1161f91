package proto

import "fmt"

// Request is the body of a request.
type Request interface {
	// Op returns the operation code for the request header.
	Op() Op
	// Append appends the encoded body.
	Append(b []byte) []byte
}

// Flags of a create request (ZooKeeper's CreateMode).
const (
	ModePersistent              int32 = 0
	ModeEphemeral               int32 = 1
	ModePersistentSequential    int32 = 2
	ModeEphemeralSequential     int32 = 3
	ModeContainer               int32 = 4
	ModePersistentTTL           int32 = 5
	ModePersistentSequentialTTL int32 = 6
)

// Modes of addWatch (ZooKeeper's ZooDefs.AddWatchModes).
const (
	WatchPersistent          int32 = 0
	WatchPersistentRecursive int32 = 1
)

// Types of watches in checkWatches and removeWatches (ZooKeeper's Watcher.WatcherType).
const (
	WatcherChildren int32 = 1
	WatcherData     int32 = 2
	WatcherAny      int32 = 3
)

type (
	// CreateRequest is create, create2, createContainer or createTTL, depending on Type.
	CreateRequest struct {
		Type  Op
		Path  string
		Data  []byte
		ACL   []ACL
		Flags int32
		TTLMs int64 // the time to live; only for createTTL
	}
	DeleteRequest struct {
		Path    string
		Version int32 // the expected version; -1 matches any
	}
	ExistsRequest struct {
		Path  string
		Watch bool
	}
	GetDataRequest struct {
		Path  string
		Watch bool
	}
	SetDataRequest struct {
		Path    string
		Data    []byte
		Version int32 // the expected version; -1 matches any
	}
	GetACLRequest struct{ Path string }
	SetACLRequest struct {
		Path    string
		ACL     []ACL
		Version int32 // the expected ACL version; -1 matches any
	}
	// GetChildrenRequest is a getChildren or getChildren2 request. Only the reply to getChildren2
	// includes the node's Stat.
	GetChildrenRequest struct {
		Type  Op
		Path  string
		Watch bool
	}
	GetAllChildrenNumberRequest struct{ Path string }
	GetEphemeralsRequest        struct{ Prefix string }
	SyncRequest                 struct{ Path string }
	CheckRequest                struct {
		Path    string
		Version int32 // the expected version; -1 matches any
	}
	// MultiRequest is either a multi, which contains writes and checks, or a multiRead, which
	// contains getData and getChildren requests.
	MultiRequest struct {
		Type Op
		Ops  []Request
	}
	AddWatchRequest struct {
		Path string
		Mode int32
	}
	// WatchesRequest is checkWatches or removeWatches.
	WatchesRequest struct {
		Type    Op
		Path    string
		Watcher int32 // WatcherChildren, WatcherData or WatcherAny
	}
	// SetWatchesRequest restores a client's watches after a reconnect. RelativeZxid is the last
	// zxid that the client has seen. Type is setWatches, or setWatches2, which also carries
	// persistent watches.
	SetWatchesRequest struct {
		Type                            Op
		RelativeZxid                    int64
		Data, Exist, Child              []string
		Persistent, PersistentRecursive []string
	}
	AuthRequest struct {
		Type   int32 // ignored
		Scheme string
		Auth   []byte
	}
	SASLRequest     struct{ Token []byte }
	WhoAmIRequest   struct{}
	PingRequest     struct{}
	ReconfigRequest struct {
		Joining, Leaving, NewMembers string
		CurConfigID                  int64
	}
	// CloseSessionRequest is sent by a client, or created by the server when a session expires.
	CloseSessionRequest struct{}
	// CreateSessionRequest is created by the server when a client connects without a session.
	CreateSessionRequest struct{ TimeoutMs int32 }
	// DeleteContainerRequest is created by the server to delete an empty container or an expired
	// node.
	DeleteContainerRequest struct{ Path string }
)

func (r *CreateRequest) Op() Op                  { return r.Type }
func (*DeleteRequest) Op() Op                    { return OpDelete }
func (*ExistsRequest) Op() Op                    { return OpExists }
func (*GetDataRequest) Op() Op                   { return OpGetData }
func (*SetDataRequest) Op() Op                   { return OpSetData }
func (*GetACLRequest) Op() Op                    { return OpGetACL }
func (*SetACLRequest) Op() Op                    { return OpSetACL }
func (r *GetChildrenRequest) Op() Op             { return r.Type }
func (*GetAllChildrenNumberRequest) Op() Op      { return OpGetAllChildrenNumber }
func (*GetEphemeralsRequest) Op() Op             { return OpGetEphemerals }
func (*SyncRequest) Op() Op                      { return OpSync }
func (*CheckRequest) Op() Op                     { return OpCheck }
func (r *MultiRequest) Op() Op                   { return r.Type }
func (*AddWatchRequest) Op() Op                  { return OpAddWatch }
func (r *WatchesRequest) Op() Op                 { return r.Type }
func (r *SetWatchesRequest) Op() Op              { return r.Type }
func (*AuthRequest) Op() Op                      { return OpAuth }
func (*SASLRequest) Op() Op                      { return OpSASL }
func (*WhoAmIRequest) Op() Op                    { return OpWhoAmI }
func (*PingRequest) Op() Op                      { return OpPing }
func (*ReconfigRequest) Op() Op                  { return OpReconfig }
func (*CloseSessionRequest) Op() Op              { return OpCloseSession }
func (*CreateSessionRequest) Op() Op             { return OpCreateSession }
func (*DeleteContainerRequest) Op() Op           { return OpDeleteContainer }
func (r *ExistsRequest) Append(b []byte) []byte  { return AppendBool(AppendString(b, r.Path), r.Watch) }
func (r *GetDataRequest) Append(b []byte) []byte { return AppendBool(AppendString(b, r.Path), r.Watch) }
func (r *DeleteRequest) Append(b []byte) []byte {
	return AppendInt32(AppendString(b, r.Path), r.Version)
}

func (r *CreateRequest) Append(b []byte) []byte {
	b = AppendACLs(AppendBuffer(AppendString(b, r.Path), r.Data), r.ACL)
	b = AppendInt32(b, r.Flags)
	if r.Type == OpCreateTTL {
		b = AppendInt64(b, r.TTLMs)
	}
	return b
}

func (r *SetDataRequest) Append(b []byte) []byte {
	return AppendInt32(AppendBuffer(AppendString(b, r.Path), r.Data), r.Version)
}
func (r *GetACLRequest) Append(b []byte) []byte { return AppendString(b, r.Path) }

func (r *SetACLRequest) Append(b []byte) []byte {
	return AppendInt32(AppendACLs(AppendString(b, r.Path), r.ACL), r.Version)
}

func (r *GetChildrenRequest) Append(b []byte) []byte {
	return AppendBool(AppendString(b, r.Path), r.Watch)
}
func (r *GetAllChildrenNumberRequest) Append(b []byte) []byte { return AppendString(b, r.Path) }
func (r *GetEphemeralsRequest) Append(b []byte) []byte        { return AppendString(b, r.Prefix) }
func (r *SyncRequest) Append(b []byte) []byte                 { return AppendString(b, r.Path) }
func (r *CheckRequest) Append(b []byte) []byte {
	return AppendInt32(AppendString(b, r.Path), r.Version)
}
func (r *AddWatchRequest) Append(b []byte) []byte {
	return AppendInt32(AppendString(b, r.Path), r.Mode)
}
func (r *WatchesRequest) Append(b []byte) []byte {
	return AppendInt32(AppendString(b, r.Path), r.Watcher)
}

func (r *SetWatchesRequest) Append(b []byte) []byte {
	b = AppendStrings(AppendStrings(AppendStrings(AppendInt64(b, r.RelativeZxid), r.Data), r.Exist), r.Child)
	if r.Type == OpSetWatches2 {
		b = AppendStrings(AppendStrings(b, r.Persistent), r.PersistentRecursive)
	}
	return b
}

func (r *AuthRequest) Append(b []byte) []byte {
	return AppendBuffer(AppendString(AppendInt32(b, r.Type), r.Scheme), r.Auth)
}
func (r *SASLRequest) Append(b []byte) []byte            { return AppendBuffer(b, r.Token) }
func (*WhoAmIRequest) Append(b []byte) []byte            { return b }
func (*PingRequest) Append(b []byte) []byte              { return b }
func (*CloseSessionRequest) Append(b []byte) []byte      { return b }
func (r *CreateSessionRequest) Append(b []byte) []byte   { return AppendInt32(b, r.TimeoutMs) }
func (r *DeleteContainerRequest) Append(b []byte) []byte { return append(b, r.Path...) }

func (r *ReconfigRequest) Append(b []byte) []byte {
	b = AppendString(AppendString(AppendString(b, r.Joining), r.Leaving), r.NewMembers)
	return AppendInt64(b, r.CurConfigID)
}

// DecodeRequest decodes the body of a client's request. If the operation is unknown or not meant
// for clients, the error wraps Unimplemented, after which ZooKeeper closes the connection. Other
// errors wrap ErrMalformed, and are answered with MarshallingError. As in ZooKeeper, trailing bytes
// are ignored.
func DecodeRequest(op Op, body []byte) (Request, error) {
	d := NewDecoder(body)
	var r Request
	switch op {
	case OpMulti, OpMultiRead:
		r = d.multi(op)
	case OpCreate, OpCreate2, OpCreateContainer, OpCreateTTL, OpDelete, OpSetData, OpCheck, OpGetData, OpGetChildren:
		r = d.part(op)
	case OpExists:
		r = &ExistsRequest{Path: d.Path(), Watch: d.Bool()}
	case OpGetACL:
		r = &GetACLRequest{Path: d.Path()}
	case OpSetACL:
		r = &SetACLRequest{Path: d.Path(), ACL: d.ACLs(), Version: d.Int32()}
	case OpGetChildren2:
		r = &GetChildrenRequest{Type: op, Path: d.Path(), Watch: d.Bool()}
	case OpGetAllChildrenNumber:
		r = &GetAllChildrenNumberRequest{Path: d.Path()}
	case OpGetEphemerals:
		r = &GetEphemeralsRequest{Prefix: d.String()}
	case OpSync:
		r = &SyncRequest{Path: d.String()}
	case OpAddWatch:
		r = &AddWatchRequest{Path: d.Path(), Mode: d.Int32()}
	case OpCheckWatches, OpRemoveWatches:
		r = &WatchesRequest{Type: op, Path: d.Path(), Watcher: d.Int32()}
	case OpSetWatches:
		r = &SetWatchesRequest{Type: op, RelativeZxid: d.Int64(), Data: d.Strings(), Exist: d.Strings(), Child: d.Strings()}
	case OpSetWatches2:
		r = &SetWatchesRequest{Type: op, RelativeZxid: d.Int64(), Data: d.Strings(), Exist: d.Strings(), Child: d.Strings(),
			Persistent: d.Strings(), PersistentRecursive: d.Strings()}
	case OpAuth:
		r = &AuthRequest{Type: d.Int32(), Scheme: d.String(), Auth: d.Buffer()}
	case OpSASL:
		r = &SASLRequest{Token: d.Buffer()}
	case OpReconfig:
		r = &ReconfigRequest{Joining: d.String(), Leaving: d.String(), NewMembers: d.String(), CurConfigID: d.Int64()}
	// ZooKeeper refuses every deleteContainer from a client, because it reads the path from the
	// wrong bytes. An empty path causes the same refusal here.
	case OpDeleteContainer:
		r = &DeleteContainerRequest{}
	case OpWhoAmI:
		r = &WhoAmIRequest{}
	case OpPing:
		r = &PingRequest{}
	case OpCloseSession:
		r = &CloseSessionRequest{}
	default:
		return nil, fmt.Errorf("zookeeper: unknown request type %d: %w", op, Unimplemented)
	}
	if err := d.Err(); err != nil {
		return nil, fmt.Errorf("%s: %w", op, err)
	}
	return r, nil
}

// part decodes a request that may be in a multi or multiRead.
func (d *Decoder) part(op Op) Request {
	switch op {
	case OpCreate, OpCreate2, OpCreateContainer:
		return &CreateRequest{Type: op, Path: d.Path(), Data: d.Buffer(), ACL: d.ACLs(), Flags: d.Int32()}
	case OpCreateTTL:
		return &CreateRequest{Type: op, Path: d.Path(), Data: d.Buffer(), ACL: d.ACLs(), Flags: d.Int32(), TTLMs: d.Int64()}
	case OpDelete:
		return &DeleteRequest{Path: d.Path(), Version: d.Int32()}
	case OpSetData:
		return &SetDataRequest{Path: d.Path(), Data: d.Buffer(), Version: d.Int32()}
	case OpCheck:
		return &CheckRequest{Path: d.Path(), Version: d.Int32()}
	case OpGetData:
		return &GetDataRequest{Path: d.Path(), Watch: d.Bool()}
	case OpGetChildren:
		return &GetChildrenRequest{Type: op, Path: d.Path(), Watch: d.Bool()}
	}
	d.fail("operation %s in a multi", op)
	return nil
}
