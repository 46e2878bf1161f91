package follow

import (
	"slices"
	"testing"

	"gregor/internal/protocol/ident"
)

func TestEachAlternativeWithoutAVisibleNameIsProbed(t *testing.T) {
	for expression, want := range map[string][]string{
		"orders":                 nil,
		"ord.*":                  nil,
		"orders|pay.ments|log.*": {"pay.ments", "log"},
		`eu\..*`:                 {"eu."},
		"(a|b)-.*":               {ident.ProbeTopic},
		"(orders|other)":         nil,
	} {
		if got := unseenNames(expression, []string{"orders"}); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", expression, got, want)
		}
	}
}
