package owner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/objstore"
)

// A clone is a cluster started from copies of another cluster's log directories. It must not write
// to the original's remote store. While the original is stopped, a clone is hard to detect: the
// clone's data is up to date, and no broker of the original can object. Only the inode numbers
// differ, because cp, tar and rsync create new files.
//
// A broker with write access to the store is called a writer. Normally a running writer grants
// access to a starting broker. If no writer responds, the starting broker may take over only if its
// files have the inodes that a writer has recorded. Otherwise it waits for a writer or the operator
// to grant access. Only the operator knows whether the files were copied to clone the cluster or to
// move it.

// AnyDirectoriesName is the name of a marker object in the remote store, below the cluster's key
// prefix. If the object exists, brokers do not check whether their log directories are copies.
const AnyDirectoriesName = Folder + "any-directories"

// These errors mean that the broker may belong to a clone of the cluster that owns the remote
// store. They also occur if the original cluster was moved to other disks or machines. For both,
// errors.Is(err, ErrBehind) is true.
var (
	ErrCopiedFiles error = &specialError{
		ErrBehind, "the log directories of this broker are copies or new, and no broker of the owner admits it",
	}
	ErrElsewhere error = &specialError{
		ErrBehind, "this broker has a new address, and another machine or mount, so it may run on a snapshot of its volumes",
	}
)

// Files holds the inode numbers and creation times of a few files in a broker's log directories, as
// text. They distinguish the directories from copies of them.
type Files string

const originFormat = "%d.%d"

// FilesOf encodes the inode numbers and creation times of files as text.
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

// overlaps reports whether f and other have a file in common. One shared file is enough to
// recognize a broker, which may have had some of its disks replaced.
func (f Files) overlaps(other Files) bool {
	return slices.ContainsFunc(f.origins(), func(o vfs.Origin) bool { return slices.ContainsFunc(other.origins(), o.Same) })
}

// checkFiles returns nil if this broker runs on its original log directories, and not on a clone.
// gregor/owner.json (the claim argument) must list an earlier process with the same broker id and
// the same files. That process must also have had the same address, or the same machine or mount.
func (e *Evidence) checkFiles(ctx context.Context, claim Claim) error {
	refusal := ErrCopiedFiles
	for _, w := range claim.writers {
		// Look for this broker's entry with the same files. An entry has no files to compare if all
		// of the broker's disks hung when it started.
		if w.Broker != e.Self.Broker || w.Files != "" && !w.Files.overlaps(e.Self.Files) {
			continue
		}
		if w.Address == e.Self.Address || w.Places.overlaps(e.Self.Places) {
			return nil
		}
		refusal = fmt.Errorf("%w (it was at %s)", ErrElsewhere, w.Address)
	}
	return e.refuseCopy(ctx,
		fmt.Errorf("%w; start the other brokers, or if the whole cluster has moved here for good, run %s", refusal, claimCommand))
}

// refuseCopy returns the refusal, unless the store has the marker [AnyDirectoriesName].
func (e *Evidence) refuseCopy(ctx context.Context, refusal error) error {
	_, _, err := e.Bucket.Store().Load(ctx, e.Bucket.Prefix()+AnyDirectoriesName)
	if errors.Is(err, objstore.ErrNotFound) {
		return refusal
	}
	return err
}
