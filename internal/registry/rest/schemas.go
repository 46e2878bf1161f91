package rest

import (
	"iter"
	"maps"
	"slices"

	"gregor/internal/registry"
	"gregor/internal/registry/decide"
	"gregor/internal/registry/subjects"
)

// cachedFromBytes is the minimum length of a schema whose encoded response is cached. Shorter
// schemas are cheaper to encode again.
const cachedFromBytes = 2 << 10

// findByID returns a schema version for the schema id in the URL path. If this broker does not know
// the id in the requested subject or context, the id may be new. findByID then first catches up
// with the leader of the schemas topic. With the parameter fetchMaxId, it always catches up.
func (c *call) findByID() (d decide.Decider, v *subjects.Version, err error) {
	id, err := parseNumber("id", c.id)
	if err != nil {
		return d, nil, err
	}
	d, err = c.recent()
	if err != nil {
		return d, nil, err
	}
	scope := d.State.Resolve(subjects.Qualify(c.query.Get("subject"), c.scope))
	needsCurrent := c.flag("fetchMaxId")
	if v := d.ExactlyByID(scope, id); v != nil && !needsCurrent {
		return d, v, nil
	}
	d, err = c.currentOrLastKnown(func(d decide.Decider) bool {
		v, _ := d.ByID(scope, id)
		return v != nil && !needsCurrent && subjects.ContextOf(v.Subject) == subjects.ContextOf(scope)
	})
	if err == nil {
		v, err = d.ByID(scope, id)
	}
	return d, v, err
}

func getByID(c *call) (any, error) {
	d, v, err := c.findByID()
	if err != nil {
		return nil, err
	}
	a, err := c.present(d, v)
	a.ID = nil
	if c.flag("fetchMaxId") {
		a.MaxID = d.State.HighestID(subjects.ContextOf(v.Subject))
	}
	isPlain := a.Text == v.Text && a.Tags == nil && a.MaxID == 0 && slices.Equal(a.References, v.References)
	if err != nil || !isPlain || len(v.Text) < cachedFromBytes {
		return a, err
	}
	// All clients share this cache. That is safe because findByID has checked that this client may
	// read v.
	body, ok := c.api.answers.Get(v)
	if !ok {
		body = subjects.EncodeJSON(a)
		c.api.answers.Add(v, body, len(body))
	}
	return verbatim(body), nil
}

func getTextByID(c *call) (any, error) {
	d, v, err := c.findByID()
	if err != nil {
		return nil, err
	}
	return c.presentText(d, v)
}

func listSubjectsOfID(c *call) (any, error) {
	return listUses(c, func(v *subjects.Version) any { return v.Subject })
}

func listVersionsOfID(c *call) (any, error) {
	type use struct {
		Subject string `json:"subject"`
		Version int32  `json:"version"`
	}
	return listUses(c, func(v *subjects.Version) any { return use{v.Subject, v.Number} })
}

// listUses lists the subjects that use the requested schema id, omitting those the client may not
// read. The show function builds each list item from one version of the subject.
func listUses(c *call, show func(*subjects.Version) any) (any, error) {
	d, found, err := c.findByID()
	if err != nil {
		return nil, err
	}
	uses := d.Readable(d.State.Uses(subjects.ContextOf(found.Subject), found.ID))
	previous := ""
	return page(c, unlimited, filterMap(uses, func(v *subjects.Version) (any, bool) {
		isFirst := v.Subject != previous
		previous = v.Subject
		return show(v), isFirst && c.filter().Admits(v)
	}))
}

// stateFor returns a Decider for looking up guid. If this broker does not know the guid, it first
// catches up with the leader of the schemas topic.
func (c *call) stateFor(guid subjects.GUID) (decide.Decider, error) {
	d, err := c.recent()
	if err != nil || d.ExactlyByGUID(guid) != nil {
		return d, err
	}
	return c.current()
}

func getByGUID(c *call) (any, error) {
	guid, ok := subjects.ParseGUID(c.id)
	if !ok {
		return nil, decide.Errorf(decide.SchemaNotFound, "Schema %.40q not found. A guid is a UUID.", c.id)
	}
	d, err := c.stateFor(guid)
	if err != nil {
		return nil, err
	}
	v, err := d.ByGUID(guid)
	if err != nil {
		return nil, err
	}
	a, err := c.present(d, v)
	a.Subject = ""
	a.Version = 0
	a.ID = nil
	return a, err
}

func listIDsOfGUID(c *call) (any, error) {
	type contextID struct {
		Context string `json:"context"`
		ID      int32  `json:"id"`
	}
	// A malformed guid parses as the zero guid, which matches no schema.
	guid, _ := subjects.ParseGUID(c.id)
	d, err := c.stateFor(guid)
	if err != nil {
		return nil, err
	}
	return page(c, unlimited, filterMap(d.InEachContext(guid), func(v *subjects.Version) (contextID, bool) {
		return contextID{subjects.ContextName(subjects.ContextOf(v.Subject)), v.ID}, true
	}))
}

func listSchemas(c *call) (any, error) {
	d, err := c.current()
	if err != nil {
		return nil, err
	}
	prefix := subjects.Qualify(c.query.Get("subjectPrefix"), c.scope)
	var aliases map[string][]string
	if c.flag("aliases") {
		aliases = aliasesByTarget(d, prefix)
	}
	names := mergeSorted(d.State.Subjects(prefix, c.filter()), slices.Sorted(maps.Keys(aliases)))
	ruleType := c.query.Get("ruleType")
	return page(c, maxSchemas, filterMap(c.versionsOf(d, names), func(v *subjects.Version) (schemaAnswer, bool) {
		a := answerOf(v)
		a.Aliases = aliases[v.Subject]
		return a, ruleType == "" || v.RuleSet.HasType(ruleType)
	}))
}

// versionsOf yields the versions of the named subjects that the client may read, filtered by the
// query parameters "deleted" and "latestOnly".
func (c *call) versionsOf(d decide.Decider, names iter.Seq[string]) iter.Seq[*subjects.Version] {
	names = filterMap(names, func(subject string) (string, bool) { return subject, c.caller.May(registry.Read, subject) })
	if c.flag("latestOnly") {
		return filterMap(names, func(subject string) (*subjects.Version, bool) {
			v := d.State.Highest(subject, c.filter())
			return v, v != nil
		})
	}
	return d.State.VersionsOfEach(names, c.filter())
}

func aliasesByTarget(d decide.Decider, prefix string) map[string][]string {
	aliases := map[string][]string{}
	for subject := range d.State.SubjectsWithConfig(prefix) {
		target := d.State.Resolve(subject)
		if target != subject && d.Caller.May(registry.Describe, subject) {
			aliases[target] = append(aliases[target], subject)
		}
	}
	return aliases
}

// mergeSorted yields the union of two sorted sets.
func mergeSorted(names iter.Seq[string], more []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		rest := more
		for name := range names {
			for ; len(rest) > 0 && rest[0] <= name; rest = rest[1:] {
				if rest[0] != name && !yield(rest[0]) {
					return
				}
			}
			if !yield(name) {
				return
			}
		}
		slices.Values(rest)(yield)
	}
}
