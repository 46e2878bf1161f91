package doctor

import (
	"archive/zip"
	"errors"
	"io"
	"maps"
	"os"
	"slices"

	"gregor/internal/admin/doctor"
	"gregor/internal/cli/tool"
)

// saveBundle writes a new file that only its owner may read. It leaves no half-written file.
func saveBundle(path string, r doctor.Report) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(writeBundle(file, r), file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// bundleFiles maps each file name in the support bundle to its content: either bytes, or a value to
// encode as JSON.
func bundleFiles(r doctor.Report) map[string]any {
	files := maps.Clone(r.Bundle.Files)
	files["findings.txt"] = []byte(text(r.Lines()))
	files["findings.json"] = r
	if len(r.Bundle.Missing) > 0 {
		files["missing.txt"] = []byte(text(r.Bundle.Missing))
	}
	return files
}

func writeBundle(w io.Writer, r doctor.Report) error {
	archive, files := zip.NewWriter(w), bundleFiles(r)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		entry, err := archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: r.Bundle.Time})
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
