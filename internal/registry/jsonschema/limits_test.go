package jsonschema

import (
	"strconv"
	"strings"
	"testing"

	"gregor/internal/registry/schema"
)

// repeated joins n copies of a text with commas. In copy i, it replaces THIS with i, and NEXT with
// i+1.
func repeated(n int, text string) string {
	copies := make([]string, n)
	for i := range copies {
		copies[i] = strings.ReplaceAll(strings.ReplaceAll(text, "THIS", strconv.Itoa(i)), "NEXT", strconv.Itoa(i+1))
	}
	return strings.Join(copies, ",")
}

// chain returns a JSON schema with n copies of the link definition, followed by the last
// definition. In each copy, REF is replaced by a reference to the next definition.
func chain(n int, link, last string) string {
	link = strings.ReplaceAll(link, "REF", `{"$ref":"#/d/NEXT"}`)
	return `{"$ref":"#/d/0","d":[` + repeated(n, link) + "," + last + "]}"
}

func TestLargeComparisonsEndWithAVerdictOrAtTheBudget(t *testing.T) {
	const costly = "too costly"
	for _, c := range []struct {
		name, text string // the placeholder X in text is 2 in the old schema and 1 in the new
		sentences  int
		err        string
	}{
		{"references that double", chain(100, `{"properties":{"a":REF,"b":REF}}`, `{"maximum":X}`), 1, ""},
		{"a long chain", chain(20_000, `REF`, `{"maximum":X}`), 1, ""},
		{"a long cycle", chain(20_000, `REF`, `{"$ref":"#"}`), 0, ""},
		{"a deep chain", chain(maxNesting, `{"items":REF}`, `{"maximum":X}`), 0, costly},
		{"a wide oneOf with one change", `{"oneOf":[{"minimum":X},` + repeated(5000, `{"const":THIS}`) + `]}`, 0, ""},
		{"a wide oneOf that is all new", `{"oneOf":[` + repeated(5000, `{"const":THIS.X}`) + `]}`, 0, costly},
		{"a huge enum", `{"enum":[` + repeated(50_000, `THIS`) + `,-X]}`, 1, ""},
		{"huge numbers", `{"maximum":Xe999999999,"multipleOf":Xe-999999999}`, 1, ""},
		{"many changes", `{"properties":{` + repeated(1000, `"THIS":{"maximum":X}`) + `}}`, schema.MaxMessages, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := compare(mustParse(t, strings.ReplaceAll(c.text, "X", "1")),
				mustParse(t, strings.ReplaceAll(c.text, "X", "2")), false)
			wantError(t, c.name, err, c.err)
			if len(got) != c.sentences {
				t.Errorf("got %d sentences, want %d", len(got), c.sentences)
			}
		})
	}
}

func TestCostlySchemasAreRefused(t *testing.T) {
	for _, c := range [][3]string{
		{"deep", strings.Repeat(`{"not":`, 100_000), "nested more than"},
		{"a long pattern", `{"pattern":"` + strings.Repeat("[", 100_000) + `"}`, "the limit is 16384"},
		{"large classes", `{"pattern":"` + strings.Repeat(`\\p{L}`, 3000) + `"}`, "cost too much"},
		{"folded classes", `{"pattern":"(?iu)` + strings.Repeat(`[ -\\x{10FFFF}]`, 100) + `"}`, "cost too much"},
		{"many patterns", `{"anyOf":[` + repeated(1000, `{"pattern":"(aTHIS){1000}"}`) + `]}`, "cost too much"},
		{"a long address", `{"$id":"` + strings.Repeat("a", 100_000) + `/","anyOf":[` + repeated(10_000, `{"$id":"THIS"}`) + `]}`,
			"cost too much"},
	} {
		_, err := Parse(schema.Source{Text: c[1]})
		wantError(t, c[0], err, c[2])
	}
}

func TestCostlyValidationsEnd(t *testing.T) {
	for _, c := range [][2]string{
		{`{"$ref":"#"}`, "leads to no schema"},
		{`{"not":{"$ref":"#"}}`, "a part of itself"},
		{chain(100, `{"anyOf":[REF,REF]}`, `{}`), "too much work"},
		{`{"pattern":"^(a|aa)+$"}`, "does not match"},
	} {
		wantError(t, c[0], encodeError(mustParse(t, c[0]), `"`+strings.Repeat("a", 100)+`!"`), c[1])
	}
}

func TestLargeValidDocumentsMatchTheirPatternsWithinTheBudget(t *testing.T) {
	addresses := "[" + repeated(50_000, `"first.last.THIS@mail.example.com"`) + "]"
	for _, c := range [][2]string{
		{`{"items":{"pattern":"^(?!\\.)(?!.*\\.\\.)[\\w'+.-]*[\\w+-]@([a-z0-9][a-z0-9-]*\\.)+[a-z]{2,}$"}}`, addresses},
		{`{"items":{"pattern":"^[\\w.]{1,64}@[a-z.]{1,255}$","format":"email"}}`, addresses},
		{`{"pattern":"^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$"}`, `"` + strings.Repeat("QUJD", 250_000) + `QQ=="`},
		{`{"pattern":"^(.|\\n)*$"}`, `"` + strings.Repeat(`a line\n`, 100_000) + `"`},
		{`{"not":{"pattern":"\\w+@"}}`, `"` + strings.Repeat("a", 500_000) + `\n"`},
	} {
		wantError(t, c[0], encodeError(mustParse(t, c[0]), c[1]), "")
	}
}

func TestAMatchAlwaysCostsTheSameSteps(t *testing.T) {
	p := newPattern(`^(?=a)(a|aa)+$`, schema.NewBudget())
	left := map[int]bool{}
	for range 10 {
		budget := schema.NewBudget()
		p.matches(strings.Repeat("a", 18)+"!", budget)
		left[budget.Left()] = true
	}
	if len(left) != 1 || left[0] {
		t.Errorf("the budgets have %v steps left, want one number above zero", left)
	}
}

func TestEndlessBacktrackingEnds(t *testing.T) {
	p := mustParse(t, `{"patternProperties":{"^(?=a)(a|aa)+$":{}}}`)
	properties := "{" + repeated(1000, `"`+strings.Repeat("a", 100)+`THIS":{}`) + "}"
	wantError(t, "validating", encodeError(p, properties), "too much work")
	_, err := compare(p, mustParse(t, `{"properties":`+properties+"}"), false)
	wantError(t, "comparing", err, "too costly")
}
