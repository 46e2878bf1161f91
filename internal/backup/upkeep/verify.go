package upkeep

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/backup/archive"
	"gregor/internal/base/lists"
	"gregor/internal/tiered/backup"
	"gregor/internal/tiered/inventory"
)

// Verdict is the result of Verify.
type Verdict struct {
	Generations int   `json:"generations"`
	Objects     int   `json:"objects"`
	SizeBytes   int64 `json:"sizeBytes"`
	// Undecrypted counts the objects whose key was not given. Only their checksums were compared.
	Undecrypted int `json:"undecrypted"`
	// Damage has a sentence for each object that is damaged or missing.
	Damage []string `json:"damage"`
}

// Verify downloads and checks all objects of all generations, or of the last one up to a time that
// is not zero. It adds the size of each piece to progress.
func Verify(ctx context.Context, a *archive.Archive, at time.Time, progress *atomic.Int64) (*Verdict, error) {
	entries, err := a.Entries(ctx)
	if err != nil {
		return nil, err
	}
	if len(entries) == 0 {
		return nil, a.NoGenerations()
	}
	if !at.IsZero() {
		entries = lists.Filter(entries, func(e archive.Entry) bool { return !e.At.After(at) })
		if len(entries) == 0 {
			return nil, fmt.Errorf("no generation is from %s or earlier", backup.TimeText(at))
		}
		entries = entries[:1]
	}
	v := &verifier{archive: a, progress: progress}
	needed, err := v.checkGenerations(ctx, entries)
	if err != nil {
		return nil, err
	}
	if err := v.checkChains(ctx, needed); err != nil {
		return nil, err
	}
	if len(v.flaws) > 0 {
		// A prune deletes a generation before its pieces. So a piece that was missing is no damage
		// if the generations that needed it are gone now.
		if needed, err = v.checkGenerations(ctx, entries); err != nil {
			return nil, err
		}
	}
	if v.Generations == 0 {
		return nil, errors.New("a prune has deleted the generations while they were checked. Repeat the command")
	}
	return v.conclude(needed), nil
}

type verifier struct {
	Verdict
	archive  *archive.Archive
	progress *atomic.Int64

	mu    sync.Mutex
	flaws []flaw
}

// flaw is a hole in a chain, or a piece that is damaged or cannot be decrypted.
type flaw struct {
	chain   archive.Chain
	offsets archive.Range
	err     error
}

// checkGenerations checks the generations themselves, and returns what they need. It replaces the
// result of an earlier call.
func (v *verifier) checkGenerations(ctx context.Context, entries []archive.Entry) (needs, error) {
	v.Damage = []string{}
	v.Undecrypted = 0
	needed := needs{}
	summaries, err := survey(ctx, v.archive, entries, func(g *archive.Generation) {
		needed.add(g)
		if _, err := v.archive.OpenSecrets(g); isFinding(err) {
			v.count(err)
		}
	})
	v.Generations = len(summaries)
	for _, s := range summaries {
		if s.Damage != "" {
			v.Damage = append(v.Damage, s.Damage)
		}
	}
	return needed, err
}

// isFinding reports whether an error says something about an object, and not about the store.
func isFinding(err error) bool { return errors.Is(err, archive.ErrNoKey) || archive.IsLost(err) }

func (v *verifier) count(finding error) {
	if errors.Is(finding, archive.ErrNoKey) {
		v.Undecrypted++
	} else {
		v.Damage = append(v.Damage, finding.Error())
	}
}

func (v *verifier) conclude(needed needs) *Verdict {
	for _, f := range v.flaws {
		if needed.has(f.chain, f.offsets) {
			v.count(f.err)
		}
	}
	v.Objects += v.Generations
	slices.Sort(v.Damage)
	v.Damage = slices.Compact(v.Damage)
	return &v.Verdict
}

func (v *verifier) checkChains(ctx context.Context, needed needs) error {
	type object struct {
		chain *archive.Chain
		piece archive.Piece
	}
	var objects []object
	isListed := map[archive.Chain]bool{}
	add := func(listed archive.Listed) {
		var used archive.Pieces
		for _, wanted := range needed[listed.Chain] {
			cover, holes := listed.Pieces.Cover(wanted)
			used = append(used, cover...)
			for _, hole := range holes {
				v.flaws = append(v.flaws, flaw{listed.Chain, hole, errors.New(v.archive.ExplainHole(listed, hole))})
			}
		}
		chain := listed.Chain
		for _, p := range listed.Pieces {
			isReplaced := p.IsSuspect && !slices.Contains(used, p)
			if needed.has(chain, p.Range) && !p.IsDamaged && !isReplaced {
				objects = append(objects, object{&chain, p})
				v.SizeBytes += p.SizeBytes
			}
		}
		isListed[chain] = true
	}
	for listed, err := range v.archive.Chains(ctx, "") {
		if err != nil {
			return err
		}
		add(listed)
	}
	for chain := range needed {
		if !isListed[chain] {
			add(archive.Listed{Chain: chain})
		}
	}
	v.Objects += len(objects)
	buffers := archive.NewBuffers(readsAtOnce)
	return inventory.InParallel(ctx, len(objects), readsAtOnce, func(ctx context.Context, i int) error {
		buffer := <-buffers
		defer func() { buffers <- buffer }()
		o := objects[i]
		err := v.archive.Check(ctx, *o.chain, o.piece, buffer)
		v.progress.Add(o.piece.SizeBytes)
		if !isFinding(err) {
			return err
		}
		v.mu.Lock()
		defer v.mu.Unlock()
		v.flaws = append(v.flaws, flaw{*o.chain, o.piece.Range, err})
		return nil
	})
}
