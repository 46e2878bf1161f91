package kafka3

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestManualHasTheWholeList(t *testing.T) {
	table := "| concerns | what differs | what to do |\n|---|---|---|\n"
	for _, d := range differences {
		concerns := "every cluster"
		if d.settings != nil {
			concerns = "`" + strings.Join(d.settings, "`, `") + "`"
		}
		table += fmt.Sprintf("| %s | %s. | %s. |\n", concerns, d.what, d.advice)
	}
	page, err := os.ReadFile("../../../../docs/reference/migration.md")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(page), table+"\n") {
		t.Errorf("docs/reference/migration.md must have this table:\n%s", table)
	}
}
