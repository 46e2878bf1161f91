package page

import "testing"

func TestShownOutputMustBePrinted(t *testing.T) {
	const output = "Created topic orders.\n\tTopic: orders\tId: qW-x_Z\tLeader: 2\n{\"at\":\"2031-05-06T07:08:09.5Z\",\"paid\":true}\n"
	for shown, want := range map[string]bool{
		"Created topic orders.": true,
		"Topic: orders   Id: 7bX9   Leader: 0\n\nCreated topic orders.": true,
		`{"at":"2027-01-04T10:00:00Z","paid":true}`:                     true,
		"Topic: … Leader: 1":                                            true,
		"…":                                                             true,
		"Created topic payments.":                                       false,
		"Created topic":                                                 false,
		"Topic: orders Id: 7bX9 Leader: none":                           false,
		`{"at":"2027-01-04T10:00:00Z","paid":false}`:                    false,
		"Created topic orders.\nDone.":                                  false,
	} {
		if _, isMissing := missingLine(shown, output); isMissing == want {
			t.Errorf("%q: got a match %v, want %v", shown, !isMissing, want)
		}
	}
}

func TestLinesBelowAPromptAreItsOutput(t *testing.T) {
	got := Commands("```console\n$ gregor version \\\n  --short\none |\ntwo\n$ gregor help\n```\n")
	if len(got) != 2 || got[0].Text != "gregor version --short" || got[0].Shown != "one |\ntwo\n" || got[1].Shown != "" {
		t.Errorf("got %+v, want two commands, and two lines of output for the first", got)
	}
}
