package mutants

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var smallModule = map[string]string{
	"go.mod":             "module small\ngo 1.24\n",
	"cmd/gregor/main.go": "package main\nfunc main() {}\n",
	"internal/sum/sum.go": `package sum
var start = 100
func Sum(_ bool, numbers ...int) (sum int) {
	defer func() { sum += start }()
	for _, n := range numbers { add(&sum, n) }
	return
}
func add[T int](to *T, n T) { *to += n }
`,
	"internal/sum/sum_test.go": `package sum
import "testing"
func TestSum(t *testing.T) { if got := Sum(true, 1, 2); got != 103 { t.Fatalf("got %d.", got) } }
`,
}

func TestOnlyTheNamedMutantIsPlayed(t *testing.T) {
	module := t.TempDir()
	for name, text := range smallModule {
		path := filepath.Join(module, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	program := NewProgram(t, module, []Mutant{
		{"variable", []Change{{"sum/sum.go", "100", "200"}}},
		{"deferred", []Change{{"sum/sum.go", "sum += start", "sum -= start"}}},
		{"two functions", []Change{{"sum/sum.go", "range numbers", "range numbers[1:]"}, {"sum/sum.go", "+= n", "-= n"}}},
	})
	for name, want := range map[string]string{"": "PASS", "variable": "got 203.", "deferred": "got -97.", "two functions": "got 98."} {
		output, passed := program.Test(t, name, "internal/sum")
		if passed != (name == "") || !strings.Contains(output, want) {
			t.Errorf("mutant %q: got %q, want %q", name, output, want)
		}
	}
}
