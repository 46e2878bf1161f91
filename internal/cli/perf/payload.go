package perf

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"gregor/internal/base/javaregex"
	"gregor/internal/cli/java"
	"gregor/internal/cli/tool"
)

// payloads makes the values of records.
type payloads struct {
	size  int      // the size of randomly generated values
	lines [][]byte // the values from --payload-file
	rng   *rand.Rand
	free  sync.Pool // reusable *[]byte buffers
}

func (f *producerPerfFlags) payloads(io tool.IO) (*payloads, error) {
	// A fixed seed makes runs repeatable.
	p := &payloads{size: f.recordSize.Int(), rng: rand.New(rand.NewPCG(0, 0))}
	if !f.payloadFile.Seen() {
		return p, nil
	}
	path, err := filepath.Abs(f.payloadFile.Value())
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(io.Out, "Reading payloads from: %s\n", path)
	content, err := os.ReadFile(path)
	if err == nil && len(content) == 0 {
		err = errors.New("the file is empty")
	}
	if err != nil {
		//nolint:staticcheck // Kafka's words
		return nil, fmt.Errorf("File does not exist or empty file provided: %w", err)
	}
	separator, err := javaregex.CompileSeparator(f.delimiter.Value())
	if err != nil {
		return nil, fmt.Errorf("--payload-delimiter %w", err)
	}
	parts, err := separator.Split(java.Text(content))
	if err != nil {
		return nil, err
	}
	if len(parts) == 0 {
		return nil, fmt.Errorf("%s contains only text that --payload-delimiter %s matches", path, f.delimiter.Value())
	}
	for _, part := range parts {
		p.lines = append(p.lines, []byte(part))
	}
	fmt.Fprintf(io.Out, "Number of records read: %d\n", len(p.lines))
	return p, nil
}

// largest returns the size of the largest value in bytes.
func (p *payloads) largest() int {
	n := max(p.size, 20)
	for _, line := range p.lines {
		n = max(n, len(line))
	}
	return n
}

// next returns the value of record n. Pass the value to release once the client has finished
// sending the record.
func (p *payloads) next(n int64) []byte {
	switch {
	case p.lines != nil:
		return p.lines[p.rng.IntN(len(p.lines))]
	case p.size == 0:
		return strconv.AppendInt(nil, n, 10)
	}
	b, ok := p.free.Get().(*[]byte)
	if !ok {
		fresh := make([]byte, p.size)
		b = &fresh
	}
	letters(*b, p.rng)
	return *b
}

func (p *payloads) release(b []byte) {
	if p.lines == nil && p.size > 0 {
		p.free.Put(&b)
	}
}

// letters fills b with random letters from A to Z.
func letters(b []byte, rng *rand.Rand) {
	for len(b) > 0 {
		bits := rng.Uint64()
		for i := range min(8, len(b)) {
			b[i] = 'A' + byte((bits>>(8*i)&0xff)*26>>8)
		}
		b = b[min(8, len(b)):]
	}
}
