package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/selection"
	"gregor/internal/base/words"
	"gregor/internal/storage/objstore"
	"gregor/internal/tiered"
	"gregor/internal/tiered/admin"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/owner"
)

// DefaultMinAge is how old an unused segment in the remote store (an orphan) must be before it may
// be deleted.
const DefaultMinAge = time.Hour

const segmentsAtOnce = 8

// Options select the topics to check, and the orphaned segments that may be deleted.
type Options struct {
	Topics selection.Selection
	Verify bool // download all objects and verify their content

	// MayDelete is set if the orphans are to be deleted, now or after this preview.
	MayDelete bool
	MinAge    time.Duration
	// UnknownTopics permits deleting the objects of topics that neither exist nor are recorded as
	// deleted.
	UnknownTopics bool
	// EarlierGenerations permits deleting unused segments even if a restore from an older backup
	// would need them.
	EarlierGenerations bool
}

// Check holds the report of [Run], and the state needed to delete the unused remote segments that
// it found.
type Check struct {
	Report
	o       Options
	client  admin.Client
	bucket  *layout.Bucket
	catalog *admin.Catalog

	// before is the remote log metadata as it was before the store's objects were listed.
	before  map[tiered.Partition]catalog.View
	listed  *inventory.Inventory
	backup  *backup.Backup
	writers []*backup.Cluster // the clusters that have written a backup
	cluster *admin.Cluster
	logs    logs
}

// Run compares the objects in the remote store with the catalog, which is the list of segments in
// __remote_log_metadata. It changes nothing.
//
// The cluster keeps uploading and deleting segments, so Run reads the catalog both before and after
// it lists the store. Brokers record each upload and each deletion in the catalog before they touch
// the first object. Therefore:
//   - A segment that both reads show as fully uploaded must have all its objects in the listing.
//   - A listed object that appears in neither read is unused, or has been deleted since.
func Run(ctx context.Context, client admin.Client, bucket *layout.Bucket, o Options) (*Check, error) {
	c := &Check{o: o, client: client, bucket: bucket}
	c.Report = Report{
		Store:   bucket.Store().String(),
		Prefix:  bucket.Prefix(),
		Missing: []Fault{},
		Damaged: []Fault{},
		Gaps:    []Gap{},
		Orphans: []Orphan{},
		Notes:   []string{},
	}
	steps := []func(context.Context) error{
		c.readCatalog, c.readStore, c.readLogs, c.readCatalogAgain, c.checkTopicNames, c.findGaps, c.checkSegments,
	}
	for _, step := range steps {
		err := step(ctx)
		if err != nil {
			return nil, err
		}
	}
	c.findOrphans()
	return c, c.keepForGenerations(ctx)
}

func (c *Check) note(format string, args ...any) {
	c.Notes = append(c.Notes, fmt.Sprintf(format, args...))
}

func (c *Check) covers(topic string) bool {
	return c.o.Topics.Matches(topic)
}

func (c *Check) readCatalog(ctx context.Context) (err error) {
	c.catalog, err = admin.OpenCatalog(ctx, c.client)
	if err != nil {
		return err
	}
	c.before = map[tiered.Partition]catalog.View{}
	for _, p := range c.catalog.Partitions() {
		c.before[p.Unnamed()] = c.catalog.View(p)
	}
	return nil
}

func (c *Check) readStore(ctx context.Context) (err error) {
	c.listed, err = inventory.Take(ctx, c.bucket)
	if err != nil {
		return err
	}
	if c.listed.Others > 0 {
		c.note("The prefix also has %s that no segment can have, such as %s. This command never deletes those.",
			words.Count(c.listed.Others, "key"), c.listed.FirstOther)
	}
	err = c.checkOwner(ctx)
	if owner.IsRefusal(err) {
		c.NotOwner = err.Error()
	} else if err != nil {
		return err
	}
	c.backup, c.writers, err = backup.Read(ctx, c.bucket.Store(), c.Prefix)
	if err != nil {
		return err
	}
	c.BackupAt = c.backup.At
	for _, err := range c.backup.Unreadable {
		c.note("A restore cannot use this object: %v.", err)
	}
	return nil
}

// checkOwner returns nil if this cluster owns the key prefix in the remote store. Unlike a broker,
// it never takes ownership of a prefix that has no owner.
func (c *Check) checkOwner(ctx context.Context) error {
	claim, err := owner.Read(ctx, c.bucket.Store(), c.Prefix)
	if err != nil {
		return err
	}
	return c.catalog.CheckClaim(ctx, c.bucket, claim)
}

func (c *Check) readCatalogAgain(ctx context.Context) error {
	err := c.catalog.Sync(ctx)
	if err != nil {
		return err
	}
	if c.catalog.Incomplete != nil {
		c.note("The cluster may have forgotten segments: %v.", c.catalog.Incomplete)
	}
	// A topic that is created during the check must not look unknown, so the topics are read last.
	names := c.o.Topics.Names()
	for _, p := range c.partitions() {
		names = append(names, p.Topic)
	}
	for _, stored := range c.listed.Segments {
		if c.covers(stored.Partition.Topic) && (len(names) == 0 || names[len(names)-1] != stored.Partition.Topic) {
			names = append(names, stored.Partition.Topic)
		}
	}
	c.cluster, err = c.client.Describe(ctx, names...)
	if err != nil {
		return err
	}
	return c.findKept(ctx, c.cluster)
}

// checkTopicNames rejects unknown topic names, so that a misspelled topic is not reported as
// healthy, and a misspelled exclusion deletes nothing.
func (c *Check) checkTopicNames(context.Context) error {
	names := slices.Collect(maps.Keys(c.cluster.Topics))
	for _, stored := range c.listed.Segments {
		names = append(names, stored.Partition.Topic)
	}
	for _, p := range c.partitions() {
		names = append(names, p.Topic)
	}
	if unmatched := c.o.Topics.Unmatched(slices.Compact(names)); len(unmatched) > 0 {
		return fmt.Errorf("neither the cluster nor the store has a topic %s", strings.Join(unmatched, ", "))
	}
	if c.o.MayDelete {
		return c.o.Topics.CheckExclusions(names)
	}
	return nil
}

// partitions returns the partitions in the catalog that the check covers, sorted.
func (c *Check) partitions() []tiered.Partition {
	all := slices.DeleteFunc(c.catalog.Partitions(), func(p tiered.Partition) bool { return !c.covers(p.Topic) })
	slices.SortFunc(all, comparePartitions)
	return all
}

func comparePartitions(a, b tiered.Partition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), slices.Compare(a.TopicID[:], b.TopicID[:]), cmp.Compare(a.Index, b.Index))
}

func isFinished(view catalog.View, s tiered.Segment) bool {
	known, isKnown := view.Get(s.First, s.ID)
	return isKnown && known.State == tiered.CopyFinished
}

// finding describes the problems of one segment.
type finding struct {
	missing []string
	damage  error
}

// checkSegments checks the objects of each fully uploaded segment in the remote store. It skips
// segments that lie entirely below their partition's log start offset.
func (c *Check) checkSegments(ctx context.Context) error {
	var segments []tiered.Segment
	for _, p := range c.partitions() {
		if !c.cluster.Keeps(p) {
			continue
		}
		for s := range c.catalog.View(p).All() {
			if s.State == tiered.CopyFinished && isFinished(c.before[p.Unnamed()], s) && s.Last >= c.logs.start[p.Unnamed()] {
				segments = append(segments, s)
				c.Bytes += c.listed.Find(inventory.KeyOf(s)).Bytes()
			}
		}
	}
	c.Segments = len(segments)
	findings := make([]finding, len(segments))
	err := inventory.InParallel(ctx, len(segments), segmentsAtOnce, func(ctx context.Context, i int) (err error) {
		findings[i], err = c.examine(ctx, segments[i])
		return err
	})
	if err != nil {
		return err
	}
	// Verification may take hours. Refresh the catalog, so that segments deleted by retention in
	// the meantime are not reported as missing.
	err = c.catalog.Sync(ctx)
	if err != nil {
		return err
	}
	for i, s := range segments {
		c.record(s, findings[i])
	}
	return nil
}

func (c *Check) record(s tiered.Segment, f finding) {
	fault := faultOf(s)
	switch {
	case f.missing == nil && f.damage == nil:
		if c.o.Verify {
			c.Verified++
		}
	case !isFinished(c.catalog.View(s.Partition), s):
	case f.missing != nil:
		fault.Keys = f.missing
		c.Missing = append(c.Missing, fault)
	default:
		fault.Error = f.damage.Error()
		c.Damaged = append(c.Damaged, fault)
	}
}

func (c *Check) examine(ctx context.Context, s tiered.Segment) (f finding, err error) {
	stored := c.listed.Find(inventory.KeyOf(s))
	if keys := c.bucket.Keys(s); keys == c.bucket.Keys(stored.Segment()) && !stored.Archived {
		_, f.missing = stored.Objects(c.bucket)
	} else {
		f.missing, err = c.missingKeys(ctx, keys.All())
	}
	if errors.Is(err, objstore.ErrArchived) {
		return finding{damage: err}, nil
	}
	if err != nil || f.missing != nil || !c.o.Verify {
		return f, err
	}
	err = inventory.Retry(ctx, func() error { return c.bucket.Verify(ctx, s) })
	if layout.IsLost(err) {
		return finding{damage: err}, nil
	}
	if err != nil {
		return f, fmt.Errorf("cannot read the segment of %s at offset %d: %w", s.Partition, s.First, err)
	}
	return f, nil
}

// missingKeys tries to read one byte of each object, and returns the keys that do not exist. It is
// used where listing the key prefix is not enough: for archived objects, and for objects outside
// the prefix.
func (c *Check) missingKeys(ctx context.Context, keys []string) (missing []string, err error) {
	for _, key := range keys {
		err := inventory.Retry(ctx, func() error {
			body, err := c.bucket.Store().Get(ctx, key, 0, 1)
			if err != nil {
				return err
			}
			return body.Close()
		})
		if errors.Is(err, objstore.ErrNotFound) {
			missing = append(missing, key)
		} else if err != nil {
			return nil, fmt.Errorf("cannot read %s: %w", key, err)
		}
	}
	return missing, nil
}
