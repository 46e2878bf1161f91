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
	"gregor/internal/protocol/record"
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
	v := &verifier{Verdict: Verdict{Generations: len(entries), Objects: len(entries), Damage: []string{}}, archive: a, progress: progress}
	needed := needs{}
	summaries, err := survey(ctx, a, entries, func(g *archive.Generation) {
		needed.add(g)
		_, err := a.OpenSecrets(g)
		v.note(err)
	})
	if err != nil {
		return nil, err
	}
	for _, s := range summaries {
		if s.Damage != "" {
			v.Damage = append(v.Damage, s.Damage)
		}
	}
	err = v.checkChains(ctx, needed)
	slices.Sort(v.Damage)
	v.Damage = slices.Compact(v.Damage)
	return &v.Verdict, err
}

type verifier struct {
	Verdict
	archive  *archive.Archive
	progress *atomic.Int64
	mu       sync.Mutex
}

// note counts an error that says something about an object, and returns any other.
func (v *verifier) note(err error) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch {
	case errors.Is(err, archive.ErrNoKey):
		v.Undecrypted++
	case archive.IsLost(err):
		v.Damage = append(v.Damage, err.Error())
	default:
		return err
	}
	return nil
}

func (v *verifier) checkChains(ctx context.Context, needed needs) error {
	type object struct {
		chain *archive.Chain
		piece archive.Piece
	}
	var objects []object
	add := func(listed archive.Listed) {
		for _, wanted := range needed[listed.Chain] {
			_, holes := listed.Pieces.Cover(wanted)
			for _, hole := range holes {
				v.Damage = append(v.Damage, v.archive.ExplainHole(listed, hole))
			}
		}
		chain := listed.Chain
		for _, p := range listed.Pieces {
			if needed.has(chain, p) && !p.HasOtherSize {
				objects = append(objects, object{&chain, p})
				v.SizeBytes += p.SizeBytes
			}
		}
		delete(needed, chain)
	}
	for listed, err := range v.archive.Chains(ctx, "") {
		if err != nil {
			return err
		}
		add(listed)
	}
	for chain := range needed {
		add(archive.Listed{Chain: chain})
	}
	v.Objects += len(objects)
	buffers := archive.NewBuffers(readsAtOnce)
	return inventory.InParallel(ctx, len(objects), readsAtOnce, func(ctx context.Context, i int) error {
		buffer := <-buffers
		defer func() { buffers <- buffer }()
		o := objects[i]
		batches, err := v.archive.Get(ctx, *o.chain, o.piece, buffer)
		for err == nil && len(batches) > 0 {
			var b record.Batch
			b, batches, _ = record.Next(batches) // Get has checked their lengths.
			if err = b.CheckCRC(); err != nil {
				err = fmt.Errorf("%s: %w: at offset %d: %v", v.archive.PieceKey(*o.chain, o.piece), archive.ErrDamaged, b.BaseOffset(), err)
			}
		}
		v.progress.Add(o.piece.SizeBytes)
		return v.note(err)
	})
}
