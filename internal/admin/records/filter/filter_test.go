package filter

import (
	"errors"
	"strings"
	"testing"
	"time"

	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/scan"
	"gregor/internal/protocol/record"
)

var now = time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)

const order = ` {"status":"FAILED","amount":125.94,"id":9007199254740993,"note":null,"a.b":1,"#":2,"paid":false,"tags":["x","y"],` +
	`"user":{"name":"Zo\u00eb"},"items":[{"name":"gift"},{"price":"free"},{"price":12,"sizes":[1,2]}]}`

func match(expression string, value []byte) (bool, error) {
	f, err := Compile(expression, now)
	if err != nil {
		return false, err
	}
	r := &scan.Record{Partition: 2, Record: record.Record{Offset: 7, Timestamp: now.Add(-time.Hour).UnixMilli()}}
	r.Headers = []record.Header{{Key: "try", Value: []byte("1")}, {Key: "try", Value: []byte("3")}, {Key: "no-value"}}
	return f.Match(r, codec.Part{Raw: []byte("42"), Text: []byte("42")}, codec.Part{Raw: value, Text: value})
}

func wantMatch(t *testing.T, want bool, value []byte, expressions ...string) {
	t.Helper()
	for _, expression := range expressions {
		if got, err := match(expression, value); got != want || err != nil {
			t.Errorf("%s of %.40q gives %v, %v; want %v", expression, value, got, err, want)
		}
	}
}

func TestAFilterSeesAllPartsOfARecord(t *testing.T) {
	for _, expression := range []string{
		`value.status == "FAILED" && value.amount > 100`, `value.amount == 125.94`, `100 < value.amount < 200`, `!value.paid`,
		`value.id == 9007199254740993`, `value.id != 9007199254740992`, `value.note == nil`, `value.note == null`,
		`value["a.b"] + value["#"] == 3`, `value.user.name == 'Zoë'`, `value?.user?.name startsWith "Z"`, `value.tags[1] == "y"`,
		`"x" in value.tags`, `"note" in value`, `value.status not in ["NEW", "PAID"]`, `len(value.items) == 3`,
		`lower(value.status) matches "^f.*d$"`, `value contains "FAILED"`, `value != nil`, `(value.absent ?? 0) == 0`,
		`any(value.items, .price > 10)`, `count(value.items, has(.price)) == 2`, `any(value.items, all(.sizes, # < 3) && .sizes[1] == 2)`,
		`has(value.note) and not has(value.absent)`, `key == 42`, `key == "42"`, `key in [1, 42]`, `key % 2 == 0`, `len(key) == 2`,
		`headers.try > 2`, `headers["no-value"] == nil`, `"try" in headers`, `partition == 2 && offset in [7]`,
		`timestamp > "2h" && timestamp < "2030-01-31 11:01"`,
	} {
		wantMatch(t, true, []byte(order), expression)
		wantMatch(t, false, []byte(order), "!("+expression+")")
	}
}

func TestARecordThatLacksTheFieldDoesNotMatch(t *testing.T) {
	for _, value := range [][]byte{nil, {}, []byte(order), []byte(`text {"n":1}`), []byte("5"), []byte(`{"n"`), {0xff, 0}} {
		for _, lacking := range []string{
			`value.n == 1`, `value.n != 1`, `value.n == nil`, `value.n.m > 1`, `len(value.n) > 0`, `value.n not in [1]`,
			`value.status > 1`, `value.note > 1`, `any(value.n, # > 1)`, `headers.absent != "a"`,
		} {
			wantMatch(t, false, value, lacking, "!("+lacking+")", lacking+" && offset == 7")
			wantMatch(t, true, value, lacking+" || offset == 7", "!("+lacking+" && offset == 8)")
		}
	}
	wantMatch(t, true, nil, "value == nil")
}

func TestAMistakeInAFilterIsExplained(t *testing.T) {
	for expression, want := range map[string]string{
		`status == "FAILED"`:                 "write value.status for a field",
		`value.status == FAILED`:             `or "FAILED" for a text`,
		`value.status = "FAILED"`:            "Write it like",
		`"FAILED"`:                           "not a condition",
		`timestamp > "soon"`:                 "is not a time",
		`value matches "("`:                  "missing closing )",
		`value matches key`:                  "text in quotes",
		`len(repeat("a", 999999)) > 0`:       "only the functions",
		`let a = key + key; a == ""`:         "cannot have this",
		`offset in 1..999999`:                "cannot have a range",
		`value matches "(abcdefghijk){999}"`: "too large",
		strings.Repeat("(", 9000):            "may have only 8192",
		strings.Repeat("1 < (", 40) + "offset" + strings.Repeat(") < 2", 40): "too many parts",
	} {
		if _, err := match(expression, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s gives %v, want %q", expression, err, want)
		}
	}
}

func TestTheWorkForOneRecordIsLimited(t *testing.T) {
	list := "[" + strings.Repeat("1,", 2000) + "1]"
	for expression, value := range map[string]string{
		`any(value, any(value, any(value, # == 2)))`:         list,
		"len(value" + strings.Repeat("+value", 99) + ") > 0": strings.Repeat("a", 1<<20),
		`value matches "(a?){999}b"`:                         strings.Repeat("a", 1<<20),
		`len(value.a) > 0`:                                   `{"a":` + strings.Repeat("[", 1<<20),
	} {
		if _, err := match(expression, []byte(value)); !errors.Is(err, ErrTooCostly) {
			t.Errorf("%.40s gives %v, want that it is too costly", expression, err)
		}
	}
	large := `{"text":"` + strings.Repeat("a", 8<<20) + `","status":"FAILED"}`
	wantMatch(t, true, []byte(large), `value.status == "FAILED" && value.text contains "aa"`)
}

func TestLongNamesCountAsWork(t *testing.T) {
	list := []byte("[" + strings.Repeat("1,", 50_000) + "1]")
	for _, root := range []string{"key", "headers", "#"} {
		if _, err := match("any(value, has("+root+"."+strings.Repeat("n", 8000)+"))", list); !errors.Is(err, ErrTooCostly) {
			t.Errorf("a long name in %s gives %v, want that it is too costly", root, err)
		}
	}
}

func TestPatternsThatAreSlowToCompileAreRefused(t *testing.T) {
	for _, expression := range []string{
		"value matches `(?i)[" + strings.Repeat("B-\U0001e942", 100) + "]`",
		"value matches `(?i)[" + strings.Repeat(`B-\x{1e942}`, 100) + "]`",
		"value matches `[" + strings.Repeat(`\pL`, 1000) + "]`",
		// The middle of a < b < c is compiled twice.
		strings.Repeat("0 < count(value, ", 5) + "# matches `[" + strings.Repeat("a-z", 2000) + "]`" + strings.Repeat(") < 2", 5),
	} {
		if _, err := Compile(expression, now); err == nil || !strings.Contains(err.Error(), "patterns") {
			t.Errorf("%.40s gives %v, want that its patterns are refused", expression, err)
		}
	}
	wantMatch(t, true, []byte("Жук é"), "value matches `(?i)^[а-я]+ \\pL$`")
}

func TestASearchForALongTextCountsBothLengths(t *testing.T) {
	value := []byte(`{"text":"` + strings.Repeat("a", 600_000) + `","long":"` + strings.Repeat("a", 300_000) + `","short":"aa"}`)
	if _, err := match("value.text contains value.long", value); !errors.Is(err, ErrTooCostly) {
		t.Errorf("got %v, want that the search is too costly", err)
	}
	wantMatch(t, true, value, "value.text contains value.short", `value.text not contains "b"`, `"1 42" contains key`)
}

func FuzzFilter(f *testing.F) {
	f.Add(`any(value.items, .price > 10) || key == 1`, []byte(order))
	f.Fuzz(func(t *testing.T, expression string, value []byte) {
		matches, _ := match(expression, value)
		if opposite, _ := match("!("+expression+"\n)", value); matches && opposite {
			t.Errorf("both %s and its opposite match %q", expression, value)
		}
	})
}
