package ident

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
)

// ErrBadUUID is wrapped by the errors of ParseUUID.
var ErrBadUUID = errors.New("invalid Kafka UUID")

// UUID is Kafka's 128-bit id for topics, directories, incarnations and clusters.
type UUID [16]byte

var encoding = base64.RawURLEncoding

// NewUUID returns a random version 4 id whose text does not start with '-', so that tools do not
// mistake it for an option.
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

// ParseUUID parses the result of String: 22 characters of base64url. Like Kafka it also accepts
// padding.
func ParseUUID(s string) (UUID, error) {
	if len(s) > 24 {
		return UUID{}, fmt.Errorf("%w: %q is longer than 24 characters", ErrBadUUID, s[:24])
	}
	raw, err := encoding.DecodeString(strings.TrimRight(s, "="))
	if err != nil || len(raw) != 16 {
		return UUID{}, fmt.Errorf("%w: %q, want 22 characters of base64url", ErrBadUUID, s)
	}
	return UUID(raw), nil
}

// String returns Kafka's format: base64url without padding, 22 characters.
func (u UUID) String() string { return encoding.EncodeToString(u[:]) }

// IsZero reports whether all bytes are zero, which means that there is no id.
func (u UUID) IsZero() bool { return u == UUID{} }

// IsReserved reports whether u is one of the first hundred values, which Kafka reserves.
func (u UUID) IsReserved() bool {
	return [15]byte(u[:15]) == [15]byte{} && u[15] < 100
}
