package jsonschema

import (
	"math/rand/v2"
	"slices"
	"testing"

	judge "github.com/santhosh-tekuri/jsonschema/v6"
	"pgregory.net/rapid"

	"gregor/internal/registry/schema"
	"gregor/test/kit"
)

const documentsPerSchema = 40

type fataler interface {
	Helper()
	Fatalf(format string, args ...any)
}

func mustParse(t fataler, text string, imports ...schema.Import) schema.Parsed {
	t.Helper()
	p, err := Parse(schema.Source{Text: text, Imports: imports})
	if err != nil {
		t.Fatalf("%.500s is refused: %v", text, err)
	}
	return p
}

func compare(reader, writer schema.Parsed, lenient bool) ([]string, error) {
	return reader.Incompatibilities(writer, schema.Comparison{Reader: "new", Writer: "old", Lenient: lenient, Budget: schema.NewBudget()})
}

func mustCompare(t fataler, reader, writer string, lenient bool) []string {
	t.Helper()
	sentences, err := compare(mustParse(t, reader), mustParse(t, writer), lenient)
	if err != nil {
		t.Fatalf("%.500s after %.500s: %v", reader, writer, err)
	}
	return sentences
}

func drawGenerator(t *rapid.T) generator {
	seeds := rapid.SliceOfN(rapid.Uint64(), 2, 2).Draw(t, "seeds")
	return generator{rand.New(rand.NewPCG(seeds[0], seeds[1])), rapid.Bool().Draw(t, "modern")}
}

func judgeOf(t fataler, s object) *judge.Schema {
	compiler := judge.NewCompiler()
	if err := compiler.AddResource("test:///schema", s); err != nil {
		t.Fatalf("%v", err)
	}
	return compiler.MustCompile("test:///schema")
}

// withExceptions returns a copy of the reader schema that is relaxed by two deliberate rules of
// Confluent's compatibility check:
//   - A required property may be absent if it has a default.
//   - A document may match several branches of a oneOf.
//
// The rules are not applied inside keywords such as "not" and "if", where a looser subschema can
// make the whole schema stricter.
func withExceptions(reader object) object {
	relaxed := clone(reader)
	isPositive := func(s object, keyword string) bool {
		counted := keyword == "contains" && s["maxContains"] != nil && reader["$schema"] != "http://json-schema.org/draft-07/schema#"
		return keyword != "not" && keyword != "if" && !counted
	}
	eachSchema(relaxed, isPositive, func(s object) {
		if required, ok := s["required"].([]any); ok {
			properties, _ := s["properties"].(object)
			s["required"] = slices.DeleteFunc(required, func(name any) bool {
				property, _ := properties[name.(string)].(object)
				_, hasDefault := property["default"]
				return hasDefault
			})
		}
		if branches := s["oneOf"]; branches != nil {
			parts, _ := s["allOf"].([]any)
			s["allOf"] = append(parts, object{"anyOf": branches})
			delete(s, "oneOf")
		}
		if s["$ref"] != nil {
			s["$ref"] = "#/definitions/relaxed"
		}
	})
	relaxed["definitions"] = object{"d": reader["definitions"].(object)["d"], "relaxed": relaxed["definitions"].(object)["d"]}
	return relaxed
}

func TestACompatibleSchemaAcceptsTheDocumentsOfTheOldOne(t *testing.T) {
	var compatible, incompatible, accepted, excepted int
	check := func(t *rapid.T, g generator, reader, writer object) {
		if len(mustCompare(t, toJSON(reader), toJSON(writer), false)) > 0 {
			incompatible++
			return
		}
		compatible++
		r, w := judgeOf(t, reader), judgeOf(t, writer)
		for range documentsPerSchema {
			document := g.document(writer, 2)
			switch {
			case w.Validate(document) != nil:
			case r.Validate(document) == nil:
				accepted++
			case judgeOf(t, withExceptions(reader)).Validate(document) == nil:
				excepted++
			default:
				t.Fatalf("compatible, but only the old schema accepts %s\nold: %s\nnew: %s",
					toJSON(document), toJSON(writer), toJSON(reader))
			}
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		g := drawGenerator(t)
		for range kit.Size(15, 500) {
			a, b := g.pair()
			check(t, g, a, b)
			check(t, g, b, a)
		}
	})
	t.Logf("%d compatible and %d incompatible pairs; %d documents accepted, and %d only by an exception",
		compatible, incompatible, accepted, excepted)
	if compatible < incompatible/3 || incompatible < compatible/3 || accepted < 10*compatible || excepted > accepted/50 {
		t.Error("want both verdicts often, ten accepted documents for each compatible pair, and few exceptions")
	}
}

func TestEverySchemaIsCompatibleWithItself(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := drawGenerator(t)
		for range kit.Size(10, 500) {
			text := toJSON(g.root())
			if sentences := mustCompare(t, text, text, g.IntN(2) == 0); len(sentences) > 0 {
				t.Fatalf("%s: got %q, want nothing", text, sentences)
			}
		}
	})
}

func TestEncodeAcceptsWhatAnIndependentValidatorAccepts(t *testing.T) {
	verdicts := map[bool]int{}
	rapid.Check(t, func(t *rapid.T) {
		g := drawGenerator(t)
		for range kit.Size(10, 200) {
			s := g.root()
			ours, theirs := mustParse(t, toJSON(s)), judgeOf(t, s)
			for range documentsPerSchema {
				document := g.document(s, 2)
				_, _, got := ours.Encode([]byte(toJSON(document)), "")
				if want := theirs.Validate(document); (got == nil) != (want == nil) {
					t.Fatalf("%s with the schema %s: got %v, want %v", toJSON(document), toJSON(s), got, want)
				}
				verdicts[got == nil]++
			}
		}
	})
	if verdicts[true] < verdicts[false]/3 || verdicts[false] < verdicts[true]/3 {
		t.Errorf("the verdicts are %v, want both often", verdicts)
	}
}
