package proto

// RequestHeader precedes all requests except the handshake.
type RequestHeader struct {
	Xid int32
	Op  Op
}

// RequestHeaderSize is the encoded length of a RequestHeader.
const RequestHeaderSize = 8

// Append appends the encoded header to b.
func (h RequestHeader) Append(b []byte) []byte {
	return AppendInt32(AppendInt32(b, h.Xid), int32(h.Op))
}

// RequestHeader decodes a header.
func (d *Decoder) RequestHeader() RequestHeader {
	return RequestHeader{Xid: d.Int32(), Op: Op(d.Int32())}
}

// ReplyHeader precedes all replies and events. Zxid is the last transaction that the server has
// applied. If Err is not OK, the reply has no body.
type ReplyHeader struct {
	Xid  int32
	Zxid int64
	Err  Code
}

// ReplyHeaderSize is the encoded length of a ReplyHeader.
const ReplyHeaderSize = 16

// Append appends the encoded header to b.
func (h ReplyHeader) Append(b []byte) []byte {
	return AppendInt32(AppendInt64(AppendInt32(b, h.Xid), h.Zxid), int32(h.Err))
}

// ReplyHeader decodes a header.
func (d *Decoder) ReplyHeader() ReplyHeader {
	return ReplyHeader{Xid: d.Int32(), Zxid: d.Int64(), Err: Code(d.Int32())}
}

// EventType is the type of a watch event (ZooKeeper's Watcher.Event.EventType).
type EventType int32

const (
	EventNone                   EventType = -1
	EventNodeCreated            EventType = 1
	EventNodeDeleted            EventType = 2
	EventNodeDataChanged        EventType = 3
	EventNodeChildrenChanged    EventType = 4
	EventDataWatchRemoved       EventType = 5
	EventChildWatchRemoved      EventType = 6
	EventPersistentWatchRemoved EventType = 7
)

var eventNames = map[EventType]string{
	EventNone: "None", EventNodeCreated: "NodeCreated", EventNodeDeleted: "NodeDeleted",
	EventNodeDataChanged: "NodeDataChanged", EventNodeChildrenChanged: "NodeChildrenChanged",
	EventDataWatchRemoved: "DataWatchRemoved", EventChildWatchRemoved: "ChildWatchRemoved",
	EventPersistentWatchRemoved: "PersistentWatchRemoved",
}

// String returns ZooKeeper's name of the event.
func (t EventType) String() string { return eventNames[t] }

// StateSyncConnected is the only state that a server sends in an event (ZooKeeper's
// Watcher.Event.KeeperState).
const StateSyncConnected int32 = 3

// WatcherEvent notifies a client that a watch has fired. It follows a ReplyHeader with xid
// XidNotification and zxid -1.
type WatcherEvent struct {
	Type  EventType
	State int32
	Path  string
}

// Append appends the encoded event to b.
func (e WatcherEvent) Append(b []byte) []byte {
	return AppendString(AppendInt32(AppendInt32(b, int32(e.Type)), e.State), e.Path)
}

// WatcherEvent decodes an event.
func (d *Decoder) WatcherEvent() WatcherEvent {
	return WatcherEvent{Type: EventType(d.Int32()), State: d.Int32(), Path: d.String()}
}
