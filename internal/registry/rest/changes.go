package rest

import (
	"gregor/internal/base/words"
	"gregor/internal/registry"
	"gregor/internal/registry/decide"
	"gregor/internal/registry/subjects"
)

func register(c *call) (any, error) {
	body, err := c.decodeSchema()
	if err != nil {
		return nil, err
	}
	r := decide.Registration{
		Subject: c.scope, Schema: body.Schema, ID: body.ID, Version: body.Version, PropagateTags: body.PropagateTags,
		Normalize: c.flag("normalize"), Force: c.flag("force"),
	}
	r.AddTags, r.RemoveTags, err = convertTags(body.AddTags, body.RemoveTags)
	if err != nil {
		return nil, err
	}
	// Most registrations come from producers that have just started, and whose schema is already
	// registered. Answer these without a write, so that they succeed even while the schemas topic
	// is unavailable.
	if recent, err := c.recent(); err == nil && registered(recent, r).Version != nil {
		d, err := c.currentOrLastKnown(func(decide.Decider) bool { return r.Version != subjects.Latest && r.Text != "" })
		if err != nil {
			return nil, err
		}
		if m := registered(d, r); m.Version != nil {
			c.unchanged = true
			return c.presentRegistered(d, m)
		}
	}
	return c.addVersion(func(d decide.Decider) (decide.Match, subjects.Decision, error) { return d.Register(r) })
}

// registered tries a registration without writing anything. If the schema is already registered, it
// returns the existing version. If the registration would write a record or fail, it returns a zero
// Match, and the caller attempts the real registration. Only the real attempt logs a denied
// permission.
func registered(d decide.Decider, r decide.Registration) decide.Match {
	if !d.State.Has(r.Subject, subjects.Live) {
		return decide.Match{}
	}
	d.Caller = silent{d.Caller}
	m, decision, err := d.Register(r)
	if err != nil || len(decision.Records) > 0 {
		return decide.Match{}
	}
	return m
}

// silent is a registry.Caller whose Check does not log denials.
type silent struct{ registry.Caller }

func (s silent) Check(op registry.Operation, subject string) error {
	if !s.May(op, subject) {
		return decide.Errorf(decide.Denied, "The operation is denied.")
	}
	return nil
}

func retag(c *call) (any, error) {
	var body struct {
		subjects.Attachments
		NewVersion    int32             `json:"newVersion"`
		Add           []tagged          `json:"tagsToAdd"`
		Remove        []tagged          `json:"tagsToRemove"`
		RulesToMerge  *subjects.RuleSet `json:"rulesToMerge"`
		RulesToRemove []string          `json:"rulesToRemove"`
	}
	if err := c.decodeBody(&body); err != nil {
		return nil, err
	}
	body.Tidy()
	body.RulesToMerge.Tidy()
	add, remove, err := convertTags(body.Add, body.Remove)
	if err != nil {
		return nil, err
	}
	r := decide.Retagging{
		Subject: c.scope, Version: c.number, NewVersion: body.NewVersion, Add: add, Remove: remove,
		Metadata: body.Metadata, RuleSet: body.RuleSet, RulesToMerge: body.RulesToMerge, RulesToRemove: body.RulesToRemove,
	}
	return c.addVersion(func(d decide.Decider) (decide.Match, subjects.Decision, error) { return d.Retag(r) })
}

// addVersion stores the schema version that the add callback returns. Building the response can
// fail, so it is done before the write. Otherwise the client could get an error although its
// version was stored.
func (c *call) addVersion(add func(decide.Decider) (decide.Match, subjects.Decision, error)) (any, error) {
	var answer schemaAnswer
	err := c.write(func(d decide.Decider) (subjects.Decision, error) {
		m, decision, err := add(d)
		if err != nil {
			return decision, err
		}
		c.unchanged = len(decision.Records) == 0
		c.note("id", m.ID)
		c.note("version", m.Number)
		c.note("type", m.Type)
		answer, err = c.presentRegistered(d, m)
		return decision, err
	})
	return answer, err
}

func (c *call) presentRegistered(d decide.Decider, m decide.Match) (schemaAnswer, error) {
	a, err := c.presentMatch(d, m)
	a.Subject = ""
	return a, err
}

func deleteVersion(c *call) (any, error) {
	var number int32
	c.note("version", c.version)
	err := c.write(func(d decide.Decider) (decision subjects.Decision, err error) {
		number, decision, err = d.DeleteVersion(c.scope, c.number, c.flag("permanent"))
		return decision, err
	})
	if err == nil {
		c.note("version", number)
	}
	return number, err
}

func deleteSubject(c *call) (any, error) {
	var numbers []int32
	inParts := false
	err := c.write(func(d decide.Decider) (subjects.Decision, error) {
		left, decision, err := d.DeleteSubject(c.scope, c.flag("permanent"))
		if !inParts || len(left) > len(numbers) {
			numbers = left
		}
		inParts = inParts || decision.Partial
		return decision, err
	})
	if err == nil {
		c.note("versions", words.Some(numbers, 20))
	}
	return numbers, err
}
