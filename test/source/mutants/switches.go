package mutants

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// switchVariable is the environment variable that names the mutant to enable.
const switchVariable = "GREGOR_MUTANT"

// source is a parsed file of Go.
type source struct {
	text string
	file *ast.File
}

func parse(path, text string) (source, error) {
	file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
	return source{text, file}, err
}

func (s source) offset(p token.Pos) int { return int(p - s.file.FileStart) }

func (s source) of(n ast.Node) string { return s.text[s.offset(n.Pos()):s.offset(n.End())] }

// switchedFile is a source file, together with the code to insert for its mutants.
type switchedFile struct {
	source
	switches map[int]string // the code to insert, by byte offset
}

// WithSwitches returns source files, keyed by path, that contain all the mutants at once. An
// environment variable enables one of them at run time. The root argument is the module's
// directory. It returns an error if a mutant no longer matches the source.
func WithSwitches(root string, all []Mutant) (map[string]string, error) {
	files := map[string]*switchedFile{}
	names := map[string]bool{}
	for _, m := range all {
		if names[m.Name] {
			return nil, fmt.Errorf("two mutants are named %q", m.Name)
		}
		names[m.Name] = true
		if err := m.addTo(files, root); err != nil {
			return nil, fmt.Errorf("%s: %w", m.Name, err)
		}
	}
	sources := map[string]string{}
	for path, f := range files {
		sources[path] = f.String()
		declaration := fmt.Sprintf("package %s\nimport \"os\"\nvar playedMutant = os.Getenv(%q)\n", f.file.Name, switchVariable)
		sources[filepath.Join(filepath.Dir(path), "played_mutant.go")] = declaration
	}
	return sources, nil
}

func (m Mutant) addTo(files map[string]*switchedFile, root string) error {
	before, after, err := m.apply(root)
	if err != nil {
		return err
	}
	for path, text := range after {
		if files[path] == nil {
			original, err := parse(path, before[path])
			if err != nil {
				return err
			}
			files[path] = &switchedFile{original, map[int]string{}}
		}
		changed, err := parse(path, text)
		if err != nil {
			return err
		}
		if err := files[path].add(m.Name, changed); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

// add inserts one mutant into the file. For each declaration that the mutant changes, it adds code
// that uses the changed version when the mutant is enabled.
func (f *switchedFile) add(name string, changed source) error {
	if len(changed.file.Decls) != len(f.file.Decls) {
		return fmt.Errorf("a mutant cannot add or remove a declaration")
	}
	for i, decl := range changed.file.Decls {
		original := f.file.Decls[i]
		if changed.of(decl) == f.of(original) {
			continue
		}
		if function, ok := decl.(*ast.FuncDecl); ok {
			start := f.offset(original.(*ast.FuncDecl).Body.Lbrace) + 1
			f.switches[start] += fmt.Sprintf("\nif playedMutant == %q { %s }\n", name, changed.callInPlace(function))
			continue
		}
		variables := decl.(*ast.GenDecl)
		if variables.Tok != token.VAR || len(variables.Specs) != 1 {
			return fmt.Errorf("a mutant can change only a function, or a variable with a declaration of its own")
		}
		f.switches[len(f.text)] += fmt.Sprintf("\nfunc init() { if playedMutant == %q { %s } }\n", name, changed.of(variables.Specs[0]))
	}
	return nil
}

// callInPlace returns Go source that runs the body of the given function and then returns. The body
// is wrapped in a function literal with the same parameters and results. That preserves the meaning
// of its labels, defers and short variable declarations.
func (s source) callInPlace(function *ast.FuncDecl) string {
	var parameters, arguments []string
	for _, field := range function.Type.Params.List {
		spread := ""
		if _, ok := field.Type.(*ast.Ellipsis); ok {
			spread = "..."
		}
		for _, name := range field.Names {
			if name.Name != "_" {
				parameters = append(parameters, name.Name+" "+s.of(field.Type))
				arguments = append(arguments, name.Name+spread)
			}
		}
	}
	resultsAndBody := s.text[s.offset(function.Type.Params.End()):s.offset(function.End())]
	call := fmt.Sprintf("func(%s)%s(%s)", strings.Join(parameters, ", "), resultsAndBody, strings.Join(arguments, ", "))
	if function.Type.Results == nil {
		return call + "; return"
	}
	return "return " + call
}

// String returns the source of the file, including the inserted code that enables a mutant at run
// time.
func (f *switchedFile) String() string {
	text := f.text
	for _, at := range slices.Backward(slices.Sorted(maps.Keys(f.switches))) {
		text = text[:at] + f.switches[at] + text[at:]
	}
	return text
}
