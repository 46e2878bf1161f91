package doctor

import (
	"archive/zip"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"gregor/internal/cli/tool"
)

// saveBundle writes a new file that only its owner may read. It leaves no half-written file.
func saveBundle(path string, f *facts, r report) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(writeBundle(file, f, r), file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

func missingFromBundle(f *facts) []string { return gapsOf(f, inBundle) }

// bundleFiles has the bytes of each file, or a value to write as JSON. Paths are made of constants and numbers only.
func bundleFiles(f *facts, r report) map[string]any {
	topics := map[string]settings{}
	for _, t := range f.Topics {
		topics[t.Name] = t.settings
	}
	files := map[string]any{"findings.txt": []byte(r.text()), "findings.json": r, "metadata.json": f, "topic-settings.json": topics}
	for _, b := range f.Brokers {
		dir := fmt.Sprintf("brokers/%d/", b.ID)
		if b.settings != nil {
			files[dir+"settings.json"] = b.settings
		}
		for name, page := range b.pages {
			files[dir+name] = page
		}
	}
	var missing []byte
	for _, line := range missingFromBundle(f) {
		missing = fmt.Appendln(missing, tool.Cell(line))
	}
	if missing != nil {
		files["missing.txt"] = missing
	}
	return files
}

func writeBundle(w io.Writer, f *facts, r report) error {
	archive, files := zip.NewWriter(w), bundleFiles(f, r)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		entry, err := archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: f.Time})
		if err != nil {
			return err
		}
		if data, ok := files[name].([]byte); ok {
			_, err = entry.Write(data)
		} else {
			err = tool.PrintJSON(entry, files[name])
		}
		if err != nil {
			return err
		}
	}
	return archive.Close()
}
