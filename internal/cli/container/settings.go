package container

import (
	"errors"
	"fmt"
	"slices"

	"gregor/internal/config"
)

// Settings contains the properties of a server, and remembers where each has come from.
type Settings struct {
	*Container
	Properties map[string]string
	Warnings   []config.Warning

	variables map[string]string // the variable that has set a property, if any
	file      string            // the mounted file that was read, or ""
}

func (c *Container) newSettings() *Settings {
	return &Settings{Container: c, Properties: map[string]string{}, variables: map[string]string{}}
}

func (s *Settings) set(key, value, variable string) {
	s.Properties[key] = value
	s.variables[key] = variable
}

// setDefault sets a property unless it is already set. The last argument names the environment
// variable that the value came from, or is "" for a built-in default.
func (s *Settings) setDefault(key, value, variable string) {
	if _, ok := s.Properties[key]; !ok {
		s.set(key, value, variable)
	}
}

func (s *Settings) warn(variable, message string) {
	s.Warnings = append(s.Warnings, config.Warning{Key: variable, Message: message})
}

// WithVariables returns s.Warnings followed by the given warnings. If a warning is about a security
// setting, it adds the name of the environment variable that the setting came from.
func (s *Settings) WithVariables(warnings []config.Warning) []config.Warning {
	all := slices.Clone(s.Warnings)
	for _, w := range warnings {
		if variable := s.variables[w.Key]; variable != "" && config.IsAboutSecurity(w.Key) {
			w.Key += " (" + variable + ")"
		}
		all = append(all, w)
	}
	return all
}

// Explain adds to a configuration error where the setting came from, such as the name of the
// environment variable.
func (s *Settings) Explain(err error) error {
	if bad, ok := errors.AsType[*config.Error](err); ok && s.variables[bad.Key] != "" {
		return fmt.Errorf("%s: %w", s.variables[bad.Key], err)
	}
	if s.file != "" {
		return fmt.Errorf("%w (the settings come from the container's variables and %s)", err, s.file)
	}
	return fmt.Errorf("%w (the settings come from the container's variables)", err)
}
