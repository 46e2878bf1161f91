package owner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/objstore"
)

// The copy of a stopped cluster has the token, and no writer answers it. Only its files are not those of the original: cp, tar and rsync
// make new ones. So a new process replaces silent writers only if it runs on the files of one of them. Any other waits for a writer to
// admit it, or for the operator, who alone knows whether the cluster has moved.

// AnyDirectoriesName follows the prefix in the key of an object that switches this comparison off. Its content does not matter.
const AnyDirectoriesName = Folder + "any-directories"

// Cases of ErrBehind for a cluster that may only have moved.
var (
	ErrCopiedFiles error = &specialError{ErrBehind, "the log directories of this broker are copies or new, and no broker of the owner admits it"}
	ErrElsewhere   error = &specialError{ErrBehind, "this broker has a new address, and another machine or mount, so it may run on a snapshot of its volumes"}
)

// Files has the origins of some files in the log directories of a process, as text.
type Files string

const originFormat = "%d.%d"

// FilesOf returns the Files with some origins.
func FilesOf(origins ...vfs.Origin) Files {
	var texts []string
	for _, o := range origins {
		texts = append(texts, fmt.Sprintf(originFormat, o.Inode, o.BornNs))
	}
	return Files(strings.Join(texts, " "))
}

func (f Files) origins() (all []vfs.Origin) {
	for text := range strings.FieldsSeq(string(f)) {
		var o vfs.Origin
		if _, err := fmt.Sscanf(text, originFormat, &o.Inode, &o.BornNs); err == nil {
			all = append(all, o)
		}
	}
	return all
}

// overlaps reports whether a file is in both. One is enough, because disks are replaced one by one.
func (f Files) overlaps(other Files) bool {
	return slices.ContainsFunc(f.origins(), func(o vfs.Origin) bool { return slices.ContainsFunc(other.origins(), o.Same) })
}

// checkFiles returns nil if this broker was a writer on the same files, and with the same address or in the same place.
func (e *Evidence) checkFiles(ctx context.Context, claim Claim) error {
	// A broker that was rolled back admits nobody, and already uses the store for this cluster. checkOlderRelease makes sure that it runs.
	if e.hasRolledBackWriter(claim) {
		return nil
	}
	refusal := ErrCopiedFiles
	for _, w := range claim.writers {
		// A writer lists no files if all its disks hung at its start.
		if w.Broker != e.Self.Broker || w.Files != "" && !w.Files.overlaps(e.Self.Files) {
			continue
		}
		if w.Address == e.Self.Address || w.Places.overlaps(e.Self.Places) {
			return nil
		}
		refusal = fmt.Errorf("%w (it was at %s)", ErrElsewhere, w.Address)
	}
	return e.refuseCopy(ctx, refusal, "gregor tiered claim --own-topics --execute")
}

// checkAgeOfFiles is checkFiles for the claim of an older release, which lists none. Files that were all made after the cluster's last
// backup are not those of a broker that wrote it.
func (e *Evidence) checkAgeOfFiles(ctx context.Context, lastBackup time.Time) error {
	limit := lastBackup
	if limit.Nanosecond() == 0 {
		limit = limit.Add(time.Second) // the store has rounded it down
	}
	mayBeOlder := func(o vfs.Origin) bool { return o.BornNs <= limit.UnixNano() }
	if lastBackup.IsZero() || slices.ContainsFunc(e.Self.Files.origins(), mayBeOlder) {
		return nil
	}
	return e.refuseCopy(ctx, ErrCopiedFiles, "gregor tiered claim --own-topics --force --execute")
}

func (e *Evidence) refuseCopy(ctx context.Context, refusal error, wayOut string) error {
	_, _, err := e.Bucket.Store().Load(ctx, e.Bucket.Prefix()+AnyDirectoriesName)
	if errors.Is(err, objstore.ErrNotFound) {
		return fmt.Errorf("%w; start the other brokers, or if the whole cluster has moved here for good, run %s", refusal, wayOut)
	}
	return err
}
