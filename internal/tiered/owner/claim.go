package owner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/objstore"
)

// Folder follows the prefix in the keys of all objects that are not parts of segments. The folder of a topic ends with its id, so
// no topic has this one.
const Folder = "gregor/"

// ClaimName follows the prefix in the key of the claim.
const ClaimName = Folder + "owner.json"

// ClustersFolder follows the prefix in the keys of the objects that each cluster has for itself: its backup, and these marks.
const ClustersFolder = Folder + "clusters/"

// Names of the objects with which a restore marks the cluster that it has made.
const (
	RestoredName = "restored"  // the cluster has taken the prefix over, so it may lack topics that were never deleted
	ReadOnlyName = "read-only" // the cluster must not claim the prefix
)

const (
	claimVersion = 1
	// maxLease is the longest lease that a claim may have, and so the longest that a restore waits.
	maxLease = time.Minute
)

// Errors of claims.
var (
	ErrNotOwner   = errors.New("another cluster owns this place in the store")
	ErrUnreadable = errors.New("the object that names the owner cannot be read")
)

// Cluster tells clusters apart. The cluster id alone does not: people format a new cluster with the id of the old one.
type Cluster struct {
	ID            string
	MetadataTopic metadata.UUID // the id of its __remote_log_metadata
}

func (c Cluster) String() string {
	return fmt.Sprintf("cluster %q (its __remote_log_metadata has the id %s)", c.ID, c.MetadataTopic)
}

// Key returns the key of one of the cluster's own objects.
func (c Cluster) Key(prefix, name string) string {
	return prefix + ClustersFolder + c.MetadataTopic.String() + "/" + name
}

// Claim says which cluster owns a prefix.
type Claim struct {
	Cluster Cluster
	Since   time.Time
	// Lease is the longest time for which a broker acts on the claim without reading it again.
	Lease time.Duration
	// Version is that of the object in the store. It is empty if the prefix is free.
	Version string
}

type storedClaim struct {
	Version         int       `json:"version"`
	ClusterID       string    `json:"cluster_id"`
	MetadataTopicID string    `json:"metadata_topic_id"`
	Since           time.Time `json:"since"`
	LeaseMs         int64     `json:"lease_ms"`
}

func (c Claim) encode() []byte {
	stored := storedClaim{
		Version:         claimVersion,
		ClusterID:       c.Cluster.ID,
		MetadataTopicID: c.Cluster.MetadataTopic.String(),
		Since:           c.Since.UTC(),
		LeaseMs:         c.Lease.Milliseconds(),
	}
	text, _ := json.MarshalIndent(stored, "", "  ") // texts and numbers cannot fail
	return append(text, '\n')
}

func decodeClaim(text []byte) (Claim, error) {
	var stored storedClaim
	err := json.Unmarshal(text, &stored)
	if err != nil {
		return Claim{}, err
	}
	if stored.Version != claimVersion {
		return Claim{}, fmt.Errorf("it has the version %d, and this program knows only %d", stored.Version, claimVersion)
	}
	id, err := metadata.ParseUUID(stored.MetadataTopicID)
	if err != nil {
		return Claim{}, fmt.Errorf("metadata_topic_id: %w", err)
	}
	if stored.LeaseMs < 0 || stored.LeaseMs > maxLease.Milliseconds() {
		return Claim{}, fmt.Errorf("lease_ms is %d, and must be between 0 and %d", stored.LeaseMs, maxLease.Milliseconds())
	}
	return Claim{
		Cluster: Cluster{ID: stored.ClusterID, MetadataTopic: id},
		Since:   stored.Since,
		Lease:   time.Duration(stored.LeaseMs) * time.Millisecond,
	}, nil
}

// Free reports whether nobody has claimed the prefix.
func (c Claim) Free() bool { return c.Version == "" }

// Read returns the claim of a prefix. With ErrUnreadable it still returns one that Replace accepts.
func Read(ctx context.Context, store objstore.Store, prefix string) (Claim, error) {
	text, version, err := store.Load(ctx, prefix+ClaimName)
	if errors.Is(err, objstore.ErrNotFound) {
		return Claim{}, nil
	}
	if err != nil {
		return Claim{}, fmt.Errorf("reading %s in %s: %w", prefix+ClaimName, store, err)
	}
	claim, err := decodeClaim(text)
	if err != nil {
		return Claim{Lease: DefaultLease, Version: version}, fmt.Errorf("%w: %s in %s: %v", ErrUnreadable, prefix+ClaimName, store, err)
	}
	claim.Version = version
	return claim, nil
}

// Replace makes a cluster the owner if the prefix still has the claim old, and returns the claim that the prefix has afterwards.
// Brokers of the former owner may begin writes and deletions for another old.Lease.
func Replace(ctx context.Context, store objstore.Store, prefix string, old Claim, cluster Cluster, lease time.Duration) (Claim, error) {
	wanted := Claim{Cluster: cluster, Since: time.Now(), Lease: min(lease, maxLease)}
	writeErr := store.Swap(ctx, prefix+ClaimName, wanted.encode(), old.Version)

	// Only reading tells who has won: the answer may have been lost, or another broker of the same cluster may have been first.
	claim, err := Read(ctx, store, prefix)
	if err == nil && claim.Cluster == cluster {
		return claim, nil
	}
	if writeErr != nil && !errors.Is(writeErr, objstore.ErrChanged) {
		return Claim{}, fmt.Errorf("writing %s in %s: %w", prefix+ClaimName, store, writeErr)
	}
	if err != nil {
		return Claim{}, err
	}
	if claim.Free() {
		return Claim{}, fmt.Errorf("%s in %s was written, but the store does not have it", prefix+ClaimName, store)
	}
	return claim, NotOwnedError(store, prefix, claim)
}

// NotOwnedError returns the ErrNotOwner for a claim of another cluster.
func NotOwnedError(store objstore.Store, prefix string, claim Claim) error {
	return fmt.Errorf("%w: %s in %s names %s, since %s", ErrNotOwner, prefix+ClaimName, store, claim.Cluster, claim.Since.UTC().Format(time.RFC3339))
}
