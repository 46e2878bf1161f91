package archive

import (
	"context"
	"strings"
	"time"
)

// A restore leaves an empty object in the archive until it has ended, so that a prune keeps its
// generation.

const restoresFolder = "restores/"

// RestoreNoteAge is how long the note of a restore counts. A restore that was given up, or that may
// not delete in the store, never removes it.
const RestoreNoteAge = 30 * 24 * time.Hour

func (a *Archive) restoreKey(e Entry, clusterID string) string {
	return a.prefix + Folder + restoresFolder + e.Checksum + "_" + ClusterWord(clusterID)
}

// BeginRestore stores or renews the note that a generation is being restored into a cluster.
func (a *Archive) BeginRestore(ctx context.Context, e Entry, clusterID string) error {
	return a.putEmpty(ctx, a.restoreKey(e, clusterID))
}

// EndRestore deletes the note of [Archive.BeginRestore].
func (a *Archive) EndRestore(ctx context.Context, e Entry, clusterID string) error {
	return a.Delete(ctx, []string{a.restoreKey(e, clusterID)})
}

// BeingRestored returns the checksums of the generations that have the note of a restore.
func (a *Archive) BeingRestored(ctx context.Context) (checksums []string, _ error) {
	for object, err := range a.list(ctx, restoresFolder) {
		if err != nil {
			return nil, err
		}
		if time.Since(object.Modified) < RestoreNoteAge {
			checksum, _, _ := strings.Cut(object.Key, "_")
			checksums = append(checksums, checksum)
		}
	}
	return checksums, nil
}

// DropOldRestores deletes the notes that no longer count.
func (a *Archive) DropOldRestores(ctx context.Context) error {
	return a.dropBefore(ctx, restoresFolder, time.Now().Add(-RestoreNoteAge))
}
