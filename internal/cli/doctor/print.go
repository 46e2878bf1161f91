package doctor

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/admin/doctor"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

// text joins lines into newline-terminated text, with control characters escaped.
func text(lines []string) string {
	var out strings.Builder
	for _, line := range lines {
		out.WriteString(tool.Cell(line) + "\n")
	}
	return out.String()
}

// fitAdvice rewrites the script names in the findings' advice to commands that exist on this
// machine. It skips findings that list affected items, so that it does not rewrite the name of such
// an item by accident.
func fitAdvice(r doctor.Report) {
	for _, check := range r.Checks {
		for i, f := range check.Findings {
			if len(f.Affected) == 0 {
				check.Findings[i].Advice = tool.Advice(f.Advice)
			}
		}
	}
}

func noBroker(e *doctor.NoBrokerError) error {
	const head = "No broker answered, so nothing was checked. Start the brokers, or correct --bootstrap-server and --command-config.\n"
	return errors.New(head + strings.TrimSuffix(text(e.Lines), "\n"))
}

// explain says in one line, without a full stop, why a request failed.
func explain(err error) string {
	if e, ok := errors.AsType[*client.UnreachableError](err); ok {
		return tool.Cause(e.Last).Error()
	}
	if e, ok := errors.AsType[*kerr.Error](err); ok && strings.HasSuffix(e.Message, "AUTHORIZATION_FAILED") {
		return fmt.Sprintf("no permission (%s). Give --command-config a user with more rights", e.Message)
	}
	return strings.TrimSuffix(strings.ReplaceAll(tool.Explain(err), "\n", " "), ".")
}
