package decide

import (
	"cmp"
	"fmt"
	"iter"

	"gregor/internal/registry"
	"gregor/internal/registry/subjects"
)

// affectedVersions returns the schema versions that a deletion considers, both for removal and when
// it looks for references. Only a permanent deletion considers soft-deleted versions.
func affectedVersions(permanent bool) subjects.Filter {
	if permanent {
		return subjects.All
	}
	return subjects.Live
}

// DeleteVersion soft-deletes a version, or removes it if permanent is set, and returns its number.
func (d Decider) DeleteVersion(subject string, number int32, permanent bool) (_ int32, none subjects.Decision, _ error) {
	v := d.State.Version(subject, number, subjects.All)
	if v == nil {
		return 0, none, cmp.Or(d.CheckExists(subject, subjects.All), versionNotFound(number))
	}
	if v.Deleted && !permanent {
		return 0, none, Errorf(VersionSoftDeleted,
			"Version %d of subject '%s' is soft-deleted already. Add permanent=true to remove it.", v.Number, subject)
	}
	if err := cmp.Or(d.checkWritable(subject), d.checkUnreferenced(v, affectedVersions(permanent), "")); err != nil {
		return 0, none, err
	}
	batch := d.State.NewBatch()
	if !permanent {
		batch.Put(v.SoftDeleted())
		return v.Number, batch.Decision(), nil
	}
	if !v.Deleted {
		return 0, none, Errorf(VersionNotSoftDeleted,
			"Version %d of subject '%s' is not soft-deleted. Delete it without permanent=true first.", v.Number, subject)
	}
	batch.Remove(v)
	if first(d.State.Versions(subject, subjects.All)) == d.State.Highest(subject, subjects.All) {
		batch.ForgetSubject(subject)
	}
	return v.Number, batch.Decision(), nil
}

// DeleteSubject soft-deletes all versions of a subject, or removes them if permanent is set, and
// returns their numbers. A removal may be too large for one record batch (see
// subjects.Decision.Partial). Even then, all numbers are returned.
func (d Decider) DeleteSubject(subject string, permanent bool) (numbers []int32, none subjects.Decision, _ error) {
	if err := d.CheckExists(subject, subjects.All); err != nil {
		return nil, none, err
	}
	if !permanent && !d.State.Has(subject, subjects.Live) {
		return nil, none, Errorf(SubjectSoftDeleted, "Subject '%s' is soft-deleted already. Add permanent=true to remove it.", subject)
	}
	if err := d.checkWritable(subject); err != nil {
		return nil, none, err
	}
	for v := range d.State.Versions(subject, affectedVersions(permanent)) {
		if err := d.checkUnreferenced(v, affectedVersions(permanent), subject); err != nil {
			return nil, none, err
		}
		if permanent && !v.Deleted {
			return nil, none, Errorf(SubjectNotSoftDeleted,
				"Subject '%s' is not soft-deleted. Delete it without permanent=true first.", subject)
		}
		numbers = append(numbers, v.Number)
	}
	batch := d.State.NewBatch()
	if !permanent {
		batch.SoftDeleteSubject(subject)
		return numbers, batch.Decision(), nil
	}
	// Remove the newest versions first, because they may refer to older versions. A large deletion
	// takes several batches, and must not leave dangling references if it stops between them.
	if !removeAll(batch, d.State.NewestFirst(subject, subjects.All)) {
		return numbers, batch.PartialDecision(), nil
	}
	batch.ForgetSubject(subject)
	return numbers, batch.Decision(), nil
}

// removeAll adds the removal of each version to the batch. It returns false if the batch became
// full before the last version.
func removeAll(batch *subjects.Batch, versions iter.Seq[*subjects.Version]) bool {
	for v := range versions {
		if batch.Full() {
			return false
		}
		batch.Remove(v)
	}
	return true
}

// checkUnreferenced returns an error if a version that matches f refers to v. References from
// ignoredSubject, which may be empty, do not count.
func (d Decider) checkUnreferenced(v *subjects.Version, f subjects.Filter, ignoredSubject string) error {
	for referrer := range d.State.Referrers(v, f) {
		if referrer.Subject == ignoredSubject {
			continue
		}
		who := "another schema"
		if d.Caller.May(registry.Read, referrer.Subject) {
			who = fmt.Sprintf("version %d of subject '%s'", referrer.Number, referrer.Subject)
		}
		how := "first"
		if f == subjects.All {
			how = "permanently first"
		}
		return Errorf(Referenced, "Version %d of subject '%s' is referenced by %s. Delete that %s.", v.Number, v.Subject, who, how)
	}
	return nil
}

// DeleteContext removes a context from the list of contexts. The context must have no subjects.
func (d Decider) DeleteContext(context string) (subjects.Decision, error) {
	for range d.State.Subjects(context, subjects.All) {
		return subjects.Decision{}, Errorf(ContextNotEmpty, "%s is not empty. Delete its subjects permanently first.", describe(context))
	}
	batch := d.State.NewBatch()
	batch.DeleteContext(context)
	return batch.Decision(), nil
}
