package selection

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var names = []string{"orders", "orders.eu", "orders-eu", "debug-1", "debug-22", "a,b", "Pay", "two\nlines"}

func mustParse(t *testing.T, text string) Selection {
	t.Helper()
	s, err := Parse(text)
	if err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	return s
}

func selectedBy(matches func(string) bool) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !matches(name) }), " ")
}

func TestEachFormOfASelectionHasTheSameNames(t *testing.T) {
	for _, c := range []struct {
		selected, excluded []string
		want               string
	}{
		{nil, nil, strings.Join(names, " ")},
		{[]string{All}, nil, strings.Join(names, " ")},
		{[]string{None}, nil, ""},
		{[]string{"orders, debug-1"}, nil, "orders debug-1"},
		{[]string{"orders.eu"}, nil, "orders.eu"},
		{[]string{"orders.eu", "Pay"}, nil, "orders.eu Pay"},
		{[]string{"orders.eu|Pay"}, nil, "orders.eu orders-eu Pay"},
		{[]string{`debug-\d{2,3},a\,b`}, nil, "debug-22 a,b"},
		{[]string{`a[,]b, (x,|orders), \Qy,z\E`}, nil, "orders a,b"},
		{[]string{"(?i)pay, ORDERS"}, nil, "Pay"},
		{[]string{"^(?!debug-|or)(?!t).*$"}, nil, "a,b Pay"},
		{[]string{"ord.*"}, []string{"orders"}, "orders.eu orders-eu"},
		{[]string{"ord.*, Pay"}, []string{"orders.eu, Pay"}, "orders orders-eu"},
		{nil, []string{"debug-.*, o.*", "t.*"}, "a,b Pay"},
	} {
		s, err := FromOptions(c.selected, c.excluded)
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{s.String(), s.Joined()} {
			if got := selectedBy(mustParse(t, text).Matches); got != c.want {
				t.Errorf("%q without %q, as %q, selects %q, want %q", c.selected, c.excluded, text, got, c.want)
			}
		}
	}
}

func TestAJoinedSelectionIsARegularExpressionUnlessItExcludes(t *testing.T) {
	joined := mustParse(t, "orders.eu, (?i)pay, debug-[0-9]").Joined()
	if got := selectedBy(regexp.MustCompile("^(?:" + joined + ")$").MatchString); got != "orders.eu debug-1 Pay" {
		t.Errorf("%s selects %q", joined, got)
	}
	if _, err := regexp.Compile(mustParse(t, "(?!a)b, c").Joined()); err == nil {
		t.Error("a reader that knows no exclusions would accept the text")
	}
}

func TestSlipsAreRefused(t *testing.T) {
	for list, want := range map[string]string{
		"": "is empty", "a,,b": "is empty", "a, ": "is empty", "*": "write .* instead", "a, debug-*": "write debug-.* instead",
		"(": "not valid", "a)|(b": "not valid", "(?!a": "--exclude", "a(?!b).*": "--exclude", ".*(?<!-dlq)": "--exclude",
		"(.*a?){1000}(.*b?){1000}": "limit",
	} {
		_, selectErr := FromOptions([]string{list}, nil)
		_, excludeErr := FromOptions(nil, []string{list})
		for _, err := range []error{selectErr, excludeErr} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q: got %v, want %q", list, err, want)
			}
		}
	}
}

func TestEachEntryMustMatch(t *testing.T) {
	for text, want := range map[string][]string{
		"": nil, All: nil, None: nil, "orders|gone": nil, "(?!gone)": nil,
		"orders, ordres, x.*": {"ordres", "x.*"},
		"(?!Pay)orders, Pay":  {"Pay"},
		"(?!.*).*":            {"(?!.*).*"},
	} {
		if got := mustParse(t, text).Unmatched(names); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
	if got := mustParse(t, All).Unmatched(nil); len(got) > 0 {
		t.Errorf("all of no names is a slip: %q", got)
	}
}

func TestEachExclusionCanBeChecked(t *testing.T) {
	for list, want := range map[string]string{None: "<nil>", "orders.eu, debug-.*": "<nil>", "Pay, order": `"order"`, "x.*": "x.*"} {
		s, err := FromOptions([]string{"orders"}, []string{list})
		if err == nil {
			err = mustParse(t, s.Joined()).CheckExclusions(names)
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %s", list, err, want)
		}
	}
}

func TestAChangeBringsExcludedNamesBackOnlyIfItSaysSo(t *testing.T) {
	stored := mustParse(t, "(?!orders-)o.*, Pay")
	for change, want := range map[string]string{
		"": "orders orders.eu Pay", "(?!Pay)": "orders orders.eu", "o.*": "orders orders.eu", "(?!Pay)o.*": "orders orders.eu orders-eu",
	} {
		s, err := stored.Change(mustParse(t, change))
		if got := selectedBy(s.Matches); err != nil || got != want {
			t.Errorf("after the change %q: got %q and %v, want %q", change, got, err, want)
		}
	}
	nothing, _ := FromOptions(nil, []string{None})
	if s, err := stored.Change(nothing); err != nil || s.String() != "o.*, Pay" {
		t.Errorf("after the exclusion of no name: got %q and %v, want no exclusion", s, err)
	}
}

func TestAnExpressionThatWouldBacktrackForEverIsMatched(t *testing.T) {
	if mustParse(t, "(?!(a+)+c)(a+)+b").Matches(strings.Repeat("a", 10_000)) {
		t.Error("the name is selected")
	}
}

func TestAListOfNamesIsNotLimitedLikeAnExpression(t *testing.T) {
	var many []string
	for i := range 50_000 {
		many = append(many, fmt.Sprint("orders.of.customer-", i))
	}
	s, err := FromOptions([]string{strings.Join(many, ","), "debug-.*"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := s.Unmatched(append(many[1:], "debug-1")); !slices.Equal(got, many[:1]) || s.Matches("orders-of-customer-1") {
		t.Errorf("got the unmatched entries %.200q, want only %q, and dots that are dots", got, many[0])
	}
}
