package decide

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"gregor/internal/registry"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/subjects"
)

// Registration is a request to register a schema under a subject.
type Registration struct {
	Subject string
	subjects.Schema
	// ID is the id that the client has chosen in IMPORT mode, or nil.
	ID *int32
	// Version is the version number that the schema must have. 0 accepts any version, and
	// subjects.Latest requires the schema to be or become the latest version.
	Version   int32
	Normalize bool
	// Force allows an import to reuse the id of a permanently deleted schema for a different
	// schema.
	Force bool

	AddTags, RemoveTags []schema.Tagged
	PropagateTags       bool
}

func (r Registration) changesTags() bool { return len(r.AddTags)+len(r.RemoveTags) > 0 }

func (r Registration) acceptsIDOf(m Match) bool {
	return m.Version != nil && (r.ID == nil || *r.ID == m.ID)
}

// Register returns the version of the subject that contains the schema, and the records that create
// this version. If the version already exists, the decision has no records.
func (d Decider) Register(r Registration) (m Match, none subjects.Decision, err error) {
	if err := cmp.Or(checkRules(r.RuleSet), checkSubject(r.Subject)); err != nil {
		return m, none, err
	}
	config := d.Config(r.Subject)
	r.Normalize = r.Normalize || isTrue(config.Normalize)
	switch {
	case r.changesTags():
		r.Version = cmp.Or(r.Version, subjects.Latest)
		r.Text, err = d.withTags(r.Subject, r.Schema, r.AddTags, r.RemoveTags)
	case !r.PropagateTags && !addsAttachments(config):
		m, err = d.existing(r)
	}
	if err != nil || r.acceptsIDOf(m) {
		return m, none, err
	}
	return d.add(r)
}

// existing returns the subject's version that already contains the schema to register, if any.
// Deleted versions do not count. With such a version the request changes nothing, so it needs no
// compatibility check and succeeds even in a read-only mode.
func (d Decider) existing(r Registration) (Match, error) {
	if r.Version == 0 {
		return d.find(r.Subject, r.Schema, r.Normalize, subjects.Live)
	}
	v := d.State.Version(r.Subject, r.Version, subjects.Live)
	if v == nil || isBlank(r.Text) || r.Version != subjects.Latest && r.ID == nil {
		return Match{}, nil
	}
	o, err := d.openForSearch(r.Subject, r.Schema, r.Normalize)
	if err != nil {
		return Match{}, err
	}
	return d.equivalent(o, slices.Values([]*subjects.Version{v}))
}

func (d Decider) add(r Registration) (m Match, none subjects.Decision, err error) {
	if err := d.checkMode(r); err != nil {
		return m, none, err
	}
	number, err := d.chooseNumber(r)
	if err != nil {
		return m, none, err
	}
	o, err := d.prepare(r, number)
	if err == nil && r.Version == 0 {
		m, err = d.findOpened(r.Subject, o, subjects.Live)
	}
	if err != nil || r.acceptsIDOf(m) {
		return m, none, err
	}
	v := &subjects.Version{Subject: r.Subject, Number: number, GUID: o.Sum(), Schema: o.Schema}
	if r.ID != nil {
		v.ID = *r.ID
		err = d.checkImport(v, r.Force)
	} else {
		v.ID, err = d.chooseID(v)
		err = cmp.Or(d.checkSuccessor(r, o, number), err)
	}
	if err := cmp.Or(err, d.checkGUID(v)); err != nil {
		return Match{}, none, err
	}
	return Match{Version: v}, d.store(v), nil
}

func (d Decider) checkMode(r Registration) error {
	mode := d.State.Mode(r.Subject)
	switch {
	case r.ID == nil && mode.Imports():
		return Errorf(NotPermitted, "Subject '%s' is in mode %s. Send an id, or set its mode to READWRITE.", r.Subject, mode)
	case r.ID != nil && mode == subjects.ReadWrite:
		return Errorf(NotPermitted, "Subject '%s' is not in import mode. Send no id, or set its mode to IMPORT.", r.Subject)
	case mode.Imports():
		// In IMPORT mode the client chooses the schema id, and all subjects of a context share the
		// ids. The client could take the id of a deleted schema, or use up the ids that other
		// subjects need. So require a permission on the whole registry.
		return d.Authorize(registry.AlterConfigs, registry.Whole)
	}
	return d.checkWritable(r.Subject)
}

func (d Decider) chooseNumber(r Registration) (int32, error) {
	highest := d.State.Highest(r.Subject, subjects.All)
	switch {
	case r.ID != nil && r.Version > 0:
		return r.Version, nil
	case highest == nil:
		return 1, nil
	case highest.Number == math.MaxInt32:
		return 0, Errorf(NotPermitted,
			"Subject '%s' has the highest possible version. Delete that permanently, or use another subject.", r.Subject)
	}
	return highest.Number + 1, nil
}

// prepare returns the schema of a registration in the form that would be stored. An imported schema
// inherits nothing from earlier versions or the config.
func (d Decider) prepare(r Registration, number int32) (o opened, err error) {
	s, how := r.Schema, asImported
	if r.ID == nil {
		how = strictnessOf(d.Config(r.Subject))
		s, err = d.complete(r, number)
	}
	if err != nil {
		return o, err
	}
	if isBlank(s.Text) {
		return o, emptySchema()
	}
	if err := checkMetadataSize([]any{s.Metadata, s.RuleSet}); err != nil {
		return o, err
	}
	o, err = d.canonical(r.Subject, s, how, r.Normalize)
	if err == nil && len(o.Text) > schema.MaxBytes {
		err = tooLargeToStore(o.Text)
	}
	return o, err
}

func strictnessOf(c subjects.Config) strictness {
	if isFalse(c.ValidateNewSchemas) {
		return asImported
	}
	return asNew
}

func (d Decider) checkSuccessor(r Registration, o opened, number int32) error {
	config := d.Config(r.Subject)
	messages, err := d.incompatibilities(o, d.State.NewestFirst(r.Subject, subjects.Live), config)
	switch {
	case err != nil:
		return err
	case len(messages) > 0:
		return Errorf(Incompatible, "The schema is incompatible with an earlier schema of subject '%s': %s",
			r.Subject, strings.Join(messages, "; "))
	case r.Version > 0 && r.Version != number:
		return Errorf(InvalidSchema, "The next version of subject '%s' is %d, not %d.", r.Subject, number, r.Version)
	}
	return nil
}

// chooseID returns the id for a new version: the id that its schema already has in the context, or
// else an id that was never used.
func (d Decider) chooseID(v *subjects.Version) (int32, error) {
	context := subjects.ContextOf(v.Subject)
	if same := cmp.Or(d.State.FirstUseOfGUID(v.Subject, v.GUID), d.State.FirstUseOfGUID(context, v.GUID)); same != nil {
		// The GUID is a hash of the schema. The caller uses checkGUID to rule out a collision.
		return same.ID, nil
	}
	// An id must never be assigned to a second schema, or consumers would misread older records.
	// highest+1 is unused even in these cases:
	//
	//   - The newest schema was deleted. HighestID still counts its id.
	//   - The schemas topic has lost records. The store then reserves an id at or above the lost
	//     ids, and HighestID counts it. An id reserved in GlobalContext applies to all contexts,
	//     including those that were lost entirely.
	//   - Two brokers choose the same id at once. The topic's leader accepts a write only if the
	//     log still ends where the writer last read it. So the second broker has to choose again.
	highest := max(d.State.HighestID(context), d.State.HighestID(subjects.GlobalContext))
	if highest == math.MaxInt32 {
		return 0, Errorf(NotPermitted, "%s has had the highest possible id. Choose a free one in mode IMPORT, or use another context.",
			describe(context))
	}
	return highest + 1, nil
}

// checkGUID returns an error if a different schema in any context has the guid of v. The guid is an
// MD5 hash, so a client could construct a collision to make consumers resolve the wrong schema.
func (d Decider) checkGUID(v *subjects.Version) error {
	for context := range d.State.ContextsOfGUID(v.GUID) {
		other := d.State.FirstUseOfGUID(context, v.GUID)
		if other != nil && !other.Is(&v.Schema) {
			return Errorf(NotPermitted, "A different schema has the same guid %s. Change the text or the metadata.", v.GUID)
		}
	}
	return nil
}

// checkImport checks the schema id that the client has chosen in IMPORT mode. The id must not
// belong to a different schema. If it did in the past, it may be reused only if force is set.
func (d Decider) checkImport(v *subjects.Version, force bool) error {
	context := subjects.ContextOf(v.Subject)
	owner := d.State.FirstUse(context, v.ID)
	if owner != nil && (owner.GUID != v.GUID || !owner.Is(&v.Schema)) {
		return Errorf(NotPermitted, "%s has another schema under id %d. Choose another id.", describe(context), v.ID)
	}
	guid, isRetired := d.State.Retired(context, v.ID)
	if owner == nil && isRetired && guid != v.GUID && !guid.IsLost() && !force {
		return Errorf(NotPermitted,
			"Id %d once belonged to another schema, which records may still name. Choose another id, or add force=true.", v.ID)
	}
	replaced := d.State.Version(v.Subject, v.Number, subjects.All)
	if replaced == nil || replaced.ID == v.ID {
		return nil
	}
	// Overwriting a version with another id destroys the old version, so it needs the same
	// permission and reference check as a permanent deletion.
	return cmp.Or(d.Authorize(registry.Delete, v.Subject), d.checkUnreferenced(replaced, subjects.All, ""))
}

// store returns the records that add v to the registry. The records also permanently delete the
// subject's older soft-deleted versions with the same schema id, unless a schema references them.
func (d Decider) store(v *subjects.Version) subjects.Decision {
	batch := d.State.NewBatch()
	batch.Put(v)
	for old := range d.State.Uses(v.Subject, v.ID) {
		if old.Deleted && old.Number < v.Number && first(d.State.Referrers(old, subjects.All)) == nil {
			batch.Remove(old)
		}
	}
	return batch.Decision()
}
