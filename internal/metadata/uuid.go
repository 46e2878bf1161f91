package metadata

import "gregor/internal/protocol/ident"

// UUID is the type of the ids in metadata records.
type UUID = ident.UUID

// Reserved ids. Kafka never assigns the first hundred values (org.apache.kafka.common.Uuid, KIP-858).
var (
	ZeroUUID = UUID{}
	// OneUUID is the id of the metadata topic `__cluster_metadata` (KIP-595).
	OneUUID = UUID{15: 1}

	// MetadataTopicID is the id of `__cluster_metadata`.
	MetadataTopicID = OneUUID

	// DirUnassigned means that the log directory of a replica is not known yet (KIP-858). Kafka calls this id MIGRATING.
	DirUnassigned = UUID{}
	// DirLost means that the log directory of a replica has failed.
	DirLost = UUID{15: 2}
	// dirLostInFormat1 is what format version 1 has for DirLost. To Kafka it means UNASSIGNED.
	dirLostInFormat1 = UUID{15: 1}
)

// lastLevelOfFormat1 is the highest metadata.version of a cluster that can have nodes of format version 1.
const lastLevelOfFormat1 = 30

// IsLostDir reports whether a replica must not lead or join the ISR until its broker has named its directory. For Kafka's UNASSIGNED
// that takes a moment after the replica is created. For the replica of another broker, see [Broker.HasLost].
func IsLostDir(dir UUID) bool { return dir == DirLost || dir == dirLostInFormat1 }

// LostDir returns the id that a broker reports for a lost replica, so that all of gregor's nodes understand it.
func (i *Image) LostDir() UUID {
	if i.MetadataVersion() <= lastLevelOfFormat1 {
		return dirLostInFormat1
	}
	return DirLost
}

// TextUUID is a UUID that JSON has as text, in the form of Kafka's tools.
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
