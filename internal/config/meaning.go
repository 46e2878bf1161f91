package config

import (
	"embed"
	"fmt"
	"strings"
	"sync"
)

// meaningFiles has one file for each scope. A line "NAME: TEXT" says what a setting does in gregor,
// in one or two sentences of our own. A line "[SUBJECT]" begins a section of the reference, which
// lists the settings in the order of the file.
//
// TEXT is left out for a broker setting that is only the default, the minimum or the maximum of a
// topic or group setting; see derivedMeaning.
//
//go:embed meanings/*.txt
var meaningFiles embed.FS

// Subject is a section of the reference: settings of one scope that belong together.
type Subject struct {
	Title string
	Keys  []*Key
}

type explanations struct {
	subjects [4][]Subject // by scope
	meanings map[*Key]string
}

// explained reads the meanings on first use, because a node starts without them. It panics on an
// unknown name, which would mean a broken build.
var explained = sync.OnceValue(func() *explanations {
	all := &explanations{meanings: map[*Key]string{}}
	// The broker is last, because some of its meanings are derived from the others.
	for _, scope := range []Scope{ScopeTopic, ScopeGroup, ScopeClientMetrics, ScopeBroker} {
		if err := all.read(scope); err != nil {
			panic(fmt.Sprintf("meanings/%s.txt: %v", scope, err))
		}
	}
	return all
})

// Meaning says in one or two sentences what the setting does. For a setting that gregor refuses or
// ignores, it says what the setting does in Kafka.
func (k *Key) Meaning() string { return explained().meanings[k] }

// Documentation returns the text that DescribeConfigs, the console and the reference show: the
// meaning, followed by the effect if gregor refuses or ignores the setting.
func (k *Key) Documentation() string {
	switch k.Status {
	case Used:
		return k.Meaning()
	case Refused:
		return k.Meaning() + " gregor accepts only the default: " + k.Why + "."
	}
	return k.Meaning() + " gregor ignores it: " + strings.TrimPrefix(k.Effect(), ignoredPrefix) + "."
}

// Subjects returns the keys of a scope, grouped for a reader. The caller must not change them.
func Subjects(scope Scope) []Subject { return explained().subjects[scope] }

func (e *explanations) read(scope Scope) error {
	file, err := meaningFiles.ReadFile("meanings/" + scope.String() + ".txt")
	if err != nil {
		return err
	}
	var subjects []Subject
	for line := range strings.Lines(string(file)) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		if strings.HasPrefix(line, "[") {
			subjects = append(subjects, Subject{Title: strings.Trim(line, "[]")})
			continue
		}
		name, text, _ := strings.Cut(line, ":")
		k := Lookup(scope, name)
		if k == nil || len(subjects) == 0 {
			return fmt.Errorf("%q is not a setting below a subject", name)
		}
		if text == "" {
			text = e.derivedMeaning(name)
		}
		e.meanings[k] = strings.TrimSpace(text)
		last := &subjects[len(subjects)-1]
		last.Keys = append(last.Keys, k)
	}
	e.subjects[scope] = subjects
	return nil
}

// derivedMeaning explains a broker setting by the topic or group setting that it bounds, or whose
// only default it is. It returns "" for other settings.
func (e *explanations) derivedMeaning(name string) string {
	for _, bounds := range groupBounds {
		unit := ""
		if strings.HasSuffix(bounds.key, ".ms") {
			unit = ", in milliseconds,"
		}
		switch name {
		case bounds.low:
			return "The lowest value" + unit + " that a group may choose for its setting " + bounds.key + "."
		case bounds.high:
			return "The highest value" + unit + " that a group may choose for its setting " + bounds.key + "."
		}
	}
	for _, scope := range []Scope{ScopeTopic, ScopeGroup} {
		for _, k := range Keys(scope) {
			if len(k.Inherits) == 1 && k.Inherits[0] == (Inherit{Name: name, Factor: 1}) {
				return "The default of the " + scope.String() + " setting " + k.Name + ". " + e.meanings[k]
			}
		}
	}
	return ""
}

// TypeInWords describes the type and the valid values, such as "long, at least -1".
func (k *Key) TypeInWords() string {
	kind, valid := strings.ToLower(k.Type.String()), k.ValidText
	bounds, exception, hasException := strings.Cut(valid, " or ")
	low, high, isRange := strings.Cut(strings.Trim(bounds, "[]"), ",...")
	high = strings.TrimPrefix(high, ",")
	choices, ignoresCase := strings.CutPrefix(valid, "(case insensitive) ")
	switch {
	case !strings.HasPrefix(choices, "["), strings.HasPrefix(valid, "[partitionId]"):
		return kind // The meaning describes the form, or the value must only not be empty.
	case isRange && high == "":
		return kind + ", at least " + low
	case isRange && hasException:
		return kind + ", from " + low + " to " + high + ", or " + exception
	case isRange:
		return kind + ", from " + low + " to " + high
	case k.Type == TypeList:
		return kind + ", any of: " + strings.Trim(choices, "[]")
	case ignoresCase:
		return kind + ", in upper or lower case one of: " + strings.Trim(choices, "[]")
	}
	return kind + ", one of: " + strings.Trim(choices, "[]")
}
