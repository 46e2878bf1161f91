package upkeep

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"gregor/internal/backup/archive"
	"gregor/internal/base/lists"
	"gregor/internal/tiered/inventory"
)

// readsAtOnce is the number of objects that are downloaded side by side.
const readsAtOnce = 8

// Summary describes a generation.
type Summary struct {
	At           time.Time `json:"at"`
	Cluster      string    `json:"cluster"`
	Selection    string    `json:"selection,omitempty"`
	Topics       int       `json:"topics"`
	Partitions   int       `json:"partitions"`
	Offsets      int64     `json:"offsets"`
	WrittenBytes int64     `json:"writtenBytes"`
	Groups       int       `json:"groups"`
	ACLs         int       `json:"acls"`
	Quotas       int       `json:"quotas"`
	// Users counts the users whose passwords the generation has.
	Users        int      `json:"users"`
	HasSchemas   bool     `json:"schemas"`
	IsEncrypted  bool     `json:"encrypted"`
	CutProducers int      `json:"cutProducers"`
	Missing      []string `json:"missing"`
	Key          string   `json:"key"`
	// Damage says why the generation cannot be read. Only the time, the cluster and the key are
	// known then.
	Damage string `json:"damage,omitempty"`
}

// Summarize describes a generation of an archive.
func Summarize(a *archive.Archive, g *archive.Generation) Summary {
	s := Summary{
		At: g.At, Cluster: g.ClusterID, Selection: g.Selection, Topics: len(g.Topics), WrittenBytes: g.WrittenBytes, Groups: len(g.Groups),
		ACLs: len(g.Description.ACLs), Quotas: len(g.Description.Quotas), IsEncrypted: g.Key != "", CutProducers: g.CutProducers,
		Missing: append([]string{}, g.Missing...), Key: a.Key(g.Entry),
	}
	if g.Secrets != nil {
		s.Users = len(g.Description.Users)
	}
	for _, t := range g.Topics {
		s.Partitions += len(t.Logs)
		s.Offsets += t.Offsets()
		s.HasSchemas = s.HasSchemas || t.Name == g.SchemasTopic
	}
	return s
}

// List describes all generations, the oldest first.
func List(ctx context.Context, a *archive.Archive) ([]Summary, error) {
	entries, err := a.Entries(ctx)
	if err != nil {
		return nil, err
	}
	slices.Reverse(entries)
	return survey(ctx, a, entries, func(*archive.Generation) {})
}

// survey reads generations, and calls visit for each one that is intact, in order. It holds only a
// few of them at a time. It leaves out those that a prune has deleted since they were listed.
func survey(ctx context.Context, a *archive.Archive, entries []archive.Entry, visit func(*archive.Generation)) ([]Summary, error) {
	summaries := []Summary{}
	for some := range slices.Chunk(entries, readsAtOnce) {
		generations := make([]*archive.Generation, len(some))
		damage := make([]error, len(some))
		err := inventory.InParallel(ctx, len(some), len(some), func(ctx context.Context, i int) error {
			generations[i], damage[i] = a.Read(ctx, some[i])
			if archive.IsLost(damage[i]) {
				return nil
			}
			return damage[i]
		})
		if err != nil {
			return nil, err
		}
		stored := some
		if errors.Join(damage...) != nil {
			if stored, err = stillStored(ctx, a, some); err != nil {
				return nil, err
			}
		}
		for i, e := range some {
			if !slices.Contains(stored, e) {
				continue
			}
			if damage[i] != nil {
				summaries = append(summaries, Summary{At: e.At, Cluster: e.Cluster, Key: a.Key(e), Missing: []string{},
					Damage: damage[i].Error()})
				continue
			}
			summaries = append(summaries, Summarize(a, generations[i]))
			visit(generations[i])
		}
	}
	return summaries, nil
}

// stillStored returns the entries that a new listing has too.
func stillStored(ctx context.Context, a *archive.Archive, entries []archive.Entry) ([]archive.Entry, error) {
	listed, err := a.Entries(ctx)
	isListed := map[archive.Entry]bool{}
	for _, e := range listed {
		isListed[e] = true
	}
	return lists.Filter(entries, func(e archive.Entry) bool { return isListed[e] }), err
}

// needs has the offsets that some generations need of each chain, as sorted ranges that do not
// touch.
type needs map[archive.Chain][]archive.Range

func (n needs) add(g *archive.Generation) {
	for chain, added := range g.Ranges() {
		ranges := append(n[chain], added)
		slices.SortFunc(ranges, func(a, b archive.Range) int { return cmp.Compare(a.From, b.From) })
		merged := ranges[:1]
		for _, r := range ranges[1:] {
			if last := &merged[len(merged)-1]; r.From <= last.To {
				last.To = max(last.To, r.To)
			} else {
				merged = append(merged, r)
			}
		}
		n[chain] = merged
	}
}

func (n needs) has(chain archive.Chain, offsets archive.Range) bool {
	return slices.ContainsFunc(n[chain], offsets.Overlaps)
}
