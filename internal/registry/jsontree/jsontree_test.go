package jsontree

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"gregor/internal/registry/schema"
)

func TestATreeIsPrintedAsJacksonPrintsIt(t *testing.T) {
	const numbers = `[-0, -0.0, 1.50, 1e3, 12e6, 0.001, 0.000001, 1.0e-7, 5e-324, 1e999, 123456789012345678901, NaN]`
	for _, c := range []struct {
		style      Style
		text, want string
	}{
		{Style{}, `{"b": 1, /* c */ "a": [true, false, null, {}], "b": 2} // d`, `{"b":2,"a":[true,false,null,{}]}`},
		{Style{}, `"\u00e9\/\u001f\u000a<\ud83d\ude00\"\\" rest`, `"é/\u001F\n<😀\"\\"`},
		{Style{}, numbers, `[0,-0.0,1.5,1000.0,1.2E7,0.001,1.0E-6,1.0E-7,4.9E-324,"Infinity",123456789012345678901,"NaN"]`},
		{Style{BigDecimal: true}, numbers, `[0,0.0,1.50,1E+3,1.2E+7,0.001,0.000001,1.0E-7,5E-324,1E+999,123456789012345678901,"NaN"]`},
		{Style{SortKeys: true}, `{"ﬁ":1,"😀":2,"a":[{"b":1,"B":2}]}`, `{"a":[{"B":2,"b":1}],"😀":2,"ﬁ":1}`},
	} {
		v, err := Parse(c.text, Syntax{Comments: true, NonFinite: true, Trailing: true})
		if err != nil {
			t.Fatal(err)
		}
		if got := v.Print(c.style); got != c.want {
			t.Errorf("%s is printed as %s, want %s", c.text, got, c.want)
		}
	}
}

func TestAnErrorSaysWhatIsWrongAndWhere(t *testing.T) {
	for _, c := range [][2]string{
		{"{\n \"é\" 1}", "line 2, column 6: expected ':', but found '1'"},
		{`[1,]`, "column 4: expected a value"},
		{`{"a":1`, "expected ',' or '}', but the text ends"},
		{`1 // c`, "column 3: expected the end"},
		{`NaN`, "column 1: expected a value"},
		{`["\x"]`, "column 2: invalid"},
		{"[" + strings.Repeat("5e-324,", maxLongExponents+1), "three or more digits"},
		{`1e1234567890`, "an exponent must have"},
		{strings.Repeat("1", maxNumberLength+1), "a number has more than"},
		{strings.Repeat("[", schema.MaxDepth+1), "nested more than"},
		{strings.Repeat("[", schema.MaxDepth), "the text ends"},
	} {
		if _, err := Parse(c[0], Syntax{}); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%.20s: got %v, want %q", c[0], err, c[1])
		}
	}
}

func TestALargeObjectFindsItsKeysAfterADeletion(t *testing.T) {
	object := &Value{Kind: Object}
	for i := range 200 {
		object.Set(fmt.Sprint(i%100), NewString(fmt.Sprint(i)))
	}
	object.Delete("3")
	if len(object.Members) != 99 || object.Get("3") != nil || object.Get("99").Text != "199" {
		t.Errorf("got %s, want the last value of each key but 3", object.Print(Style{}))
	}
}

func FuzzParse(f *testing.F) {
	f.Add(`{"a":[1,-2.50e3,"\ud800\n",null],"a":{"b":true}}`)
	f.Fuzz(func(t *testing.T, text string) {
		v, err := Parse(text, Syntax{})
		if err != nil {
			if json.Valid([]byte(text)) && strings.Contains(err.Error(), "expected") {
				t.Fatalf("valid JSON is refused: %v", err)
			}
			return
		}
		if exact := v.Print(Style{BigDecimal: true, SortKeys: true}); !json.Valid([]byte(text)) || !json.Valid([]byte(exact)) {
			t.Fatalf("the text, or its print %s, is not JSON", exact)
		}
		printed := v.Print(Style{})
		if again, err := Parse(printed, Syntax{}); err != nil || again.Print(Style{}) != printed {
			t.Fatalf("%s changes when it is read again: %v", printed, err)
		}
	})
}
