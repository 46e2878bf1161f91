package cases

import (
	"slices"

	"gregor/bench/cases/production"
	"gregor/bench/harness"
)

// All is every case, in the order of the report.
func All() []harness.Case {
	return slices.Concat(Produce(), Fetch(), Paired(), Cluster(), Scale(), Groups(),
		EpochGroups(), BusyCoordinator(), Start(), Tools(), Clients(), production.Cases())
}
