package metadata

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
)

// ErrBadUUID is wrapped by the errors of ParseUUID.
var ErrBadUUID = errors.New("invalid Kafka UUID")

// UUID is Kafka's 128-bit id for topics, directories, incarnations and clusters.
type UUID [16]byte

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
func (u UUID) IsLostDir() bool { return u == DirLost || u == dirLostInFormat1 }

// LostDir returns the id that a broker reports for a lost replica, so that all of gregor's nodes understand it.
func (i *Image) LostDir() UUID {
	if i.MetadataVersion() <= lastLevelOfFormat1 {
		return dirLostInFormat1
	}
	return DirLost
}

var encoding = base64.RawURLEncoding

// NewUUID returns a random version 4 id whose text does not start with '-', so that tools do not mistake it for an
// option.
func NewUUID() UUID {
	for {
		var u UUID
		rand.Read(u[:]) // never fails
		u[6] = u[6]&0x0f | 0x40
		u[8] = u[8]&0x3f | 0x80
		if !u.IsReserved() && u.String()[0] != '-' {
			return u
		}
	}
}

// ParseUUID parses the result of String: 22 characters of base64url. Like Kafka it also accepts padding.
func ParseUUID(s string) (UUID, error) {
	if len(s) > 24 {
		return UUID{}, fmt.Errorf("%w: %q is longer than 24 characters", ErrBadUUID, s[:24])
	}
	trimmed := s
	for len(trimmed) > 0 && trimmed[len(trimmed)-1] == '=' {
		trimmed = trimmed[:len(trimmed)-1]
	}
	raw, err := encoding.DecodeString(trimmed)
	if err != nil || len(raw) != 16 {
		return UUID{}, fmt.Errorf("%w: %q, want 22 characters of base64url", ErrBadUUID, s)
	}
	return UUID(raw), nil
}

// String returns Kafka's format: base64url without padding, 22 characters.
func (u UUID) String() string { return encoding.EncodeToString(u[:]) }

// IsZero reports whether u is ZeroUUID.
func (u UUID) IsZero() bool { return u == ZeroUUID }

// IsReserved reports whether u is one of the first hundred values, which Kafka reserves.
func (u UUID) IsReserved() bool {
	for _, b := range u[:15] {
		if b != 0 {
			return false
		}
	}
	return u[15] < 100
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
	parsed, err := ParseUUID(string(text))
	*u = TextUUID(parsed)
	return err
}
