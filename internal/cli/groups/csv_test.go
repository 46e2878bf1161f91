package groups

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"gregor/internal/cli/input"
)

func utf16Text(text string, order binary.AppendByteOrder) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

// Each case has the same two offsets, in a format that some editor or spreadsheet writes. All must
// parse alike.
func TestOffsetFilesFromSpreadsheetsAreAccepted(t *testing.T) {
	const plain = "t1,0,7\nt1,1,8\n"
	for name, text := range map[string]string{
		"plain":                    plain,
		"with the group":           "g1,t1,0,7\ng1,t1,1,8\n",
		"no end of the last line":  "t1,0,7\nt1,1,8",
		"Windows":                  "t1,0,7\r\nt1,1,8\r\n",
		"an old Mac":               "t1,0,7\rt1,1,8\r",
		"a byte-order mark":        "\ufeff" + plain,
		"UTF-16":                   utf16Text("\ufeff"+plain, binary.LittleEndian),
		"UTF-16, big endian":       utf16Text("\ufeff"+plain, binary.BigEndian),
		"Excel's Unicode text":     utf16Text("\ufefft1\t0\t7\r\nt1\t1\t8\r\n", binary.LittleEndian),
		"semicolons":               "t1;0;7\r\nt1;1;8\r\n",
		"a separator that is said": "sep=;\r\nt1;0;7\r\nt1;1;8\r\n",
		"quotes":                   "\"t1\",\"0\",\"7\"\n\"t1\",\"1\",\"8\"\n",
		"blanks":                   " t1, 0, 7 \nt1 ,1 ,8\n",
		"empty lines and cells":    "\n,,,,\nt1,0,7,,\n\nt1,1,8,,\n\n",
		"names of columns":         "TOPIC,PARTITION,NEW-OFFSET\nt1,0,7\nt1,1,8\n",
		"a line twice":             "t1,0,7\nt1,1,8\nt1,0,7\n",
	} {
		path := filepath.Join(t.TempDir(), "offsets.csv")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		plan, err := readPlan(path, []string{"g1"})
		if err != nil || len(plan) != 2 || plan[0] != (plannedOffset{"g1", "t1", 0, 7}) || plan[1] != (plannedOffset{"g1", "t1", 1, 8}) {
			t.Errorf("%s: %v, %v", name, plan, err)
		}
	}
}

func TestMalformedOffsetFilesAreRefused(t *testing.T) {
	for _, test := range []struct{ text, want string }{
		{"t1,0,7\nt1,0,8\n", "line 2: t1-0 has another offset in line 1"},
		{"t1,0,1.23457E+11\n", "line 1: the offset 1.23457E+11 is not a whole number"},
		{"t1;0;1,23457E+11\n", "line 1: the offset 1,23457E+11 is not a whole number"},
		{"t1,0,123.457\n", "line 1: the offset 123.457 is not a whole number"},
		{"t1,x,1\n", `line 1: the partition must be a number, not "x"`},
		{"t1,0,\n", "line 1: expected topic,partition,offset or"},
		{",t1,0,7\n", "line 1: the topic or the group is empty"},
		{"t1,0\n", "line 1: expected topic,partition,offset or"},
		{"t1,0,1\nt1,1,\"2\n", "line 2: extraneous or missing \" in quoted-field"},
		{"\n\n", "line 1: the file has no offsets"},
		{"t1,0,7\nt\xe4,0,7\n", "line 2: byte 0xE4 is not valid UTF-8"},
	} {
		text, err := input.DecodeText([]byte(test.text))
		if err == nil {
			_, err = parsePlan(text, []string{"g1"})
		}
		if err == nil || !strings.HasPrefix(err.Error(), test.want) {
			t.Errorf("%q: %v, want %s", test.text, err, test.want)
		}
	}
	if _, err := parsePlan("t1,0,7\n", []string{"g1", "g2"}); err == nil || !strings.Contains(err.Error(), "the group is missing") {
		t.Error(err)
	}
}

// Names in an exported CSV file must be quoted as Kafka's tool quotes them, and must parse back
// unchanged.
func TestExportedNamesAreQuotedAsByKafka(t *testing.T) {
	for name, want := range map[string]string{
		"one": "one", "a,b": `"a,b"`, `q"x`: `"q""x"`, "two words": `"two words"`, "semi;x": "semi;x", "ä": "ä", "nl\nx": "\"nl\nx\"",
		"exactly-twenty-four-char": "exactly-twenty-four-char", "exactly-twentyfive-chars.": `"exactly-twentyfive-chars."`,
	} {
		if got := csvField(name); got != want {
			t.Errorf("%q: %s, want %s", name, got, want)
		}
		plan, err := parsePlan(csvField(name)+",t1,0,7\n", []string{"a", "b"})
		if err != nil || len(plan) != 1 || plan[0].Group != name {
			t.Errorf("%q read again: %v, %v", name, plan, err)
		}
	}
}
