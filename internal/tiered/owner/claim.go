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

// Folder contains all objects that are not segments of topics, relative to the prefix. It cannot
// collide with a topic's folder, whose name ends with the topic id.
const Folder = "gregor/"

// ClaimName is the key of the claim, relative to the prefix.
const ClaimName = Folder + "owner.json"

// ClustersFolder has one subfolder for each cluster, with the cluster's backup and marker objects.
// It is relative to the prefix.
const ClustersFolder = Folder + "clusters/"

// A restore writes these marker objects into the folder of the new cluster.
const (
	// RestoredName marks a cluster that took the prefix over. A topic that is missing from its
	// backup was not necessarily deleted.
	RestoredName = "restored"
	// ReadOnlyName marks a cluster that must not claim the prefix.
	ReadOnlyName = "read-only"
)

const (
	// maxApplicants limits the size of the claim if brokers keep crashing before they are admitted.
	maxApplicants = 1000
	// maxLease is the longest lease that a claim may have, and so the longest that a restore waits.
	maxLease = time.Minute
)

// These errors explain why the claim does not allow a process to write.
var (
	ErrNotOwner   = errors.New("another cluster owns this place in the store")
	ErrUnreadable = errors.New("the object that names the owner cannot be read")
	// ErrBehind is a case of ErrNotOwner: the cluster has the owner's ids, but is a clone or has
	// lost recent state.
	ErrBehind error = &specialError{
		ErrNotOwner, "the store has gone on without this cluster, which is a copy, or has lost its newest state",
	}
	// ErrWaiting is a case of ErrNotYet that resolves without an operator.
	ErrWaiting error = &specialError{ErrNotYet, "this broker waits to see whether other brokers with the ids of its cluster use the store"}

	errNotAdmitted error = &specialError{ErrBehind, "the brokers that write to the store do not know this one, which may be a copy"}
)

// specialError matches a more general error in errors.Is, but has its own message.
type specialError struct {
	general error
	text    string
}

func (e *specialError) Error() string { return e.text }
func (e *specialError) Unwrap() error { return e.general }

// Cluster is the identity of a cluster in the store. The cluster id alone is not unique, because
// operators often format a new cluster with the old cluster's id.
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

// Claim is the content of the object gregor/owner.json. It names the cluster that owns a prefix of
// the store, and the broker processes that may write below that prefix.
type Claim struct {
	Cluster Cluster
	Since   time.Time
	// Lease is the longest time for which a broker acts on the claim without reading it again.
	Lease time.Duration
	// Version is the store's version of the claim object. It is empty if the prefix is unclaimed.
	Version string
	// Token identifies a record in the owner's catalog. It is zero if an older release wrote the
	// claim.
	Token catalog.Token

	moved      time.Time // when Token was last replaced
	revision   int64     // makes each write unique, because Version may be a hash of the content
	writers    []Process // the most recently admitted process of each broker
	applicants []Process
}

// Process is one run of a broker.
type Process struct {
	Broker      int32
	Incarnation metadata.UUID // incarnation id in the broker's registration
	Address     string        // one of the broker's advertised addresses
	Files       Files
	Places      Places

	stopped bool // the process was a writer, but may no longer write
}

// HasWriters reports whether the claim lists a writer that is not marked as stopped.
func (c Claim) HasWriters() bool {
	return slices.ContainsFunc(c.writers, func(p Process) bool { return !p.stopped })
}

// HadWriters reports whether the claim lists any writer, running or stopped. It is false for a
// claim that a tool or an older release wrote, until the first broker adds itself.
func (c Claim) HadWriters() bool { return len(c.writers) > 0 }

// HasApplicants reports whether a process has requested write access, and is waiting to be admitted
// or refused.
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

// HasAllBrokersOf reports whether the claim lists the registered process of every broker as a
// running or stopped writer.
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

// answered returns the claim with all pending requests for write access decided: applicants that
// are registered in the cluster become writers, and the other applicants are removed.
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

// Read returns the claim of a prefix. If the error is ErrUnreadable, the returned claim can still
// be passed to Replace.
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

// write stores a claim if the stored object still has claim.Version. Otherwise it returns
// objstore.ErrChanged.
func write(ctx context.Context, store objstore.Store, prefix string, claim Claim) error {
	claim.revision++
	err := store.Swap(ctx, prefix+ClaimName, claim.encode(), claim.Version)
	if err != nil {
		return fmt.Errorf("writing %s in %s: %w", prefix+ClaimName, store, err)
	}
	return nil
}

// Replace makes cluster the owner, if old is still the current claim. token must be in that
// cluster's catalog. Replace returns the resulting claim, even with ErrNotOwner. The former owner's
// brokers may begin writes and deletions for another old.Lease, so the new claim keeps that lease.
func Replace(ctx context.Context, store objstore.Store, prefix string, old Claim, cluster Cluster, token catalog.Token) (Claim, error) {
	wanted := Claim{Cluster: cluster, Since: time.Now(), Lease: old.Lease, Version: old.Version, Token: token, revision: old.revision}
	wanted.moved = wanted.Since
	if old.Free() {
		wanted.Lease = DefaultLease
	}
	writeErr := write(ctx, store, prefix, wanted)

	// The response may have been lost, so read the claim to learn the outcome. Compare Since,
	// because the new owner may already have replaced the token.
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
	return fmt.Errorf("%w: %s in %s names %s, since %s",
		ErrNotOwner, prefix+ClaimName, store, claim.Cluster, claim.Since.UTC().Format(time.RFC3339))
}

// BehindError returns the ErrBehind for a claim whose token the cluster lacks.
func BehindError(store objstore.Store, prefix string, claim Claim) error {
	return fmt.Errorf("%w: %s in %s names %s, which this cluster does not have", ErrBehind, prefix+ClaimName, store, claim.Token)
}
