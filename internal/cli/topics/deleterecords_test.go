package topics

import (
	"testing"

	"gregor/internal/cli/input"
)

func TestDeletionFileIsValidated(t *testing.T) {
	good := `{"partitions":[{"topic":"a","partition":1,"offset":-1},{"topic":"b","partition":0,"offset":7,"note":"x"}],"version":1,"by":"me"}`
	file, err := input.ParseJSON("", good)
	if err != nil {
		t.Fatal(err)
	}
	offsets, err := parseDeletions(file)
	if o, ok := offsets.Lookup("b", 0); err != nil || !ok || o.At != 7 {
		t.Error(offsets, err)
	}
	for text, want := range map[string]string{
		`{"version":2}`: "line 1: Not supported version field value 2",
		`{"version":1}`: "line 1: Missing partitions field",
		`{"partitions":[{"topic":"a","partition":0,"offset":1},{"topic":"a","partition":0,"offset":2}]}`: "Offset json file contains duplicate topic partitions: a-0",
		"{\"partitions\":[\n{\"topic\":\"a\",\"offset\":1}]}":                                            "line 2: No such field exists: `partition`",
		`{"partitions":[{"topic":"a","partition":0,"Offset":1}]}`:                                        "line 1: No such field exists: `offset`. Write it like this instead of `Offset`: JSON names are case-sensitive",
		"{\"partitions\":[{\"topic\":\"a\",\"partition\":0,\"offset\":1,\n\"offset\":0}]}":               "line 2: the field `offset` appears twice in one object: remove one of them",
		`{"partitions":[{"topic":"a","partition":0,"offset":"1"}]}`:                                      "line 1: Expected `Long` value, received \"1\"",
		`{"partitions":[{"topic":"a","partition":0,"offset":1.0}]}`:                                      "line 1: Expected `Long` value, received 1.0",
		`{"partitions":[{"topic":"a","partition":0,"offset":null}]}`:                                     "line 1: Expected `Long` value, received null",
		"{\"partitions\":[{\"topic\":\"a\",\"partition\":0,\"offset\":1},\n]}":                           "The input string is not a valid JSON\nline 2: the comma before ] is one too many",
		"{\n\u201cpartitions\u201d:[]}":                                                                  "The input string is not a valid JSON\nline 2: \u201c is U+201C, a curly quote: type \" instead",
		"":                                                                                               "The input string is not a valid JSON\nline 1: the file is empty",
	} {
		file, err := input.ParseJSON("", text)
		if err == nil {
			_, err = parseDeletions(file)
		}
		if err == nil || err.Error() != want {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}
