package cases

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"gregor/bench/harness"
)

// applyCase measures gregor apply of a file that the cluster matches already.
func applyCase() harness.Case {
	return harness.Case{
		Name: "apply", Title: "gregor apply of 5,000 unchanged topics", NoTopic: true, Production: true, Main: harness.Millis,
		Only: []string{"gregor", harness.ApacheName}, Series: applyUnchanged,
	}
}

func applyUnchanged(ctx context.Context, t *harness.Target) error {
	var file strings.Builder
	file.WriteString("topics:\n")
	for i := range t.Size(5000, 100) {
		fmt.Fprintf(&file, "  - name: apply-%d\n    partitions: 1\n    replicas: 1\n    settings:\n      retention.ms: %d\n", i, 86400000+i)
	}
	apply := func() (string, error) {
		cmd := exec.CommandContext(ctx, t.Options.Binary, "apply", "--bootstrap-server", t.Addrs()[0], "--file", "-", "--execute")
		cmd.Stdin = strings.NewReader(file.String())
		out, err := cmd.CombinedOutput()
		if err != nil {
			err = fmt.Errorf("%s: %w\n%s", cmd, err, out[max(0, len(out)-1000):])
		}
		return string(out), err
	}
	if _, err := apply(); err != nil {
		return err
	}
	return t.WarmRounds(func() (harness.Figures, error) {
		began := time.Now()
		out, err := apply()
		took := time.Since(began)
		if err == nil && strings.Contains(out, "Made ") {
			err = fmt.Errorf("a repeated apply has made changes:\n%.1000s", out)
		}
		return harness.Figures{harness.Millis: harness.Ms(took)}, err
	})
}
