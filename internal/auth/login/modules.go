package login

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"gregor/internal/auth/loginconfig"
	"gregor/internal/auth/sasl"
)

var errNoModules = errors.New("is not set, and there is no login configuration file")

// jaas is the login modules of one mechanism on one listener.
type jaas struct {
	modules []sasl.LoginModule
	where   string // the name of the setting, or the file and its section
}

// modules returns the validated JAAS login modules from sasl.jaas.config or, if that is not set,
// from the JAAS file.
func (s settings) modules() (jaas, error) {
	props := s.v.Static()
	modules, where, err := s.findModules(props)
	if err != nil {
		return jaas{}, err
	}
	if err := loginconfig.Check(props, modules); err != nil {
		return jaas{}, fmt.Errorf("%s: %w", where, err)
	}
	return jaas{modules, where}, nil
}

func (s settings) findModules(props map[string]string) (modules []sasl.LoginModule, where string, err error) {
	name := s.prefix() + "sasl.jaas.config"
	if text, ok := s.v.Text(name); ok {
		if strings.TrimSpace(text) == "" && sasl.IsScram(s.mechanism) {
			return nil, name, nil
		}
		m, err := sasl.ParseJAAS(text)
		if err != nil {
			return nil, "", fmt.Errorf("%s: %w", name, err)
		}
		return []sasl.LoginModule{m}, name, nil
	}
	modules, where, err = loginconfig.Section(props, strings.ToLower(s.listener)+"."+sasl.ServerSection, sasl.ServerSection)
	if errors.Is(err, loginconfig.ErrNoFile) {
		err = fmt.Errorf("%s %w (%s): one of them must have the users and passwords of %s",
			name, errNoModules, sasl.LoginConfigKey, s.mechanism)
	}
	return modules, where, err
}

// isAbsent reports whether err only means that no JAAS login module is configured. That is
// acceptable for a SCRAM server.
func isAbsent(err error) bool {
	return errors.Is(err, errNoModules) || errors.Is(err, loginconfig.ErrNoSection) || errors.Is(err, fs.ErrNotExist)
}
