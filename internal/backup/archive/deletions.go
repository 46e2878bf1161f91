package archive

import (
	"bytes"
	"context"
	"crypto/rand"
	"strings"
	"time"

	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/packed"
)

// A prune and a backup take no lock, so each writes before it reads. A prune announces the pieces
// that it wants to delete, and then looks for new generations. A backup writes its generation, and
// then reads the announcements, and after them the listing of the pieces. So either the prune sees
// the generation, or the backup sees that a piece is announced or gone. Nobody waits for the other.

const deletionsFolder = "deletions/"

// Deletion names the offsets of a piece that a prune may delete at any moment.
type Deletion struct {
	Chain   Chain `json:"chain"`
	Offsets Range `json:"offsets"`
}

// Announce stores deletions, and returns the key of the announcement. The caller deletes that key
// once it has done them.
func (a *Archive) Announce(ctx context.Context, deletions []Deletion) (key string, _ error) {
	content, err := packed.Encode(deletions)
	if err != nil {
		return "", err
	}
	key = a.prefix + Folder + deletionsFolder + packed.Checksum(content) + "_" + rand.Text() + packed.Suffix
	return key, inventory.Retry(ctx, func() error { return a.store.Put(ctx, key, bytes.NewReader(content), int64(len(content))) })
}

// Announced returns the offsets of each chain that a prune may be deleting.
func (a *Archive) Announced(ctx context.Context) (map[Chain][]Range, error) {
	decode := func(content []byte) (*[]Deletion, error) {
		deletions := new([]Deletion)
		return deletions, packed.Decode(content, deletions)
	}
	announced := map[Chain][]Range{}
	for object, err := range a.list(ctx, deletionsFolder) {
		if err != nil {
			return nil, err
		}
		checksum, _, _ := strings.Cut(object.Key, "_")
		deletions, err := packed.ReadChecked(ctx, a.store, a.prefix+Folder+deletionsFolder+object.Key, checksum, decode)
		if IsLost(err) {
			continue // The prune has ended, so a listing shows what it has deleted.
		}
		if err != nil {
			return nil, err
		}
		for _, d := range *deletions {
			announced[d.Chain] = append(announced[d.Chain], d.Offsets)
		}
	}
	return announced, nil
}

// DropAnnouncements deletes the announcements that killed prunes have left before a time.
func (a *Archive) DropAnnouncements(ctx context.Context, before time.Time) error {
	return a.dropBefore(ctx, deletionsFolder, before)
}

// dropBefore deletes the objects in a folder that were written before a time.
func (a *Archive) dropBefore(ctx context.Context, folder string, before time.Time) error {
	var keys []string
	for object, err := range a.list(ctx, folder) {
		if err != nil {
			return err
		}
		if object.Modified.Before(before) {
			keys = append(keys, a.prefix+Folder+folder+object.Key)
		}
	}
	return a.Delete(ctx, keys)
}
