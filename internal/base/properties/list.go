package properties

import "strings"

// List splits a comma-separated value. It trims the items, and drops empty items.
func List(value string) (items []string) {
	for item := range strings.SplitSeq(value, ",") {
		item = strings.TrimSpace(item)
		if item != "" {
			items = append(items, item)
		}
	}
	return items
}
