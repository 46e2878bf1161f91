package spec

import (
	"context"
	"fmt"
	"slices"

	"gregor/internal/base/lists"
	"gregor/internal/base/words"
)

// Counts says how many settings of the cluster, groups, ACLs and entities with quotas [Add] has
// added.
type Counts struct{ Settings, Groups, ACLs, Quotas int }

// Add creates the settings, group settings, ACLs and limits of quotas that a cluster lacks. It
// overwrites and removes nothing, and ignores topics and users. Without execute it only counts.
//
// The conflicts are sentences about what Add leaves out: what exists with another value, what the
// cluster refuses, and defaults that would remove records of the cluster's topics sooner. If a
// denial cannot be created, Add fails before it creates the permissions that it limits. Only those
// for Alter on the cluster are created in any case, so that nobody is locked out.
func Add(ctx context.Context, client Client, c *Cluster, execute bool) (added Counts, conflicts []string, err error) {
	s, err := connect(ctx, client)
	if err != nil {
		return added, nil, err
	}
	changes, err := s.additions(ctx, c)
	if err == nil {
		err = s.run(ctx, changes, true, func(u unit) error { return s.validateAlone(ctx, u) })
	}
	if err == nil && execute {
		err = s.run(ctx, changes, false, func(u unit) error {
			u.refuse()
			if u[0].acl != nil && u[0].acl.denies() {
				return fmt.Errorf("cannot create the %s: %w", u[0].Place, u[0].err)
			}
			return nil
		})
	}
	counts := map[Part]*int{Settings: &added.Settings, Groups: &added.Groups, ACLs: &added.ACLs, Quotas: &added.Quotas}
	counted, refused, reasons := map[Place]bool{}, map[string][]string{}, []string{}
	for _, change := range changes {
		entry := change.Place
		if entry.Part != Settings {
			entry.Key = ""
		}
		switch {
		case change.Refusal != "":
			refused[change.Refusal] = append(refused[change.Refusal], change.Place.String())
			reasons = append(reasons, change.Refusal)
		case !counted[entry] && (change.IsDone || !execute):
			counted[entry] = true
			*counts[change.Part]++
		}
	}
	for _, reason := range lists.Distinct(reasons) {
		conflicts = append(conflicts, words.Printable(fmt.Sprintf("Left out %s: %s", words.Some(refused[reason], 3), reason), 2000))
	}
	return added, conflicts, err
}

// additions returns the changes that Add wants. Those that it must not make have a Refusal.
func (s *session) additions(ctx context.Context, c *Cluster) ([]*Change, error) {
	wanted := &Cluster{Settings: c.Settings, Groups: c.Groups, ACLs: c.ACLs, Quotas: c.Quotas}
	has, err := s.read(ctx, ReadOptions{}, wanted)
	if err != nil {
		return nil, err
	}
	changes := slices.DeleteFunc(compare(has, wanted), func(c *Change) bool { return c.Action == Remove })
	for _, change := range changes {
		if reason := has.hides(change.Place); reason != "" {
			change.Refusal = reason
		} else if change.Action == Alter {
			change.Refusal = fmt.Sprintf("the cluster has %s instead of %s", change.From, change.To)
		}
	}
	risky := lists.Filter(changes, func(c *Change) bool { return c.Refusal == "" && c.concernsRecords() })
	if len(risky) == 0 {
		return changes, nil
	}
	if has, err = s.read(ctx, ReadOptions{}, &Cluster{Topics: []Topic{}}); err != nil {
		return nil, err
	}
	// Leaving out one default can make another harmful, as with a policy and its retention.
	for len(risky) > 0 && err == nil {
		err = s.findLosses(ctx, has, risky)
		harmless := lists.Filter(risky, func(c *Change) bool { return c.Loss == "" })
		if len(harmless) == len(risky) {
			break
		}
		for _, change := range risky {
			if change.Loss != "" {
				change.Refusal = "it could remove records: " + change.Loss
			}
		}
		risky = harmless
	}
	return changes, err
}

// validateAlone finds out which changes of a refused unit the cluster accepts on their own.
func (s *session) validateAlone(ctx context.Context, u unit) error {
	for _, c := range u {
		err := s.run(ctx, []*Change{c}, true, func(alone unit) error {
			alone.refuse()
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
