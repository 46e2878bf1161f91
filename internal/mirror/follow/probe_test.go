package follow

import (
	"slices"
	"testing"

	"gregor/internal/base/selection"
	"gregor/internal/protocol/ident"
	"gregor/test/kit"
)

func TestEachAlternativeWithoutAVisibleNameIsProbed(t *testing.T) {
	for expression, want := range map[string][]string{
		"orders":                 nil,
		"ord.*":                  nil,
		"orders|pay.ments|log.*": {"pay.ments", "log"},
		`eu\..*`:                 {"eu."},
		"(a|b)-.*":               {ident.ProbeTopic},
		"(orders|other)":         nil,
		"orders, log(s)?, a|b":   {"log", "a", "b"},
	} {
		if got := unseenNames(kit.MustGet(selection.Parse(expression)), []string{"orders"}); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", expression, got, want)
		}
	}
}
