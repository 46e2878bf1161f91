package pages

import (
	"strings"
	"testing"

	"gregor/internal/admin/console/background"
	"gregor/internal/admin/doctor"
)

func TestRunningCheckupWithFindingsSaysThatMoreMayFollow(t *testing.T) {
	for found := range 2 {
		c := background.Checkup{Partial: true}
		c.Checks = []doctor.Result{{Findings: make([]doctor.Finding, found)}}
		if note := checkupSection(c).Note; strings.Count(note, "may follow") != found {
			t.Errorf("with %d findings the note is %q", found, note)
		}
	}
}

func TestNumberOfFurtherAffectedHasASeparator(t *testing.T) {
	f := finding{Finding: doctor.Finding{Affected: strings.Fields(strings.Repeat("t ", 3003))}}
	if got, want := f.row()[2].Text, "t, t and 3,001 more"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
