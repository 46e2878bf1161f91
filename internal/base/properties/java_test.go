package properties

import (
	"bufio"
	"encoding/hex"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var java = flag.Int("java", 0, "compare this many random files with the installed Java, and store the first of them in testdata")

const (
	answersFile = "testdata/java.txt"
	kept        = 400
)

// TestFilesAreParsedAsInJava compares Parse with java.util.Properties. Each line of answersFile has
// a quoted properties file and Java's result for it.
func TestFilesAreParsedAsInJava(t *testing.T) {
	if *java > 0 {
		writeAnswers(t, *java)
	}
	f, err := os.Open(answersFile)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	n := 0
	for lines := bufio.NewScanner(f); lines.Scan(); n++ {
		text, want, _ := strings.Cut(lines.Text(), " -> ")
		data, err := strconv.Unquote(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if got := answer([]byte(data)); got != want {
			t.Errorf("%s\n\tread as %s\n\tJava:   %s", text, got, want)
		}
	}
	if n < kept {
		t.Errorf("%s has only %d files", answersFile, n)
	}
}

// answer formats the result of Parse for a file.
func answer(data []byte) string {
	props, err := Parse(data)
	if err != nil {
		return "refused"
	}
	return format(props)
}

func format(props map[string]string) string {
	var words []string
	for _, key := range slices.Sorted(maps.Keys(props)) {
		words = append(words, fmt.Sprintf("%+q=%+q", key, props[key]))
	}
	return strings.Join(words, " ")
}

// writeAnswers checks that Parse and Java read n random properties files alike. It saves Java's
// results for the first files in answersFile.
func writeAnswers(t *testing.T, n int) {
	files := make([][]byte, n)
	var in strings.Builder
	for i := range files {
		files[i] = randomFile(rand.New(rand.NewPCG(uint64(i), 0)))
		in.WriteString(hex.EncodeToString(files[i]) + "\n")
	}
	cmd := exec.CommandContext(t.Context(), "java", "testdata/Load.java")
	cmd.Stdin, cmd.Stderr = strings.NewReader(in.String()), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	answers := strings.Split(strings.TrimSuffix(string(out), "\n"), "\n")
	if len(answers) != n {
		t.Fatalf("%d answers for %d files", len(answers), n)
	}
	var keep strings.Builder
	for i, a := range answers {
		if a != "refused" {
			a = format(parseAnswer(t, a))
		}
		if got := answer(files[i]); got != a {
			t.Errorf("%+q\n\tread as %s\n\tJava:   %s", files[i], got, a)
		}
		if i < kept {
			fmt.Fprintf(&keep, "%+q -> %s\n", files[i], a)
		}
	}
	if err := os.WriteFile(answersFile, []byte(keep.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

func parseAnswer(t *testing.T, line string) map[string]string {
	props := map[string]string{}
	for _, word := range strings.Fields(line) {
		key, value, _ := strings.Cut(word, "=")
		k, err := hex.DecodeString(key)
		v, err2 := hex.DecodeString(value)
		if err != nil || err2 != nil {
			t.Fatalf("%q: %v, %v", word, err, err2)
		}
		props[string(k)] = string(v)
	}
	return props
}

// randomFile returns a random properties file, made mostly of special characters and escapes.
func randomFile(r *rand.Rand) []byte {
	parts := []string{"\\", "\\", "\\", "\n", "\n", "\r", "\r\n", " ", "\t", "\f", "=", "=", ":", "#", "!", "a", "b", "log.dirs",
		"/x/y", "u", "n", "r", "t", "f", "\\u00e4", "x\\uD83D\\uDE00", "\\u004", "0", "\xe4", "\v", "\"", "="}
	var b []byte
	for range 1 + r.IntN(24) {
		b = append(b, parts[r.IntN(len(parts))]...)
	}
	return b
}
