package javafloat

import (
	"fmt"
	"math"
	"os"
	"strings"
	"testing"
)

// The expected texts are the output of testdata/Print.java on Java 25.
func TestNumbersAreFormattedAsInJava(t *testing.T) {
	text, err := os.ReadFile("testdata/java.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		var (
			bits int
			raw  uint64
			want string
		)
		if _, err := fmt.Sscanf(line, "%d %x %s", &bits, &raw, &want); err != nil {
			t.Fatal(err)
		}
		f := math.Float64frombits(raw)
		if bits == 32 {
			f = float64(math.Float32frombits(uint32(raw)))
		}
		if got := Format(f, bits); got != want {
			t.Errorf("Format(%g, %d) = %s, want %s", f, bits, got, want)
		}
		if !strings.Contains(want, ".") {
			want = `"` + want + `"`
		}
		if got := string(AppendJSON([]byte("["), f, bits)); got != "["+want {
			t.Errorf("AppendJSON([, %g, %d) = %s, want [%s", f, bits, got, want)
		}
	}
}
