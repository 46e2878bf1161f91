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

// Folder is the folder in the store for all objects other than segments. Its path is relative to
// the configured key prefix. It cannot collide with a topic's folder, whose name ends with the
// topic id.
const Folder = "gregor/"

// ClaimName is the key of the object that names the cluster which owns a prefix of the store. It is
// relative to that prefix.
const ClaimName = Folder + "owner.json"

// ClustersFolder has one subfolder for each cluster. A subfolder holds the cluster's backups, and
// markers such as [RestoredName]. The path is relative to the configured key prefix.
const ClustersFolder = Folder + "clusters/"

// A restore writes these marker objects into the folder of the new cluster.
const (
	// RestoredName is the name of a marker object that exists if the cluster was restored from
	// another cluster's remote store, and took that store over. The restore may have left topics
	// out. So if the marked cluster's backup lacks a topic, that does not prove that the topic was
	// deleted.
	RestoredName = "restored"
	// ReadOnlyName is the name of a marker object that exists if the cluster was restored with
	// --read-only. A cluster with this marker must not become the owner of the remote store.
	ReadOnlyName = "read-only"
)

const (
	// maxApplicants limits the pending requests for write access in gregor/owner.json. They pile up
	// if brokers keep crashing before their request is granted.
	maxApplicants = 1000
	// maxLease limits how long a broker may rely on gregor/owner.json without reading it again. So
	// a restore waits at most this long for the former owner to notice the takeover.
	maxLease = time.Minute
)

// These errors explain why gregor/owner.json does not allow a process to write to the store.
var (
	ErrNotOwner   = errors.New("another cluster owns this place in the store")
	ErrUnreadable = errors.New("the object that names the owner cannot be read")
	// ErrBehind means that this cluster has the same ids as the cluster that owns the store, but is
	// a clone of it or has lost its recent state. It wraps ErrNotOwner.
	ErrBehind error = &specialError{
		ErrNotOwner, "the store has gone on without this cluster, which is a copy, or has lost its newest state",
	}
	// ErrWaiting means that the broker may not write to the store yet. It is still checking whether
	// a clone of its cluster, with the same ids, uses the store. The caller should try again later.
	// ErrWaiting wraps ErrNotYet.
	ErrWaiting error = &specialError{ErrNotYet, "this broker waits to see whether other brokers with the ids of its cluster use the store"}

	errNotAdmitted error = &specialError{ErrBehind, "the brokers that write to the store do not know this one, which may be a copy"}
	errNoToken     error = &specialError{
		ErrBehind, "gregor 0.3.0 has written " + ClaimName + ", which does not show whether this cluster is the owner or a copy of it; " +
			"if it is the owner, run " + claimCommand,
	}
)

// claimCommand lets a cluster that knows all segments of its store write there again.
const claimCommand = "gregor tiered claim --own-topics --execute"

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

// Key returns the key of the named object in the cluster's subfolder of [ClustersFolder].
func (c Cluster) Key(prefix, name string) string {
	return prefix + ClustersFolder + c.MetadataTopic.String() + "/" + name
}

// Claim is the content of the object gregor/owner.json. It names the cluster that owns a prefix of
// the store, and the broker processes that may write below that prefix.
type Claim struct {
	Cluster Cluster
	Since   time.Time
	// Lease is how long a broker may rely on gregor/owner.json before it must read it again.
	Lease time.Duration
	// Version is the store's version of gregor/owner.json, for conditional writes. It is empty if
	// that object does not exist.
	Version string
	// Token identifies a recent record in the owner's __remote_log_metadata. A clone of the cluster
	// that was made earlier lacks this record. Token is zero if release 0.3.0 wrote the object.
	Token catalog.Token

	moved time.Time // when Token was last replaced
	// revision grows with each write. The store may compute Version as a hash of the content, so
	// two writes must never have the same content.
	revision   int64
	writers    []Process // for each broker, the last process that was given write access
	applicants []Process
}

// Process is one run of a broker.
type Process struct {
	Broker      int32
	Incarnation metadata.UUID // incarnation id in the broker's registration
	Address     string        // one of the broker's advertised addresses
	Files       Files
	Places      Places

	stopped bool // the process had write access to the store, but no longer has
}

// HasWriters reports whether gregor/owner.json lists a broker process that may still write to the
// store.
func (c Claim) HasWriters() bool {
	return slices.ContainsFunc(c.writers, func(p Process) bool { return !p.stopped })
}

// HadWriters reports whether gregor/owner.json lists any broker process that has or had write
// access. Tools write gregor/owner.json without this list, so the result is false until the first
// broker adds itself.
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

// HasAllBrokersOf reports whether every broker in the image is listed in gregor/owner.json as a
// current or former writer to the store. Brokers are matched by incarnation id.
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

// answered decides the pending requests of broker processes for write access to the store, and
// returns the updated content of gregor/owner.json. A process gets access if it is registered in
// the cluster. The other requests are dropped.
func (c Claim) answered(registered func(Process) bool) Claim {
	for _, p := range c.applicants {
		if registered(p) {
			c = c.withWriter(p)
		}
	}
	c.applicants = nil
	return c
}

// Free reports whether gregor/owner.json is missing, so that no cluster owns the prefix.
func (c Claim) Free() bool { return c.Version == "" }

// Read reads gregor/owner.json, which names the cluster that owns a prefix of the store. If that
// object is malformed, the error is ErrUnreadable, and the result can still be passed to Replace to
// overwrite it.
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

// write replaces gregor/owner.json if the object's version in the store is still claim.Version.
// Otherwise it returns objstore.ErrChanged.
func write(ctx context.Context, store objstore.Store, prefix string, claim Claim) error {
	claim.revision++
	err := store.Swap(ctx, prefix+ClaimName, claim.encode(), claim.Version)
	if err != nil {
		return fmt.Errorf("writing %s in %s: %w", prefix+ClaimName, store, err)
	}
	return nil
}

// Replace makes the given cluster the owner of a prefix of the store, by overwriting
// gregor/owner.json. The caller passes the content that it has read earlier, and nothing is written
// if the object has changed since. The token must identify a record in the new owner's
// __remote_log_metadata. Replace returns the object's resulting content, even if the error is
// ErrNotOwner.
//
// The new content keeps old.Lease, which says how long the former owner's brokers may take to
// notice the change. Until then they may still begin writes and deletions.
func Replace(ctx context.Context, store objstore.Store, prefix string, old Claim, cluster Cluster, token catalog.Token) (Claim, error) {
	wanted := Claim{Cluster: cluster, Since: time.Now(), Lease: old.Lease, Version: old.Version, Token: token, revision: old.revision}
	wanted.moved = wanted.Since
	if old.Free() {
		wanted.Lease = DefaultLease
	}
	writeErr := write(ctx, store, prefix, wanted)

	// Read gregor/owner.json back, because the write might have succeeded even if it returned an
	// error. Recognize this write by its Since timestamp. Comparing the Token field would not work,
	// because the new owner's brokers may already have changed it.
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

// NotOwnedError returns an error that wraps ErrNotOwner, and says which other cluster owns the
// prefix according to gregor/owner.json.
func NotOwnedError(store objstore.Store, prefix string, claim Claim) error {
	return fmt.Errorf("%w: %s in %s names %s, since %s",
		ErrNotOwner, prefix+ClaimName, store, claim.Cluster, claim.Since.UTC().Format(time.RFC3339))
}

// BehindError returns an error that wraps ErrBehind. It says that gregor/owner.json refers to a
// record in __remote_log_metadata that this cluster does not have, or to none at all.
func BehindError(store objstore.Store, prefix string, claim Claim) error {
	if claim.Token.IsZero() {
		return errNoToken
	}
	return fmt.Errorf("%w: %s in %s names %s, which this cluster does not have", ErrBehind, prefix+ClaimName, store, claim.Token)
}
