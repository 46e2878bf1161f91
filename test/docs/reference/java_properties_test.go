package reference

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/internal/config"
)

// javaSection is a table of the page, with the properties that gregor treats in the same way.
type javaSection struct {
	title, introduction, column string
	has                         func(*config.JavaKey) bool
}

var javaSections = []javaSection{
	{"Used", "gregor does what these properties ask for.", "meaning",
		func(k *config.JavaKey) bool { return k.Status == config.Used }},
	{"Refused", "The program refuses to start, unless the property has one of the values in parentheses. " +
		"A name that ends in `.debug` only causes a warning.", "reason",
		func(k *config.JavaKey) bool { return k.Status == config.Refused }},
	{"Ignored with a warning", "These have no effect. A server warns, unless the property has one of the values in parentheses.", "reason",
		func(k *config.JavaKey) bool { return k.Status == config.Irrelevant && !acceptsAnyValue(k) }},
	{"Ignored", "These have no effect, and cause no warning.", "reason",
		func(k *config.JavaKey) bool { return k.Status == config.Irrelevant && acceptsAnyValue(k) }},
}

func acceptsAnyValue(k *config.JavaKey) bool { return slices.Contains(k.Harmless, "*") }

func TestJavaPropertiesPageIsCurrent(t *testing.T) {
	var want strings.Builder
	for _, s := range javaSections {
		fmt.Fprintf(&want, "## %s\n\n%s\n\n| property | %s |\n|---|---|\n", s.title, s.introduction, s.column)
		for _, row := range s.rows() {
			fmt.Fprintf(&want, "| %s | %s |\n", strings.Join(row.properties, ", "), strings.ReplaceAll(row.why, "this program", "gregor"))
		}
		want.WriteString("\n")
	}
	keep(t, "docs/reference/java-properties.md", want.String())
}

type javaRow struct {
	properties []string
	why        string
}

// rows merges the properties that have the same reason. Used properties are merged only with their
// neighbours, because a meaning such as "the password of that store" refers to the row above it.
func (s javaSection) rows() (rows []javaRow) {
	for _, k := range config.JavaKeys() {
		if !s.has(k) {
			continue
		}
		last := len(rows) - 1
		i := slices.IndexFunc(rows, func(row javaRow) bool { return row.why == k.Why })
		if k.Status == config.Used && i != last {
			i = -1
		}
		if i < 0 {
			rows = append(rows, javaRow{why: k.Why})
			i = last + 1
		}
		rows[i].properties = append(rows[i].properties, javaProperty(k))
	}
	return rows
}

// javaProperty returns the name of a property, with the values that are always accepted.
func javaProperty(k *config.JavaKey) string {
	text := "`" + k.Name + "`"
	if kind, isOnly := strings.CutPrefix(k.Kind, "only "); isOnly {
		text += " (not as a " + map[string]string{"security": "`-D` option", "system": "security property"}[kind] + ")"
	}
	if len(k.Harmless) == 0 || acceptsAnyValue(k) {
		return text
	}
	var values []string
	for _, value := range k.Harmless {
		if value == `""` {
			values = append(values, "empty")
		} else {
			values = append(values, "`"+value+"`")
		}
	}
	return text + " (" + strings.Join(values, ", ") + ")"
}
