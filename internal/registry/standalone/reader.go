package standalone

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/config"
)

// reader reads settings. It remembers which settings were read, and the first mistake.
type reader struct {
	values   map[string]string
	used     map[string]bool
	warnings []config.Warning
	err      error
}

func (p *reader) text(key string) string {
	p.used[key] = true
	return p.values[key]
}

// refuse records a mistake. The message quotes the value, so key must not hold a secret.
func (p *reader) refuse(key, reason string) {
	p.fail(&config.Error{Key: key, Value: new(p.values[key]), Reason: reason})
}

func (p *reader) fail(err error) { p.err = cmp.Or(p.err, err) }

func (p *reader) addWarning(key, message string) {
	p.warnings = append(p.warnings, config.Warning{Key: key, Message: message})
}

func (p *reader) list(key string, fallback ...string) []string {
	if items := properties.List(p.text(key)); len(items) > 0 {
		return items
	}
	return fallback
}

// choice returns one of the valid values in upper case, or "" if the setting is missing. An empty
// value is a mistake: it usually comes from an unset variable, and must not turn a protection off.
func (p *reader) choice(key string, valid ...string) string {
	value := strings.ToUpper(p.text(key))
	if _, isSet := p.values[key]; isSet && !slices.Contains(valid, value) {
		p.refuse(key, "use one of "+strings.Join(valid, ", "))
	}
	return value
}

func (p *reader) isFalse(key string) bool { return p.choice(key, "TRUE", "FALSE") == "FALSE" }

func (p *reader) number(key string, fallback, least, most int) int {
	n, err := strconv.Atoi(cmp.Or(p.text(key), strconv.Itoa(fallback)))
	if err != nil || n < least || n > most {
		p.refuse(key, fmt.Sprintf("use a number from %d to %d", least, most))
	}
	return n
}

// java returns the properties of Java that the file sets, which apply to all connections.
func (p *reader) java() map[string]string {
	found := map[string]string{}
	for key := range p.values {
		if config.LookupJava(key) != nil || key == config.IgnoreJavaKey || key == "config.literal.keys" {
			found[key] = p.text(key)
		}
	}
	return found
}
