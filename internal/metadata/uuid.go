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
	// dirLostInFormat1 is the id that releases up to 0.4.0 have stored instead of DirLost, in
	// clusters with data format 1. In Kafka this id means UNASSIGNED.
	dirLostInFormat1 = UUID{15: 1}
)

// IsLostDir reports whether a directory id marks a replica as lost. A lost replica must not lead or
// join the ISR until its broker has reported a real directory.
//
// One of these ids means only UNASSIGNED in Apache Kafka. So for a replica on another broker, which
// may run Kafka, use [Broker.HasLost].
func IsLostDir(dir UUID) bool { return dir == DirLost || dir == dirLostInFormat1 }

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
