package tree

import "math"

// kind is the kind of a node according to its ephemeralOwner (ZooKeeper's EphemeralType).
type kind uint8

const (
	persistent kind = iota
	ephemeral       // belongs to the session with the id in ephemeralOwner
	container
	ttl
)

const (
	containerOwner int64  = math.MinInt64
	ttlMask        uint64 = 0xff00_0000_0000_0000
	ttlReserved    uint64 = 0x00ff_ff00_0000_0000 // these bits are zero in the owner of a TTL node
	maxTTLMs       int64  = 0x0000_00ff_ffff_ffff // 34 years
)

// ownerKind returns the kind of node that an ephemeralOwner value encodes. The top byte of a
// session id must not be 0xff, because that marks a TTL node.
func ownerKind(owner int64) kind {
	switch {
	case owner == 0:
		return persistent
	case owner == containerOwner:
		return container
	case uint64(owner)&(ttlMask|ttlReserved) == ttlMask:
		return ttl
	}
	return ephemeral
}

func ttlOwner(ttlMs int64) int64 { return int64(ttlMask | uint64(ttlMs)) }

func ownerTTLMs(owner int64) int64 { return owner & maxTTLMs }
