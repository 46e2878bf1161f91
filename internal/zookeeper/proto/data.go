package proto

// Permissions of an ACL (ZooKeeper's ZooDefs.Perms).
const (
	PermRead   int32 = 1 << 0
	PermWrite  int32 = 1 << 1
	PermCreate int32 = 1 << 2
	PermDelete int32 = 1 << 3
	PermAdmin  int32 = 1 << 4
	PermAll    int32 = PermRead | PermWrite | PermCreate | PermDelete | PermAdmin
)

// ID is an identity that an ACL names or that a connection has. It consists of a scheme, such as
// world, digest or ip, and a value whose format depends on the scheme.
type ID struct{ Scheme, ID string }

// ACL grants a set of permissions to one identity.
type ACL struct {
	Perms int32
	ID    ID
}

// OpenACL allows everything to everybody (ZooKeeper's ZooDefs.Ids.OPEN_ACL_UNSAFE). The caller owns
// the result.
func OpenACL() []ACL { return []ACL{{Perms: PermAll, ID: ID{"world", "anyone"}}} }

// AppendACLs appends a vector of ACLs. nil is encoded as an empty one.
func AppendACLs(b []byte, acls []ACL) []byte {
	b = AppendInt32(b, int32(len(acls)))
	for _, a := range acls {
		b = AppendString(AppendString(AppendInt32(b, a.Perms), a.ID.Scheme), a.ID.ID)
	}
	return b
}

// ACLs decodes a vector of ACLs. It returns nil for null.
func (d *Decoder) ACLs() []ACL {
	n := d.count(12)
	if n == 0 {
		return nil
	}
	acls := make([]ACL, 0, n)
	for range n {
		acls = append(acls, ACL{Perms: d.Int32(), ID: ID{Scheme: d.String(), ID: d.String()}})
		if d.err != nil {
			return nil
		}
	}
	return acls
}

// Stat contains the metadata of a node for clients. Times are milliseconds since 1970. Cversion
// counts creations and deletions of children. EphemeralOwner is 0 except for ephemeral nodes.
type Stat struct {
	Czxid, Mzxid                int64
	CtimeMs, MtimeMs            int64
	Version, Cversion, Aversion int32
	EphemeralOwner              int64
	DataLength, NumChildren     int32
	Pzxid                       int64
}

// StatSize is the encoded length of a Stat.
const StatSize = 68

// Append appends the encoding of s to b.
func (s *Stat) Append(b []byte) []byte {
	b = AppendInt64(AppendInt64(AppendInt64(AppendInt64(b, s.Czxid), s.Mzxid), s.CtimeMs), s.MtimeMs)
	b = AppendInt32(AppendInt32(AppendInt32(b, s.Version), s.Cversion), s.Aversion)
	b = AppendInt32(AppendInt32(AppendInt64(b, s.EphemeralOwner), s.DataLength), s.NumChildren)
	return AppendInt64(b, s.Pzxid)
}

// Stat decodes the metadata of a node, as replies contain it.
func (d *Decoder) Stat() Stat {
	return Stat{
		Czxid: d.Int64(), Mzxid: d.Int64(), CtimeMs: d.Int64(), MtimeMs: d.Int64(),
		Version: d.Int32(), Cversion: d.Int32(), Aversion: d.Int32(),
		EphemeralOwner: d.Int64(), DataLength: d.Int32(), NumChildren: d.Int32(), Pzxid: d.Int64(),
	}
}

// StatPersisted contains the metadata of a node in a snapshot. Cversion only counts creations of
// children. EphemeralOwner also marks container and TTL nodes.
type StatPersisted struct {
	Czxid, Mzxid                int64
	CtimeMs, MtimeMs            int64
	Version, Cversion, Aversion int32
	EphemeralOwner              int64
	Pzxid                       int64
}

// StatPersistedSize is the encoded length of a StatPersisted.
const StatPersistedSize = 60

// Append appends the encoding of s to b.
func (s *StatPersisted) Append(b []byte) []byte {
	b = AppendInt64(AppendInt64(AppendInt64(AppendInt64(b, s.Czxid), s.Mzxid), s.CtimeMs), s.MtimeMs)
	b = AppendInt32(AppendInt32(AppendInt32(b, s.Version), s.Cversion), s.Aversion)
	return AppendInt64(AppendInt64(b, s.EphemeralOwner), s.Pzxid)
}

// StatPersisted decodes a znode's metadata in the format used by snapshots.
func (d *Decoder) StatPersisted() StatPersisted {
	return StatPersisted{
		Czxid: d.Int64(), Mzxid: d.Int64(), CtimeMs: d.Int64(), MtimeMs: d.Int64(),
		Version: d.Int32(), Cversion: d.Int32(), Aversion: d.Int32(),
		EphemeralOwner: d.Int64(), Pzxid: d.Int64(),
	}
}
