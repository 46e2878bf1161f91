package validate

import (
	"bytes"
	"errors"
	"fmt"

	"gregor/internal/metadata"
	"gregor/internal/registry/framing"
	"gregor/internal/registry/subjects"
)

// The error messages in this file have no grammatical subject. The caller prefixes them with "The
// key", "The value" or the header's name.
var errNoName = errors.New("does not begin with the id or guid of a schema")

// unregistered is the error for a schema id or guid that is not registered under the required
// subject. Its message is built only if the record is refused.
type unregistered struct {
	name framing.Name
	// subject is empty if it cannot be determined: the naming strategy needs the schema's record
	// name, but the schema is unknown.
	subject string
}

func (u unregistered) Error() string {
	if u.subject == "" {
		return "names " + describe(u.name) + ", which is not registered"
	}
	return fmt.Sprintf("names %s, which is not registered under the subject %.300s", describe(u.name), u.subject)
}

func describe(name framing.Name) string {
	if name.IsGUID {
		return "the schema guid " + name.String()
	}
	return fmt.Sprint("the schema id ", name.ID)
}

// lookup finds the schemas of one batch.
type lookup struct {
	state     *subjects.State // nil if the schemas topic has not been loaded yet
	parsed    *parsedSchemas
	topic     string
	hasMissed bool
}

// accepted caches the leading bytes that identify the schema of the last valid key or value. In
// most batches, all records begin with the same bytes.
type accepted struct {
	prefix  [32]byte
	size    int
	version *subjects.Version
}

// find looks up the schema version for a key or value. The front argument holds its first bytes,
// which start with the schema id or guid. It returns an error unless the schema is registered under
// the subject that the rule requires.
func (l *lookup) find(rule metadata.SubjectRule, last *accepted, front []byte) (*subjects.Version, error) {
	if last.version != nil && bytes.HasPrefix(front, last.prefix[:last.size]) {
		return last.version, nil
	}
	name, rest, ok := framing.Cut(front)
	if !ok {
		return nil, errNoName
	}
	subject, rest, err := l.subjectOf(rule, name, rest)
	if err != nil {
		return nil, err
	}
	if l.state == nil || !l.state.Registered(subject, name) {
		return nil, l.miss(name, subject)
	}
	version := l.firstUse(l.state.Resolve(subject), name)
	if prefix := front[:len(front)-len(rest)]; len(prefix) <= len(last.prefix) {
		last.size = copy(last.prefix[:], prefix)
		last.version = version
	}
	return version, nil
}

// subjectOf returns the subject under which a schema must be registered, according to the topic's
// subject name strategy. rest is the part of data that was not needed to determine the subject.
func (l *lookup) subjectOf(rule metadata.SubjectRule, name framing.Name, data []byte) (subject string, rest []byte, err error) {
	switch rule.Strategy {
	case metadata.ByTopicName:
		return rule.TopicSubject, data, nil
	case metadata.ByRecordName:
		return l.recordName(name, data)
	case metadata.ByTopicRecordName:
		subject, rest, err = l.recordName(name, data)
		return l.topic + "-" + subject, rest, err
	}
	return "", nil, fmt.Errorf("cannot be validated, because topic %s has the unknown subject name strategy %.300s", l.topic, rule.Strategy)
}

func (l *lookup) recordName(name framing.Name, data []byte) (recordName string, rest []byte, err error) {
	version := l.firstUse(subjects.DefaultContext, name)
	if version == nil {
		return "", nil, l.miss(name, "")
	}
	recordName, rest, err = l.parsed.of(l.state, version).recordName(data)
	if err != nil {
		return "", nil, fmt.Errorf("names %s, but its subject is not known: %.300s", describe(name), err)
	}
	return recordName, rest, nil
}

func (l *lookup) firstUse(scope string, name framing.Name) *subjects.Version {
	switch {
	case l.state == nil:
		return nil
	case name.IsGUID:
		return l.state.FirstUseOfGUID(scope, name.GUID)
	}
	return l.state.FirstUse(scope, name.ID)
}

func (l *lookup) miss(name framing.Name, subject string) error {
	l.hasMissed = true
	return unregistered{name, subject}
}
