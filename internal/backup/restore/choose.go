package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/backup/archive"
	"gregor/internal/base/lists"
	"gregor/internal/metadata/backupwire"
	"gregor/internal/tiered/backup"
)

// choose returns the generation to restore. Without a time that is the one of an unfinished
// restore, or else the newest that has something which the cluster lacks. The newest of all would
// often be of no use: it lacks a topic that was deleted before it, and a new cluster with the old
// settings backs itself up to the same place.
//
// A damaged generation is never passed over, because the user would get older records unawares.
func (p *Plan) choose(ctx context.Context, target *target, matches func(string) bool) (*archive.Generation, error) {
	entries, err := p.candidates(ctx, target, matches)
	if err != nil {
		return nil, err
	}
	var newest *archive.Generation
	for _, e := range entries {
		g, err := p.o.Archive.Read(ctx, e)
		if archive.IsLost(err) {
			return nil, fmt.Errorf("%w. Choose an earlier generation with --at; gregor backup list shows their times", err)
		}
		if err != nil {
			return nil, err
		}
		selected := selectedIn(g, matches)
		if p.o.Topics != "" && len(selected) == 0 && !matches(g.SchemasTopic) {
			continue
		}
		if !p.o.At.IsZero() || p.o.As != "" || slices.ContainsFunc(selected, func(t *archive.Topic) bool { return !target.isOriginal(t) }) {
			return g, nil
		}
		if newest == nil {
			newest = g
		}
	}
	if newest == nil {
		return nil, fmt.Errorf("no generation has a topic that matches %q; the expression must match a whole name", p.o.Topics)
	}
	return newest, nil
}

// candidates returns the generations to look at, in order.
func (p *Plan) candidates(ctx context.Context, target *target, matches func(string) bool) ([]archive.Entry, error) {
	entries, err := p.o.Archive.Entries(ctx)
	if err != nil {
		return nil, err
	}
	if len(entries) == 0 {
		return nil, p.o.Archive.NoGenerations()
	}
	if !p.o.At.IsZero() {
		oldest := entries[len(entries)-1].At
		entries = lists.Filter(entries, func(e archive.Entry) bool { return !e.At.After(p.o.At) })
		if len(entries) == 0 {
			return nil, fmt.Errorf("no generation is from %s or earlier; the first is from %s", backup.TimeText(p.o.At),
				backup.TimeText(oldest))
		}
	}
	isBegun := func(e archive.Entry) bool {
		for name, r := range target.restores {
			isSelected := name == p.o.As || p.o.As == "" && matches(name)
			// The schemas are opened before any other topic is created.
			isUnfinished := r.State != backupwire.Open || len(target.restores) == 1 && name == target.schemasTopic && p.o.Topics == ""
			if isSelected && isUnfinished && strings.HasPrefix(r.Label, e.Checksum) {
				return true
			}
		}
		return false
	}
	// A backup of a few topics is not what the restore of a whole cluster means, unless its very
	// time is given.
	isWanted := func(e archive.Entry) bool {
		return p.o.Topics != "" || e.Selection == archive.AllTopics || e.At.Equal(p.o.At)
	}
	slices.SortStableFunc(entries, func(a, b archive.Entry) int { return lists.FalseFirst(isWanted(b), isWanted(a)) })
	if at := slices.IndexFunc(entries, isBegun); at >= 0 && p.o.At.IsZero() {
		return entries[at : at+1], nil
	}
	return entries, nil
}
