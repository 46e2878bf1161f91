package rest

import (
	"encoding/json/jsontext"
	"maps"
	"slices"
	"strings"

	"gregor/internal/registry"
	"gregor/internal/registry/decide"
	"gregor/internal/registry/subjects"
)

// fields is a JSON object with undecoded values, for requests in which null differs from a missing
// field.
type fields map[string]jsontext.Value

// configUpdate is the body of PUT /config, where the level is named "compatibility" instead of
// "compatibilityLevel".
type configUpdate struct {
	subjects.Config
	Compatibility *string `json:"compatibility,omitzero"`
}

func updateOf(c subjects.Config) configUpdate {
	u := configUpdate{Config: c}
	u.Level = ""
	if c.Level != "" {
		u.Compatibility = new(string(c.Level))
	}
	return u
}

func (u configUpdate) config() (subjects.Config, error) {
	u.Level = ""
	if u.Compatibility != nil {
		u.Level = subjects.Level(*u.Compatibility)
	}
	u.Tidy()
	if u.Policy != "STRICT" && u.Policy != "LENIENT" {
		// Drop an unknown policy, as Confluent's registry does. If it were stored, Confluent's
		// registry would skip the whole record when reading the schemas topic.
		u.Policy = ""
	}
	if u.Compatibility != nil && !u.Level.Valid() {
		return u.Config, decide.Errorf(decide.InvalidLevel,
			"The compatibility level %.40q is invalid. Use NONE, BACKWARD, FORWARD or FULL, or one of the last three with _TRANSITIVE.",
			u.Level)
	}
	return u.Config, nil
}

func getConfig(c *call) (any, error) {
	d, err := c.current()
	switch {
	case err != nil:
		return nil, err
	case c.flag("defaultToGlobal"):
		return d.Config(c.scope), nil
	}
	return d.OwnConfig(c.scope)
}

func putConfig(c *call) (any, error) {
	var changes fields
	if err := c.decodeBody(&changes); err != nil {
		return nil, err
	}
	c.noteConfig(changes)
	var config subjects.Config
	err := c.write(func(d decide.Decider) (none subjects.Decision, err error) {
		old, _ := d.State.OwnConfig(c.scope)
		config, err = c.changed(old, changes)
		if err != nil {
			return none, err
		}
		return d.SetConfig(c.scope, config)
	})
	answer := struct {
		configUpdate
		Alias *string `json:"alias,omitzero"`
	}{configUpdate: updateOf(config)}
	// An empty alias in the response confirms that the request has removed the alias.
	if config.Alias != "" || string(changes["alias"]) == `""` {
		answer.Alias = &config.Alias
	}
	return answer, err
}

// changed returns old with the fields in changes replaced. Nested objects are replaced as a whole,
// not merged.
func (c *call) changed(old subjects.Config, changes fields) (subjects.Config, error) {
	var all fields
	if err := c.decodeJSON(subjects.EncodeJSON(updateOf(old)), &all); err != nil {
		return old, err
	}
	maps.Copy(all, changes)
	var update configUpdate
	if err := c.decodeJSON(subjects.EncodeJSON(all), &update); err != nil {
		return old, err
	}
	return update.config()
}

// noteConfig records the changed config fields for the audit log. It omits the values of metadata
// and rules, which may be sensitive.
func (c *call) noteConfig(changes fields) {
	for name, value := range changes {
		switch name {
		case "compatibility", "compatibilityPolicy", "compatibilityGroup", "alias", "aliasForDeks",
			"normalize", "validateFields", "validateNewSchemas", "validateRules":
			c.note(name, strings.Trim(string(value), `"`))
		case "defaultMetadata", "overrideMetadata", "defaultRuleSet", "overrideRuleSet":
			c.note(name, "changed")
		}
	}
}

func deleteConfig(c *call) (any, error) {
	var old subjects.Config
	err := c.write(func(d decide.Decider) (decision subjects.Decision, err error) {
		old, decision, err = d.DeleteConfig(c.scope)
		return decision, err
	})
	return old, err
}

type modeAnswer struct {
	Mode subjects.Mode `json:"mode,omitempty"`
}

func getMode(c *call) (any, error) {
	d, err := c.current()
	switch {
	case err != nil:
		return nil, err
	case c.flag("defaultToGlobal"):
		return modeAnswer{d.State.Mode(c.scope)}, nil
	}
	mode, err := d.OwnMode(c.scope)
	return modeAnswer{mode}, err
}

var errFixedModes = decide.Errorf(decide.NotPermitted, "Modes cannot be changed, because this registry has mode.mutability=false.")

// putMode sets the mode, or deletes it if the request's mode is null. The response echoes the
// request body.
func putMode(c *call) (any, error) {
	if c.api.o.FixedModes {
		return nil, errFixedModes
	}
	body := struct {
		Mode *string `json:"mode"`
	}{Mode: new("")}
	if err := c.decodeBody(&body); err != nil {
		return nil, err
	}
	if body.Mode == nil {
		c.note("mode", "null")
		return body, c.write(func(d decide.Decider) (subjects.Decision, error) {
			// Ignore the error: it only means that there was no mode to delete.
			_, decision, _ := d.DeleteMode(c.scope, false)
			return decision, nil
		})
	}
	mode := subjects.Mode(strings.ToUpper(*body.Mode))
	c.note("mode", mode)
	return body, c.write(func(d decide.Decider) (subjects.Decision, error) { return d.SetMode(c.scope, mode, c.flag("force")) })
}

func deleteMode(c *call) (any, error) {
	if c.api.o.FixedModes {
		return nil, errFixedModes
	}
	var old modeAnswer
	err := c.write(func(d decide.Decider) (decision subjects.Decision, err error) {
		old.Mode, decision, err = d.DeleteMode(c.scope, c.flag("recursive"))
		return decision, err
	})
	return old, err
}

func listContexts(c *call) (any, error) {
	d, err := c.current()
	if err != nil {
		return nil, err
	}
	return page(c, unlimited, filterMap(slices.Values(d.State.Contexts()), func(context string) (string, bool) {
		name := subjects.ContextName(context)
		return name, strings.HasPrefix(name, c.query.Get("contextPrefix")) && maySee(d, context)
	}))
}

func maySee(d decide.Decider, context string) bool {
	if context == subjects.DefaultContext || d.Caller.May(registry.Describe, registry.Whole) {
		return true
	}
	for subject := range d.State.Subjects(context, subjects.All) {
		if d.Caller.May(registry.Describe, subject) {
			return true
		}
	}
	return false
}

func deleteContext(c *call) (any, error) {
	return nil, c.write(func(d decide.Decider) (subjects.Decision, error) { return d.DeleteContext(c.scope) })
}
