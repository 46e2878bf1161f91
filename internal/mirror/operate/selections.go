package operate

import (
	"cmp"
	"errors"
	"fmt"

	"gregor/internal/base/selection"
	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
)

// changeSelections puts the parts that a command has given into the selections of m.
func changeSelections(m *metadata.Mirror, givenTopics, givenGroups string) (err error) {
	if m.Topics, err = changeSelection(m.Topics, givenTopics); err != nil {
		return err
	}
	m.Groups, err = changeSelection(m.Groups, givenGroups)
	return err
}

func changeSelection(stored, given string) (string, error) {
	before, err := selection.Parse(stored)
	change, changeErr := selection.Parse(given)
	if err := errors.Join(err, changeErr); err != nil {
		return "", err
	}
	after, err := before.Change(change)
	return after.String(), err
}

// joined returns m as it is stored. Brokers of every release find the same names in a joined
// selection, or refuse it. So no rolling upgrade or rollback makes a mirror copy something else.
func joined(m metadata.Mirror) (metadata.Mirror, error) {
	topics, err := selection.Parse(m.Topics)
	groups, groupsErr := selection.Parse(m.Groups)
	m.Topics, m.Groups = topics.Joined(), groups.Joined()
	return m, errors.Join(err, groupsErr)
}

// checkUnmatched refuses a list that a command has given, if one of its entries matches nothing at
// the source. What was stored before may outlive its topics and groups.
func checkUnmatched(probe *mirror.Probe, givenTopics, givenGroups string) error {
	var topics, groups error
	if hasEntries(givenTopics) {
		topics = selection.NoMatch("topic of the source", probe.UnmatchedTopics)
	}
	if hasEntries(givenGroups) {
		groups = selection.NoMatch("group of the source", probe.UnmatchedGroups)
	}
	return cmp.Or(topics, groups)
}

// checkFree refuses a list that a command has given, if the mirror would skip one of its topics.
func checkFree(probe *mirror.Probe, givenTopics string) error {
	if len(probe.TakenTopics) == 0 || !hasEntries(givenTopics) {
		return nil
	}
	return fmt.Errorf("this cluster already has %s. Delete such a topic here, or leave it out with --exclude",
		words.SomeNamed("topic", probe.TakenTopics, namesShown))
}

func hasEntries(given string) bool {
	s, err := selection.Parse(given)
	return err == nil && len(s.Entries()) > 0
}
