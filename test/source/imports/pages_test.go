package imports

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

const root = "../../.."

func TestEachFolderHasAPlaceInTheOrder(t *testing.T) {
	for top, folders := range order {
		entries, err := os.ReadDir(filepath.Join(root, top))
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, entry := range entries {
			if entry.IsDir() {
				got = append(got, entry.Name())
			}
		}
		if want := slices.Sorted(slices.Values(folders)); !slices.Equal(got, want) {
			t.Errorf("%s has the folders %v, want %v", top, got, want)
		}
	}
}

func TestPagesListTheFoldersInTheirOrder(t *testing.T) {
	folderRow := regexp.MustCompile("(?m)^\\| `(\\w+)/` \\|")
	for top, page := range map[string]string{"internal": "docs/architecture.md", "test": "docs/testing.md"} {
		text, err := os.ReadFile(filepath.Join(root, page))
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, row := range folderRow.FindAllStringSubmatch(string(text), -1) {
			got = append(got, row[1])
		}
		if !slices.Equal(got, order[top]) {
			t.Errorf("%s lists the folders %v, want %v", page, got, order[top])
		}
	}
}
