package metadata

import "gregor/internal/protocol/ident"

// UUID is the type of the ids in metadata records.
type UUID = ident.UUID

// Reserved ids. Kafka never assigns the first hundred values (org.apache.kafka.common.Uuid,
// KIP-858).
var (
	ZeroUUID = UUID{}
	// OneUUID is the id of the metadata topic `__cluster_metadata` (KIP-595).
	OneUUID = UUID{15: 1}

	// MetadataTopicID is the id of `__cluster_metadata`.
	MetadataTopicID = OneUUID

	// DirUnassigned means that the log directory of a replica is not known yet (KIP-858). Kafka
	// calls this id MIGRATING.
	DirUnassigned = UUID{}
	// DirLost means that the log directory of a replica has failed.
	DirLost = UUID{15: 2}
	// dirLostInFormat1 is the id that older gregor releases (format version 1) use instead of
	// DirLost. In Kafka this id means UNASSIGNED.
	dirLostInFormat1 = UUID{15: 1}
)

// lastLevelOfFormat1 is the highest metadata.version that gregor releases with format version 1
// support. Up to this level, a lost replica is marked with dirLostInFormat1, the only id that those
// releases understand.
const lastLevelOfFormat1 = 30

// IsLostDir reports whether a directory id marks a replica as lost. A lost replica must not lead or
// join the ISR until its broker has reported a real directory.
//
// One of these ids means only UNASSIGNED in Apache Kafka. So for a replica on another broker, which
// may run Kafka, use [Broker.HasLost].
func IsLostDir(dir UUID) bool { return dir == DirLost || dir == dirLostInFormat1 }

// LostDir returns the directory id with which a broker reports a lost replica. The id depends on
// metadata.version, so that older gregor nodes in the cluster understand it too.
func (i *Image) LostDir() UUID {
	if i.MetadataVersion() <= lastLevelOfFormat1 {
		return dirLostInFormat1
	}
	return DirLost
}

// TextUUID is a UUID that is encoded in JSON as a string, in the form that Kafka's tools print.
type TextUUID UUID

func (u TextUUID) String() string { return UUID(u).String() }

// IsZero reports whether there is no id.
func (u TextUUID) IsZero() bool { return UUID(u).IsZero() }

// MarshalText implements encoding.TextMarshaler.
func (u TextUUID) MarshalText() ([]byte, error) { return []byte(u.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (u *TextUUID) UnmarshalText(text []byte) error {
	parsed, err := ident.ParseUUID(string(text))
	*u = TextUUID(parsed)
	return err
}
