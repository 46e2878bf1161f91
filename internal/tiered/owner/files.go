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

// The clone of a stopped cluster has the current token, and no writer answers its application. It
// differs from the original only in the identity of its files, because cp, tar and rsync create new
// inodes. So a new process replaces silent writers only if it runs on the files of a former writer.
// Any other process waits to be admitted by a writer or by the operator, who alone knows whether
// the cluster has moved.

// AnyDirectoriesName is the key, relative to the prefix, of a marker object. If it exists, brokers
// skip the check that their log directories are the originals and not copies.
const AnyDirectoriesName = Folder + "any-directories"

// These cases of ErrBehind also occur if the original cluster has merely moved.
var (
	ErrCopiedFiles error = &specialError{
		ErrBehind, "the log directories of this broker are copies or new, and no broker of the owner admits it",
	}
	ErrElsewhere error = &specialError{
		ErrBehind, "this broker has a new address, and another machine or mount, so it may run on a snapshot of its volumes",
	}
)

// Files identifies some files in a process's log directories by inode and creation time, encoded as
// text.
type Files string

const originFormat = "%d.%d"

// FilesOf encodes file origins as Files.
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

// overlaps reports whether f and other have a file in common. One match is enough, because disks
// are replaced one at a time.
func (f Files) overlaps(other Files) bool {
	return slices.ContainsFunc(f.origins(), func(o vfs.Origin) bool { return slices.ContainsFunc(other.origins(), o.Same) })
}

// checkFiles returns nil if the claim lists a former writer with this broker's id and files, and
// with either the same address or a common entry in Places.
func (e *Evidence) checkFiles(ctx context.Context, claim Claim) error {
	// Skip the check if a broker of this cluster that was downgraded to an older release already
	// uses the store, because that broker cannot grant write access to this process.
	// checkOlderRelease verifies that the downgraded broker is really running.
	if e.hasRolledBackWriter(claim) {
		return nil
	}
	refusal := ErrCopiedFiles
	for _, w := range claim.writers {
		// w.Files is empty if all disks of that broker hung when it started.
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

// checkAgeOfFiles is like checkFiles, but handles an older release, which records no files in the
// claim. If all files were created after the cluster's last backup, they must be copies.
func (e *Evidence) checkAgeOfFiles(ctx context.Context, lastBackup time.Time) error {
	limit := lastBackup
	if limit.Nanosecond() == 0 {
		limit = limit.Add(time.Second) // the store has truncated the time to whole seconds
	}
	mayBeOlder := func(o vfs.Origin) bool { return o.BornNs <= limit.UnixNano() }
	if lastBackup.IsZero() || slices.ContainsFunc(e.Self.Files.origins(), mayBeOlder) {
		return nil
	}
	return e.refuseCopy(ctx, ErrCopiedFiles, "gregor tiered claim --own-topics --force --execute")
}

func (e *Evidence) refuseCopy(ctx context.Context, refusal error, remedy string) error {
	_, _, err := e.Bucket.Store().Load(ctx, e.Bucket.Prefix()+AnyDirectoriesName)
	if errors.Is(err, objstore.ErrNotFound) {
		return fmt.Errorf("%w; start the other brokers, or if the whole cluster has moved here for good, run %s", refusal, remedy)
	}
	return err
}
