package apply

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/admin/spec"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"

	"go.yaml.in/yaml/v3"
)

// maxPartitions catches a slip of the keyboard. The cluster has lower limits of its own.
const maxPartitions = 1_000_000

// entityKinds are the parts of a quota's entity.
var entityKinds = []string{"user", "client-id", "ip"}

// parser turns YAML into a File.
type parser struct {
	walker
	*File
	dir    string // Relative paths of passwords begin here.
	getenv func(string) string
	// similar has the topics by their [metadata.CollisionKey].
	similar map[string]string
}

// parse reads the text of a file. Its documents add up to one description.
func parse(name, text, dir string, getenv func(string) string) (*File, error) {
	p := parser{File: &File{path: name, lines: map[spec.Place]int{}}, dir: dir, getenv: getenv, similar: map[string]string{}}
	for _, root := range p.documents(text) {
		p.document(root)
	}
	if len(p.lines) == 0 && len(p.mistakes) == 0 {
		return nil, fmt.Errorf("%s describes nothing; gregor export prints an example", name)
	}
	return p.File, p.errorOf(p.mistakes)
}

func (p *parser) document(root *yaml.Node) {
	c := &p.cluster
	sections := p.record(root, "the file", "settings", "topics", "groups", "acls", "quotas", "users")
	if n := sections["settings"]; n != nil {
		at := spec.Place{Part: spec.Settings}
		if isNull(n) {
			p.fail(n, "settings is empty; remove the line, or write settings: {} if the cluster shall have none")
		}
		p.lines[at] = n.Line
		c.Settings = p.settings(n, at, c.Settings)
	}
	section(p, sections, spec.Topics, &c.Topics, p.topic)
	section(p, sections, spec.Groups, &c.Groups, p.group)
	section(p, sections, spec.ACLs, &c.ACLs, p.acls)
	section(p, sections, spec.Quotas, &c.Quotas, p.quota)
	section(p, sections, spec.Users, &c.Users, p.user)
}

// section reads a list. Only [] is an empty list: a heading without entries may be the end of a
// file that was cut off, and --prune would remove everything.
func section[T any](p *parser, sections map[string]*yaml.Node, part spec.Part, list *[]T, entry func(*yaml.Node)) {
	n := sections[string(part)]
	if n == nil {
		return
	}
	p.lines[spec.Place{Part: part}] = n.Line
	if *list == nil {
		*list = []T{}
	}
	n = p.resolve(n)
	switch {
	case isNull(n):
		p.fail(n, "%s is empty; remove the line, or write %s: [] if the cluster shall have none", part, part)
	case n.Kind != yaml.SequenceNode:
		p.fail(n, "%s must be a list, in which each entry begins with a dash", part)
	default:
		for _, item := range n.Content {
			entry(item)
		}
	}
}

// define notes the line of a place, and reports a second definition.
func (p *parser) define(at spec.Place, n *yaml.Node) {
	if first, exists := p.lines[at]; exists {
		p.fail(n, "%s is already in line %d", at, first)
		return
	}
	p.lines[at] = n.Line
}

// entry reads a mapping that needs its first key. It returns nil after a mistake.
func (p *parser) entry(n *yaml.Node, what string, keys ...string) map[string]*yaml.Node {
	before := len(p.mistakes)
	values := p.record(n, what, keys...)
	if values[keys[0]] != nil {
		return values
	}
	if len(p.mistakes) == before {
		p.fail(n, "%s needs the key %s", what, keys[0])
	}
	return nil
}

// settings adds the entries of n, which may be nil, to a map, which may be nil too.
func (p *parser) settings(n *yaml.Node, at spec.Place, settings map[string]string) map[string]string {
	if settings == nil {
		settings = map[string]string{}
	}
	if n == nil {
		return settings
	}
	for _, f := range p.fields(n, "settings", 0) {
		at.Key = f.name
		// Only the cluster's settings can meet again, in another document.
		if at.Part == spec.Settings {
			p.define(at, f.key)
		}
		p.lines[at] = f.key.Line
		if err := spec.CheckKey(at.Part, f.name); err != nil {
			p.fail(f.key, "%v", err)
			continue
		}
		var values []string
		for _, item := range p.items(f.value) {
			values = append(values, p.text(item, f.name))
		}
		settings[f.name] = strings.Join(values, ",")
		if len(values) > 1 && len(settings[f.name]) > maxValueBytes {
			p.fail(f.key, "%s is longer than %d bytes", f.name, maxValueBytes)
		}
	}
	return settings
}

func (p *parser) topic(n *yaml.Node) {
	values := p.entry(n, "a topic", "name", spec.PartitionsKey, spec.ReplicasKey, "settings")
	if values == nil {
		return
	}
	t := spec.Topic{Name: p.checked(values["name"], "name", p.checkTopicName)}
	at := spec.Place{Part: spec.Topics, Name: t.Name}
	if t.Name == "" {
		return
	}
	p.define(at, values["name"])
	count := func(key string, most int) int {
		if values[key] == nil {
			return 0
		}
		p.lines[spec.Place{Part: spec.Topics, Name: t.Name, Key: key}] = values[key].Line
		return p.number(values[key], key, 1, most)
	}
	t.Partitions = int32(count(spec.PartitionsKey, maxPartitions))
	t.Replicas = int16(count(spec.ReplicasKey, math.MaxInt16))
	t.Settings = p.settings(values["settings"], at, nil)
	p.cluster.Topics = append(p.cluster.Topics, t)
}

func (p *parser) checkTopicName(name string) error {
	if ident.IsOfBrokers(name) || name == ident.MetadataTopic {
		return errors.New("the brokers manage " + name + " themselves; remove it")
	}
	if key := metadata.CollisionKey(name); key != "" {
		if other := cmp.Or(p.similar[key], name); other != name {
			return fmt.Errorf("%s collides with the topic %s, because Kafka does not tell . from _", name, other)
		}
		p.similar[key] = name
	}
	return metadata.ValidateTopicName(name)
}

func (p *parser) group(n *yaml.Node) {
	values := p.entry(n, "a group", "name", "settings")
	if values == nil {
		return
	}
	at := spec.Place{Part: spec.Groups, Name: p.name(values["name"], "name")}
	if at.Name != "" {
		p.define(at, values["name"])
		p.cluster.Groups = append(p.cluster.Groups, spec.Group{Name: at.Name, Settings: p.settings(values["settings"], at, nil)})
	}
}

func (p *parser) quota(n *yaml.Node) {
	values := p.entry(n, "a quota", slices.Concat([]string{"limits", "default"}, entityKinds)...)
	if values == nil {
		return
	}
	q := spec.Quota{Entity: map[string]*string{}, Limits: map[string]float64{}}
	for _, kind := range entityKinds {
		if values[kind] != nil {
			q.Entity[kind] = new(p.name(values[kind], kind))
		}
	}
	if values["default"] != nil {
		for _, item := range p.items(values["default"]) {
			kind := p.choice(item, "default", entityKinds...)
			if q.Entity[kind] != nil {
				p.fail(item, "a quota is either for one %s, or their default", kind)
			}
			q.Entity[kind] = nil
		}
	}
	if len(q.Entity) == 0 {
		p.fail(n, "a quota needs user, client-id, ip or default")
		return
	}
	at := spec.Place{Part: spec.Quotas, Name: q.String()}
	p.define(at, n)
	for _, f := range p.fields(values["limits"], "limits", 0) {
		at.Key = f.name
		p.lines[at] = f.key.Line
		p.checked(f.value, f.name, func(text string) error {
			limit, err := strconv.ParseFloat(text, 64)
			if err != nil || !(limit > 0) || math.IsInf(limit, 0) {
				return fmt.Errorf("%q is not a number above 0", text)
			}
			q.Limits[f.name] = limit
			return nil
		})
	}
	p.cluster.Quotas = append(p.cluster.Quotas, q)
}
