package owner

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"gregor/internal/metadata"
	"gregor/internal/tiered/catalog"
)

// claimVersion is the format version of gregor/owner.json, which records the cluster that owns the
// remote store. An object of release 0.3.0 lacks storedClaim.Revision and the fields after it.
const claimVersion = 1

type storedClaim struct {
	Version         int               `json:"version"`
	ClusterID       string            `json:"cluster_id"`
	MetadataTopicID metadata.TextUUID `json:"metadata_topic_id"`
	Since           time.Time         `json:"since"`
	LeaseMs         int64             `json:"lease_ms"`

	Revision   int64           `json:"revision"`
	Token      storedToken     `json:"token,omitzero"`
	Moved      time.Time       `json:"token_moved,omitzero"`
	Writers    []storedProcess `json:"writers,omitempty"`
	Applicants []storedProcess `json:"applicants,omitempty"`
}

type storedToken struct {
	Partition int32             `json:"partition"`
	Offset    int64             `json:"offset"`
	ID        metadata.TextUUID `json:"id"`
}

type storedProcess struct {
	Broker      int32             `json:"broker"`
	Incarnation metadata.TextUUID `json:"incarnation"`
	Address     string            `json:"address,omitempty"`
	Files       Files             `json:"files,omitempty"`
	Places      Places            `json:"places,omitempty"`
	Stopped     bool              `json:"stopped,omitempty"`
}

func (c Claim) encode() []byte {
	stored := storedClaim{
		Version:         claimVersion,
		ClusterID:       c.Cluster.ID,
		MetadataTopicID: metadata.TextUUID(c.Cluster.MetadataTopic),
		Since:           c.Since.UTC(),
		LeaseMs:         c.Lease.Milliseconds(),
		Revision:        c.revision,
		Token:           storedToken{c.Token.Partition, c.Token.Offset, metadata.TextUUID(c.Token.ID)},
		Moved:           c.moved.UTC(),
		Writers:         encodeProcesses(c.writers),
		Applicants:      encodeProcesses(c.applicants),
	}
	text, _ := json.MarshalIndent(stored, "", "  ") // marshaling these types cannot fail
	return append(text, '\n')
}

func encodeProcesses(list []Process) (stored []storedProcess) {
	for _, p := range list {
		stored = append(stored, storedProcess{p.Broker, metadata.TextUUID(p.Incarnation), p.Address, p.Files, p.Places, p.stopped})
	}
	return stored
}

func decodeProcesses(stored []storedProcess) (list []Process) {
	for _, p := range stored {
		list = append(list, Process{p.Broker, metadata.UUID(p.Incarnation), p.Address, p.Files, p.Places, p.Stopped})
	}
	return list
}

func decodeClaim(text []byte) (Claim, error) {
	var stored storedClaim
	err := json.Unmarshal(text, &stored)
	switch {
	case err != nil:
		return Claim{}, err
	case !utf8.Valid(text):
		return Claim{}, errors.New("it is not text")
	case stored.Version != claimVersion:
		return Claim{}, fmt.Errorf("it has the version %d, and this program knows only %d", stored.Version, claimVersion)
	case stored.MetadataTopicID == metadata.TextUUID{}:
		return Claim{}, errors.New("it has no metadata_topic_id")
	case stored.LeaseMs < 0 || stored.LeaseMs > maxLease.Milliseconds():
		return Claim{}, fmt.Errorf("lease_ms is %d, and must be between 0 and %d", stored.LeaseMs, maxLease.Milliseconds())
	case stored.Token.Partition < 0 || stored.Token.Offset < 0 || len(stored.Writers) > 0 && stored.Token.ID == metadata.TextUUID{}:
		return Claim{}, errors.New("its token is not valid")
	}
	return Claim{
		Cluster:    Cluster{ID: stored.ClusterID, MetadataTopic: metadata.UUID(stored.MetadataTopicID)},
		Since:      stored.Since,
		Lease:      time.Duration(stored.LeaseMs) * time.Millisecond,
		Token:      catalog.Token{Partition: stored.Token.Partition, Offset: stored.Token.Offset, ID: metadata.UUID(stored.Token.ID)},
		moved:      stored.Moved,
		revision:   stored.Revision,
		writers:    decodeProcesses(stored.Writers),
		applicants: decodeProcesses(stored.Applicants),
	}, nil
}
