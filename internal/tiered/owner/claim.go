package owner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/catalog"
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
	// maxApplicants bounds the claim while brokers crash again and again before they are admitted.
	maxApplicants = 1000
	// maxLease is the longest lease that a claim may have, and so the longest that a restore waits.
	maxLease = time.Minute
)

// Errors of claims.
var (
	ErrNotOwner   = errors.New("another cluster owns this place in the store")
	ErrUnreadable = errors.New("the object that names the owner cannot be read")
	// ErrBehind is the ErrNotOwner of a cluster that has the ids of the owner.
	ErrBehind error = &specialError{ErrNotOwner, "the store has gone on without this cluster, which is a copy, or has lost its newest state"}
	// ErrWaiting is an ErrNotYet that ends by itself.
	ErrWaiting error = &specialError{ErrNotYet, "this broker waits to see whether other brokers with the ids of its cluster use the store"}

	errNotAdmitted error = &specialError{ErrBehind, "the brokers that write to the store do not know this one, which may be a copy"}
)

// specialError is a case of another error, with a text of its own.
type specialError struct {
	general error
	text    string
}

func (e *specialError) Error() string { return e.text }
func (e *specialError) Unwrap() error { return e.general }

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
	// Token is in the owner's catalog. It is zero if an older release has written the claim.
	Token catalog.Token

	moved      time.Time // when the token last did
	revision   int64     // rises with each write, because a version may depend only on the content
	writers    []Process // the last one of each broker
	applicants []Process
}

// Process is one run of a broker.
type Process struct {
	Broker      int32
	Incarnation metadata.UUID // of its registration
	Address     string        // one that it advertises
	Files       Files
	Places      Places

	stopped bool // it was a writer
}

// HasWriters reports whether a process may still write.
func (c Claim) HasWriters() bool {
	return slices.ContainsFunc(c.writers, func(p Process) bool { return !p.stopped })
}

// HadWriters reports whether a process has become a writer since a tool or an older release wrote the claim.
func (c Claim) HadWriters() bool { return len(c.writers) > 0 }

// HasApplicants reports whether a process waits for the answer of the writers.
func (c Claim) HasApplicants() bool { return len(c.applicants) > 0 }

func (c Claim) describeWriters() string {
	var names []string
	for _, p := range c.writers {
		if !p.stopped {
			names = append(names, fmt.Sprintf("broker %d at %s", p.Broker, p.Address))
		}
	}
	return strings.Join(names, ", ")
}

// HasAllBrokersOf reports whether the last process of each registered broker is a writer, or was one until it stopped.
func (c Claim) HasAllBrokersOf(image *metadata.Image) bool {
	for b := range image.Brokers() {
		if !slices.ContainsFunc(c.writers, func(p Process) bool { return p.Incarnation == b.Incarnation }) {
			return false
		}
	}
	return true
}

func (c Claim) withApplicant(p Process) Claim {
	c.applicants = append(slices.Clone(c.applicants[max(len(c.applicants)+1-maxApplicants, 0):]), p)
	return c
}

func (c Claim) withWriter(p Process) Claim {
	others := slices.DeleteFunc(slices.Clone(c.writers), func(w Process) bool { return w.Broker == p.Broker })
	c.writers = append(others, p)
	return c
}

func (c Claim) withStopped(which func(Process) bool) Claim {
	c.writers = slices.Clone(c.writers)
	for i, p := range c.writers {
		c.writers[i].stopped = p.stopped || which(p)
	}
	return c
}

// answered admits the applicants that are registered in this cluster, and removes the others.
func (c Claim) answered(registered func(Process) bool) Claim {
	for _, p := range c.applicants {
		if registered(p) {
			c = c.withWriter(p)
		}
	}
	c.applicants = nil
	return c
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

// write stores a claim if the prefix still has its Version. Error: objstore.ErrChanged.
func write(ctx context.Context, store objstore.Store, prefix string, claim Claim) error {
	claim.revision++
	err := store.Swap(ctx, prefix+ClaimName, claim.encode(), claim.Version)
	if err != nil {
		return fmt.Errorf("writing %s in %s: %w", prefix+ClaimName, store, err)
	}
	return nil
}

// Replace makes the cluster that has a token the owner, if the prefix still has the claim old. It returns the claim that the prefix has
// afterwards, also with ErrNotOwner. Brokers of the former owner may begin writes and deletions for another old.Lease, which the new claim keeps.
func Replace(ctx context.Context, store objstore.Store, prefix string, old Claim, cluster Cluster, token catalog.Token) (Claim, error) {
	wanted := Claim{Cluster: cluster, Since: time.Now(), Lease: old.Lease, Version: old.Version, Token: token, revision: old.revision}
	wanted.moved = wanted.Since
	if old.Free() {
		wanted.Lease = DefaultLease
	}
	writeErr := write(ctx, store, prefix, wanted)

	// Only reading tells who has won, because the answer may have been lost. The new owner may have moved the token already.
	claim, err := Read(ctx, store, prefix)
	if err == nil && claim.Cluster == cluster && claim.Since.Equal(wanted.Since) {
		return claim, nil
	}
	if writeErr != nil && !errors.Is(writeErr, objstore.ErrChanged) {
		return Claim{}, writeErr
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

// BehindError returns the ErrBehind for a claim whose token the cluster lacks.
func BehindError(store objstore.Store, prefix string, claim Claim) error {
	return fmt.Errorf("%w: %s in %s names %s, which this cluster does not have", ErrBehind, prefix+ClaimName, store, claim.Token)
}
