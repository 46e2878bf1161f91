package cases

import (
	"slices"

	"gregor/bench/harness"
)

// Paired returns the cases that measure the cost of a login, ACLs and quotas.
func Paired() (paired []harness.Case) {
	for _, c := range slices.Concat(Produce(), Fetch(), EpochGroups()) {
		if !slices.Contains([]string{"large", "small", "flush", "fetch", "share"}, c.Name) {
			continue
		}
		if c.Name == "fetch" {
			// Keep the topic small, because each of the many runs has to fill it first.
			c.Workload.Keep = 40_000_000
		}
		c.Name, c.Title = c.Name+"-paired", "with and without ACLs and quotas: "+c.Title
		c.Paired, c.Only, c.Show = true, []string{"gregor", "gregor-login"}, nil
		paired = append(paired, c)
	}
	return paired
}
