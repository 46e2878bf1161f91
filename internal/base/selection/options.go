package selection

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// FromOptions returns the selection for the lists that a user has typed. Without a selected list,
// it has all names but the excluded ones. It refuses more slips than [Parse] does.
func FromOptions(selected, excluded []string) (Selection, error) {
	for _, list := range slices.Concat(selected, excluded) {
		if err := checkTyped(list); err != nil {
			return Selection{}, err
		}
	}
	var text strings.Builder
	for _, list := range excluded {
		for _, entry := range split(list) {
			text.WriteString("(?!" + wholeNames(entry) + ")")
		}
	}
	return Parse(text.String() + strings.Join(selected, ","))
}

func checkTyped(list string) error {
	for _, entry := range split(list) {
		// An empty variable in a script must not select everything, or exclude nothing.
		if entry == "" {
			return fmt.Errorf("an entry of %.200q is empty", list)
		}
		// As an expression, debug-* is valid, and matches debug, debug- and debug--.
		if stem, hasStar := strings.CutSuffix(entry, "*"); hasStar && (stem == "" || isName(stem) && !strings.HasSuffix(stem, ".")) {
			return fmt.Errorf("%q is a pattern of the shell; write %s.* instead", entry, stem)
		}
	}
	_, err := Parse(list)
	switch {
	case err == nil:
		return nil
	case strings.Contains(list, "(?!"), strings.Contains(list, "(?<!"):
		err = errors.New("only its beginning can look ahead; leave names out with --exclude")
	}
	return fmt.Errorf("%.200q is not valid: %w", list, err)
}
