package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered/owner"
	"gregor/internal/tiered/packed"
)

const (
	generationsFolder = owner.Folder + "generations/"

	// The object key of each [Generation] ends with a label. A record of data loss has lossLabel. A
	// backup that refers to a stored copy of the registry's schemas has the id of that copy. Any
	// other backup has plainLabel.
	plainLabel = "plain"
	lossLabel  = "loss"
)

// TimeText formats a time for the option --at of a restore. It includes milliseconds, so that it
// selects exactly one backup version.
func TimeText(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

// Generation identifies an immutable object in the remote store: either one version of a broker's
// backup [File], or a record of data loss ([Loss]).
//
// All its fields are encoded in the object key, so generations can be selected and pruned without
// downloading them. The key includes a checksum of the content. So different contents never
// overwrite each other, even if a broker repeats a number and a time.
type Generation struct {
	Cluster metadata.UUID
	Broker  int32
	// Number increases with each backup version that the broker stores, even if its clock jumps
	// back. A record of data loss ([Loss]) shares its number with the backup version that follows
	// it.
	Number int64
	// At is the time of the backup, in whole milliseconds. If this Generation describes a [Loss],
	// At is the time of the last backup that still includes the lost data.
	At time.Time

	checksum string
	label    string
}

func labelOf(f *File) string {
	if f.Schemas == nil {
		return plainLabel
	}
	return metadata.UUID(f.Schemas.Segment).String()
}

func (g Generation) isLoss() bool { return g.label == lossLabel }

// Key returns the object key of this backup version in the remote store.
func (g Generation) Key(prefix string) string {
	return fmt.Sprintf("%s%s%s/%s%d/%012d_%s_%s_%s%s",
		prefix, generationsFolder, g.Cluster, namePrefix, g.Broker, g.Number,
		g.At.UTC().Format(packed.KeyTime), g.checksum, g.label, nameSuffix)
}

func parseGeneration(prefix, key string) (g Generation, ok bool) {
	path := strings.Split(strings.TrimPrefix(key, prefix+generationsFolder), "/")
	parts := strings.SplitN(strings.TrimSuffix(path[len(path)-1], nameSuffix), "_", 4)
	if len(path) != 3 || len(parts) != 4 {
		return g, false
	}
	// Parse errors can be ignored, because the result is formatted again and compared with key.
	broker, _ := strconv.ParseInt(strings.TrimPrefix(path[1], namePrefix), 10, 32)
	g = Generation{Broker: int32(broker), checksum: parts[2], label: parts[3]}
	g.Cluster, _ = ident.ParseUUID(path[0])
	g.Number, _ = strconv.ParseInt(parts[0], 10, 64)
	g.At, _ = time.Parse(packed.KeyTime, parts[1])
	return g, g.Key(prefix) == key
}

// series lists the stored backup versions and Loss records of one broker, both sorted by number.
type series struct {
	files, losses []Generation
}

// listGenerations lists the backup versions and the records of data loss in the store, by cluster
// id and broker id. The folder argument restricts the listing to one cluster, unless it is empty.
func listGenerations(ctx context.Context, store objstore.Store, prefix, folder string) (map[metadata.UUID]map[int32]series, error) {
	all := map[metadata.UUID]map[int32]series{}
	for object, err := range objstore.List(ctx, store, prefix+generationsFolder+folder) {
		if err != nil {
			return nil, fmt.Errorf("listing %s: %w", store, err)
		}
		g, ok := parseGeneration(prefix, object.Key)
		if !ok {
			continue
		}
		if all[g.Cluster] == nil {
			all[g.Cluster] = map[int32]series{}
		}
		s := all[g.Cluster][g.Broker]
		if g.isLoss() {
			s.losses = append(s.losses, g)
		} else {
			s.files = append(s.files, g)
		}
		all[g.Cluster][g.Broker] = s
	}
	return all, nil
}

// at returns the newest backup version that was written at or before t.
//
// To get the state from before a data loss, the caller passes the time of the last good backup
// (Loss.Before). That time comes from the clock of the partition's old leader. A new leader may
// have a slower clock, so a backup that it wrote after the loss can seem older than t. Backups from
// after the loss are therefore excluded by their sequence numbers.
func (s series) at(t time.Time) (g Generation, found bool) {
	earlier := slices.DeleteFunc(slices.Clone(s.files), func(g Generation) bool {
		return g.At.After(t) || slices.ContainsFunc(s.losses, func(l Generation) bool { return l.At.Equal(t) && l.Number <= g.Number })
	})
	if len(earlier) == 0 {
		return g, false
	}
	return slices.MaxFunc(earlier, func(a, b Generation) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Number, b.Number)) }), true
}

// lastNumber returns the sequence number of the newest backup version, or 0 if there is none.
func (s series) lastNumber() int64 {
	if len(s.files) == 0 {
		return 0
	}
	return s.files[len(s.files)-1].Number
}

// Read downloads this version of the backup file. It returns ErrUnreadable if the file is damaged.
func (g Generation) Read(ctx context.Context, store objstore.Store, prefix string) (*File, error) {
	return packed.ReadChecked(ctx, store, g.Key(prefix), g.checksum, Decode)
}
