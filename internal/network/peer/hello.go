package peer

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// HelloKey is the API key of Hello, a private request between the nodes of this program. Each
// listener answers it as soon as it is open, because nodes need it before they know their cluster.
const HelloKey = 26483

// maxHelloVoters is the maximum length of a list in Hello.
const maxHelloVoters = 255

// maxHelloText is the maximum length of a string in Hello.
const maxHelloText = 1 << 10

// MaxHelloProblems is the maximum length of Identity.Problems.
const MaxHelloProblems = 32 << 10

// HelloRequest asks a process for its identity, and carries the identity of the sender.
type HelloRequest struct {
	Version int16
	From    Identity
}

// HelloResponse contains the identity of the process that answers.
type HelloResponse struct {
	Version int16
	Identity
}

// Identity describes the node process that sends a Hello request or response.
type Identity struct {
	ClusterID   string   // "" while unknown
	NodeID      int32    // -1 if the node has no id
	DirectoryID [16]byte // id of the metadata directory; zero until it is formatted
	Process     [16]byte // random for each start: equal ids mean the same process
	HasLog      bool     // the node has a non-empty metadata log or snapshot
	Controller  bool     // the node has the controller role
	ClockMs     int64    // the node's wall clock, in Unix milliseconds

	// HasPast is set if the node's directories contain partitions, or show that the node has seen
	// metadata before. That is possible even if the node has no metadata log.
	HasPast bool
	Voters  []int32 // the sorted ids in the node's controller.quorum.voters
	// Newcomers are the Voters that were added to controller.quorum.voters later, and have never
	// voted.
	Newcomers []int32

	// The Seen fields identify the newest metadata batch that the node has applied, in this run or
	// an earlier run. They are zero if there is no such batch.
	SeenOffset      int64
	SeenEpoch       int32
	SeenTimestampMs int64

	// Quorum lists the voters of the quorum whose metadata log the node replicates.
	Quorum []int32
	Leads  bool // the node is the leader of Quorum
	// LostLeader means that the sender has lost the leader of the metadata quorum: it has followed
	// one since it started, but knows none now. The field is set only in a request to a controller.
	LostLeader bool

	// CanTakeOver tells the active controller, in a response, that this node could succeed it. The
	// node sets it if it has just been able to read its own registration from ZooKeeper.
	CanTakeOver bool

	// WantsProblems is set in a request to ask for Problems in the response.
	WantsProblems bool
	// Problems are the node's health problems, encoded by package health. A response also includes
	// the problems that other nodes have sent to this node.
	Problems []byte
}

var (
	_ kmsg.Request  = (*HelloRequest)(nil)
	_ kmsg.Response = (*HelloResponse)(nil)
)

func (*HelloRequest) Key() int16                    { return HelloKey }
func (*HelloRequest) MaxVersion() int16             { return 0 }
func (r *HelloRequest) SetVersion(v int16)          { r.Version = v }
func (r *HelloRequest) GetVersion() int16           { return r.Version }
func (*HelloRequest) IsFlexible() bool              { return false }
func (r *HelloRequest) ResponseKind() kmsg.Response { return &HelloResponse{Version: r.Version} }
func (r *HelloRequest) AppendTo(dst []byte) []byte  { return r.From.appendTo(dst) }
func (r *HelloRequest) ReadFrom(b []byte) error     { return r.From.readFrom(b) }
func (*HelloResponse) Key() int16                   { return HelloKey }
func (*HelloResponse) MaxVersion() int16            { return 0 }
func (r *HelloResponse) SetVersion(v int16)         { r.Version = v }
func (r *HelloResponse) GetVersion() int16          { return r.Version }
func (*HelloResponse) IsFlexible() bool             { return false }
func (r *HelloResponse) RequestKind() kmsg.Request  { return &HelloRequest{Version: r.Version} }
func (r *HelloResponse) AppendTo(dst []byte) []byte { return r.appendTo(dst) }
func (r *HelloResponse) ReadFrom(b []byte) error    { return r.readFrom(b) }

// appendTo encodes the fields in order: strings with an INT16 length, flags as one byte, lists with
// a length of one byte, all others with their fixed size.
func (i *Identity) appendTo(b []byte) []byte {
	text := i.ClusterID[:min(len(i.ClusterID), maxHelloText)]
	b = binary.BigEndian.AppendUint16(b, uint16(len(text)))
	b = append(b, text...)
	b = binary.BigEndian.AppendUint32(b, uint32(i.NodeID))
	b = append(b, i.DirectoryID[:]...)
	b = append(b, i.Process[:]...)
	b = append(b, flag(i.HasLog)|flag(i.Controller)<<1|flag(i.HasPast)<<2|flag(i.WantsProblems)<<3|flag(i.Leads)<<4|flag(i.LostLeader)<<5|
		flag(i.CanTakeOver)<<6)
	b = binary.BigEndian.AppendUint64(b, uint64(i.ClockMs))
	b = appendIDs(b, i.Voters)
	b = appendIDs(b, i.Newcomers)
	b = binary.BigEndian.AppendUint64(b, uint64(i.SeenOffset))
	b = binary.BigEndian.AppendUint32(b, uint32(i.SeenEpoch))
	b = binary.BigEndian.AppendUint64(b, uint64(i.SeenTimestampMs))
	b = appendIDs(b, i.Quorum)
	if len(i.Problems) == 0 || len(i.Problems) > MaxHelloProblems {
		return b
	}
	b = binary.BigEndian.AppendUint16(b, uint16(len(i.Problems)))
	return append(b, i.Problems...)
}

func appendIDs(b []byte, ids []int32) []byte {
	ids = ids[:min(len(ids), maxHelloVoters)]
	b = append(b, byte(len(ids)))
	for _, id := range ids {
		b = binary.BigEndian.AppendUint32(b, uint32(id))
	}
	return b
}

// readIDs decodes a list of node ids from the start of b, and returns the remaining bytes.
func readIDs(b []byte) (ids []int32, rest []byte, err error) {
	if len(b) == 0 || len(b) < 1+4*int(b[0]) {
		return nil, nil, errHello
	}
	rest = b[1:]
	for range b[0] {
		ids = append(ids, int32(binary.BigEndian.Uint32(rest)))
		rest = rest[4:]
	}
	return ids, rest, nil
}

func flag(on bool) byte {
	if on {
		return 1
	}
	return 0
}

var errHello = errors.New("invalid Hello message")

// readFrom decodes an Identity. It ignores trailing bytes, so that a later version can add fields.
func (i *Identity) readFrom(b []byte) error {
	if len(b) < 2 {
		return errHello
	}
	n := int(binary.BigEndian.Uint16(b))
	if n > maxHelloText || len(b) < 2+n+4+16+16+1+8 {
		return errHello
	}
	i.ClusterID, b = string(b[2:2+n]), b[2+n:]
	i.NodeID, b = int32(binary.BigEndian.Uint32(b)), b[4:]
	b = b[copy(i.DirectoryID[:], b):]
	b = b[copy(i.Process[:], b):]
	i.HasLog, i.Controller, i.HasPast = b[0]&1 != 0, b[0]&2 != 0, b[0]&4 != 0
	i.WantsProblems, i.Leads, i.LostLeader = b[0]&8 != 0, b[0]&16 != 0, b[0]&32 != 0
	i.CanTakeOver = b[0]&64 != 0
	i.ClockMs, b = int64(binary.BigEndian.Uint64(b[1:])), b[9:]
	return i.readFromVoters(b)
}

// readFromVoters decodes Voters and the fields after it.
func (i *Identity) readFromVoters(b []byte) (err error) {
	if i.Voters, b, err = readIDs(b); err != nil {
		return err
	}
	if i.Newcomers, b, err = readIDs(b); err != nil {
		return err
	}
	if len(b) < 8+4+8 {
		return errHello
	}
	i.SeenOffset = int64(binary.BigEndian.Uint64(b))
	i.SeenEpoch = int32(binary.BigEndian.Uint32(b[8:]))
	i.SeenTimestampMs = int64(binary.BigEndian.Uint64(b[12:]))
	i.Quorum, b, err = readIDs(b[20:])
	i.readProblems(b)
	return err
}

// readProblems decodes the optional Problems field. The field is only informational, so an invalid
// value is ignored.
func (i *Identity) readProblems(b []byte) {
	if len(b) < 2 {
		return
	}
	n := int(binary.BigEndian.Uint16(b))
	if n > 0 && n <= MaxHelloProblems && n <= len(b)-2 {
		i.Problems = bytes.Clone(b[2 : 2+n])
	}
}
