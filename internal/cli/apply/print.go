package apply

import (
	"fmt"
	"io"

	"gregor/internal/admin/spec"
	"gregor/internal/base/lists"
	"gregor/internal/base/words"
	"gregor/internal/cli/tool"
)

// shownExtra limits the list of what only the cluster has. A file may describe a small part of a
// large cluster.
const shownExtra = 20

// printPlan prints a line for each difference.
func printPlan(out io.Writer, plan *spec.Plan, prunes bool) {
	for _, c := range plan.Changes {
		fmt.Fprintln(out, changeText(c))
		if c.Loss != "" {
			fmt.Fprintln(out, "    This can remove records:", tool.Cell(c.Loss))
		}
		if c.Warning != "" {
			fmt.Fprintln(out, "    Warning:", c.Warning)
		}
		if c.Refusal != "" {
			fmt.Fprintln(out, "    This cannot be done:", tool.Cell(c.Refusal))
		}
	}
	if len(plan.Extra) > 0 && prunes {
		fmt.Fprintln(out, "Only in the cluster, and kept:")
	} else if len(plan.Extra) > 0 {
		fmt.Fprintln(out, "Only in the cluster, and no difference without --prune:")
	}
	for _, c := range plan.Extra[:min(len(plan.Extra), shownExtra)] {
		text := c.Place.String()
		if c.Kept != "" {
			text += " (" + c.Kept + ")"
		}
		fmt.Fprintln(out, " ", tool.Cell(text))
	}
	if len(plan.Extra) > shownExtra {
		fmt.Fprintf(out, "  and %d more, which --output json lists\n", len(plan.Extra)-shownExtra)
	}
	var users []string
	for _, c := range plan.Uncompared {
		users = append(users, tool.Cell(c.Name))
	}
	if len(users) > 0 {
		fmt.Fprintf(out, "This connection cannot compare the passwords of %s, so each --execute sets them again.\n",
			words.SomeNamed("user", lists.Distinct(users), 5))
	}
}

func changeText(c *spec.Change) string {
	text := map[spec.Action]string{spec.Create: "+ ", spec.Alter: "~ ", spec.Remove: "- "}[c.Action] + c.Place.String()
	switch {
	case c.Action == spec.Alter && c.Part == spec.Users && c.From == "":
		text += " gets " + c.To
	case c.Action == spec.Alter:
		text += " " + value(c.From) + " -> " + value(c.To)
	case c.Key == "" && c.To != "":
		text += ": " + c.To
	case c.Key != "" && c.Part != spec.Users:
		text += "=" + c.From + c.To
	}
	return tool.Cell(text)
}

func countChanges(plan *spec.Plan) string { return words.Count(len(plan.Changes), "change") }

// losses returns an error with the line of each change that can remove records, or nil.
func (f *File) losses(plan *spec.Plan) error {
	var mistakes []mistake
	for _, c := range plan.Losses() {
		mistakes = append(mistakes, mistake{f.lineOf(c.Place), c.Resource() + " can lose records: " + c.Loss})
	}
	return f.errorOf(mistakes)
}
