package plot

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/bench/harness"
)

// Files are the pictures of a report, by name.
func Files(r harness.Report) map[string]string {
	files := make(map[string]string)
	add := func(name, picture string) {
		if picture != "" {
			files[name] = picture
		}
	}
	for name, b := range charts() {
		add(name, b.draw(r))
	}
	for _, o := range r.Cases {
		switch {
		case strings.HasPrefix(o.Main, harness.Delivered):
			add(o.Name+".svg", latency(r, o, harness.Delivered))
		case o.Main == harness.P50 || o.Main == harness.P99 || o.Main == harness.P999:
			add(o.Name+".svg", latency(r, o, ""))
		}
	}
	return files
}

// Read reads the JSON that the harness wrote.
func Read(r io.Reader) (report harness.Report, err error) {
	if err = json.NewDecoder(r).Decode(&report); err != nil {
		return report, fmt.Errorf("not a report of the bench: %w", err)
	}
	return report, nil
}

// Draw implements the plot command: it reads FILE, and writes the named pictures, or all pictures,
// to DIR.
func Draw(args []string) error {
	if len(args) < 2 {
		return fmt.Errorf("plot FILE DIR [PICTURE...]: the JSON that -json wrote, where pictures go, and which (default: all)")
	}
	f, err := os.Open(args[0])
	if err != nil {
		return err
	}
	defer f.Close()
	report, err := Read(f)
	if err != nil {
		return fmt.Errorf("%s: %w", args[0], err)
	}
	if err := os.MkdirAll(args[1], 0o755); err != nil {
		return err
	}
	files := Files(report)
	for _, name := range args[2:] {
		if files[name] == "" {
			return fmt.Errorf("%s: there is no picture %s", args[0], name)
		}
	}
	for name, picture := range files {
		if len(args) > 2 && !slices.Contains(args[2:], name) {
			continue
		}
		if err := os.WriteFile(filepath.Join(args[1], name), []byte(picture), 0o644); err != nil {
			return err
		}
	}
	return nil
}
