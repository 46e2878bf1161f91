package protobuf

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"gregor/internal/registry/schema"
)

// maxNameBytes limits the full name of a type, because that name is copied into the names of all
// nested types and into every use of the type.
const maxNameBytes = 1024

// symbols contains the types and extensions of a schema and its references, keyed by full name with
// a leading dot. As in Confluent's registry, all these symbols and the built-in symbols are visible
// in every file, even without an import.
type symbols struct {
	types      map[string]definition
	extensions map[string]*field
	files      map[string]*file // keyed by import path
	builtin    func() *symbols  // returns the built-in symbols; nil in the built-in table itself
}

func newSymbols(builtin func() *symbols) *symbols {
	return &symbols{types: map[string]definition{}, extensions: map[string]*field{}, files: map[string]*file{}, builtin: builtin}
}

// imported returns the file of an import, or nil.
func (s *symbols) imported(path string) *file {
	if f := s.files[path]; f != nil {
		return f
	}
	return s.builtin().files[path]
}

// fallback returns the built-in symbols if fullName is in a built-in package, and otherwise s. This
// avoids parsing the built-in files for most schemas.
func (s *symbols) fallback(fullName string) *symbols {
	if s.builtin != nil && (strings.HasPrefix(fullName, ".google.") || strings.HasPrefix(fullName, ".confluent.")) {
		return s.builtin()
	}
	return s
}

func (s *symbols) definition(fullName string) definition {
	if found, ok := s.types[fullName]; ok {
		return found
	}
	return s.fallback(fullName).types[fullName]
}

func (s *symbols) extension(fullName string) *field {
	return cmp.Or(s.extensions[fullName], s.fallback(fullName).extensions[fullName])
}

// linker builds the symbol table, and resolves type names. Each name is looked up once in every
// enclosing scope, which can be expensive, so the work is limited by a budget.
type linker struct {
	*symbols
	budget   *schema.Budget
	tooLarge error
	invalid  error // the first unknown type, not counting imported files
	// avoidsGroups makes a name mean a group only if it can mean nothing else. Confluent's registry
	// does not know groups as types, and the ids of normalized texts depend on what it finds.
	avoidsGroups bool
}

func newLinker(s *symbols) *linker { return &linker{symbols: s, budget: schema.NewBudget()} }

// link declares the types of all files, and then resolves their type names. It does not follow
// imports, so import cycles are harmless. If two files define the same type, the later file wins.
func link(files []*file, builtin func() *symbols) *linker {
	l := newLinker(newSymbols(builtin))
	for _, f := range files {
		l.declareFile(f)
	}
	for _, f := range files {
		l.resolveFile(f)
	}
	return l
}

func (l *linker) spend(steps int) bool {
	if l.tooLarge == nil && !l.budget.Spend(steps) {
		l.tooLarge = fmt.Errorf("%w: its names are too costly to resolve; use fewer types, or shorter names and less nesting",
			schema.ErrTooLarge)
	}
	return l.tooLarge == nil
}

// join returns the full name of name inside the scope outer. Once a limit is exceeded, it returns a
// dummy name without allocating.
func (l *linker) join(outer, name string) string {
	size := len(outer) + len(name)
	if size > maxNameBytes && l.tooLarge == nil {
		l.tooLarge = fmt.Errorf("%w: the full name of %.100s has more than %d bytes", schema.ErrTooLarge, name, maxNameBytes)
	}
	if !l.spend(size) {
		return "."
	}
	return outer + "." + name
}

func (l *linker) declareFile(f *file) {
	l.files[f.path] = f
	if f.pkg != "" {
		f.fullName = l.join("", f.pkg)
	}
	l.declare(f, &f.scope, f.messages)
}

func (l *linker) declare(f *file, s *scope, messages []*message) {
	for _, m := range messages {
		m.fullName = l.join(s.fullName, m.name)
		if !m.isGroup || l.types[m.fullName].file == nil {
			l.types[m.fullName] = definition{fullName: m.fullName, file: f, message: m}
		}
		l.declare(f, &m.scope, m.nestedTypes())
	}
	for _, e := range s.enums {
		fullName := l.join(s.fullName, e.name)
		l.types[fullName] = definition{fullName: fullName, file: f, enum: e}
		e.isOpen = f.featuresWith(e.options).isOpenEnum
		e.index()
	}
	s.eachExtension(func(extension *field) { l.extensions[l.join(s.fullName, extension.name)] = extension })
}

// index builds byName and byNumber. If several constants have the same number, the first wins.
func (e *enum) index() {
	e.byName = make(map[string]*constant, len(e.constants))
	e.byNumber = make(map[int]*constant, len(e.constants))
	for _, c := range slices.Backward(e.constants) {
		e.byName[c.name] = c
		e.byNumber[c.number] = c
	}
}

// candidates yields the full names that name may refer to from a scope, starting with the innermost
// scope.
func (l *linker) candidates(in *scope, name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if strings.HasPrefix(name, ".") {
			yield(name)
			return
		}
		outer := in.fullName
		for l.spend(2+(len(outer)+len(name))/16) && yield(outer+"."+name) && outer != "" {
			outer = outer[:strings.LastIndexByte(outer, '.')]
		}
	}
}

func (l *linker) resolve(in *scope, t *typeName) bool {
	for fullName := range l.candidates(in, t.written) {
		found := l.definition(fullName)
		if found.file == nil {
			continue
		}
		t.definition = found
		if !l.avoidsGroups || !found.isGroup() {
			break
		}
	}
	return t.file != nil
}

func (d definition) isGroup() bool { return d.message != nil && d.message.isGroup }

// require resolves the type name t. If the type is unknown and f is the main schema, not an
// imported file, require records an error. The user argument names the field or method that has the
// type, for the error message.
func (l *linker) require(f *file, in *scope, t *typeName, user string) {
	if !l.resolve(in, t) && f.path == "" && l.invalid == nil {
		l.invalid = fmt.Errorf("%.200s has the unknown type %.200s; define it, or add a reference to the schema that does",
			(in.fullName + "." + user)[1:], t.written)
	}
}

func (l *linker) resolveFile(f *file) {
	l.resolveExtends(f, &f.scope)
	eachType(f.messages, func(m *message) {
		l.resolveExtends(f, &m.scope)
		l.resolveFields(f, &m.scope, m.allFields())
		for _, member := range m.allFields() {
			member.resolveFeatures(f, m.isMapEntry)
		}
	})
	for _, s := range f.services {
		for _, m := range s.methods {
			l.require(f, &f.scope, &m.request.typ, m.name)
			l.require(f, &f.scope, &m.response.typ, m.name)
		}
	}
}

func (l *linker) resolveExtends(f *file, in *scope) {
	for _, e := range in.extends {
		if len(e.fields) > 0 {
			l.require(f, in, &e.extendee, e.fields[0].name)
			l.resolveFields(f, in, e.fields)
		}
	}
	in.eachExtension(func(extension *field) { extension.presence = cmp.Or(extension.label, optional) })
}

func (l *linker) resolveFields(of *file, in *scope, fields []*field) {
	for _, f := range fields {
		switch {
		case f.isGroup:
			body := f.typ.message
			f.typ.definition = definition{fullName: body.fullName, file: of, message: body}
		case f.keyType != "":
			l.resolveMap(of, in, f)
		case !isScalar(f.typ.written):
			l.require(of, in, &f.typ, f.name)
			if m := f.typ.message; m != nil && m.isMapEntry && f.label == repeated {
				f.entry = m
			}
		}
	}
}

// resolveMap generates the entry message of a map field, as a Protobuf compiler does. Like
// Confluent's registry, it accepts an unknown value type.
func (l *linker) resolveMap(of *file, in *scope, f *field) {
	if !isScalar(f.typ.written) {
		l.resolve(in, &f.typ)
	}
	f.entry = &message{name: camelCase("_"+f.name) + "Entry", file: of, isMapEntry: true}
	f.entry.fullName = l.join(in.fullName, f.entry.name)
	f.entry.options = options{{name: "map_entry", value: word("true")}}
	f.entry.fields = []*field{
		{name: "key", number: 1, typ: typeName{written: f.keyType}},
		{name: "value", number: 2, typ: f.typ},
	}
	inherited := f.options.features()
	for _, member := range f.entry.fields {
		if len(inherited) > 0 {
			member.options = options{{name: featuresOption, value: aggregate(inherited...)}}
		}
		member.resolveFeatures(of, true)
	}
}

// checkUnique returns an error if two top-level types or two services have the same name. Like
// Confluent's registry, it does not check nested types.
func checkUnique(f *file) error {
	var names []string
	for _, m := range f.messages {
		names = append(names, "type "+m.name)
	}
	for _, e := range f.enums {
		names = append(names, "type "+e.name)
	}
	for _, s := range f.services {
		names = append(names, "service "+s.name)
	}
	slices.Sort(names)
	for i := 1; i < len(names); i++ {
		if names[i] == names[i-1] {
			return fmt.Errorf("the %.200s is defined twice", names[i])
		}
	}
	return nil
}
