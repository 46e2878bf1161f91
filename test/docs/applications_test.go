package docs

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/test/docs/page"
)

// The user that the page creates can write and read its topic, and nothing else. The pages of the
// languages, and the errors of their clients, are tested in test/interop.
func TestConnectAnApplicationPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/connect.md", "kcat")
	p.Start("gregor up").PrintsAsShown()
	p.Rest()
	const shop = " --bootstrap-server $BROKER --command-config $SECURE/clients/shop.properties"
	p.Background("gregor topics --create --topic other" + shop).Exits(1).Prints("uthoriz")
	p.Background("gregor topics --delete --topic orders" + shop).Exits(1).Prints("uthoriz")
}

// The code that a page shows of an example must be in the files of that example.
func TestPagesShowTheCodeOfTheExamples(t *testing.T) {
	codeBlock := regexp.MustCompile("(?s)```(?:go|java|js|properties|python|shell-script|xml)\n(.*?)```")
	for name, folder := range map[string]string{
		"java": "examples/java", "spring": "examples/spring", "go": "examples/go", "node": "examples/node",
		"python": "examples/python", "test": "examples",
	} {
		name = "docs/applications/" + name + ".md"
		files := exampleFiles(t, folder)
		blocks := codeBlock.FindAllStringSubmatch(page.Read(t, name), -1)
		if len(blocks) == 0 {
			t.Errorf("%s shows no code", name)
		}
		for _, block := range blocks {
			shown := withoutIndentation(block[1])
			if !slices.ContainsFunc(files, func(file string) bool { return strings.Contains(file, shown) }) {
				t.Errorf("%s shows code that is not in %s:\n%s", name, folder, block[1])
			}
		}
	}
}

// A reader who has only the manual copies these files from their pages.
func TestPagesShowWholeExamples(t *testing.T) {
	for file, name := range map[string]string{
		"python/orders.py": "python.md", "node/orders.js": "node.md", "with-broker.sh": "test.md", "python/test_orders.py": "test.md",
	} {
		if !strings.Contains(page.Read(t, "docs/applications/"+name), "\n"+page.Read(t, "examples/"+file)+"```\n") {
			t.Errorf("docs/applications/%s does not show examples/%s as it is", name, file)
		}
	}
	install := "pip install " + page.Read(t, "examples/python/requirements.txt")
	for _, name := range []string{"docs/applications/python.md", "docs/applications/test.md"} {
		if !strings.Contains(page.Read(t, name), install) {
			t.Errorf("%s lacks the command %q", name, install)
		}
	}
}

// exampleFiles returns the text of each source file below a folder, without indentation.
func exampleFiles(t *testing.T, folder string) (files []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(root), folder, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case slices.Contains([]string{"node_modules", "target", ".venv"}, d.Name()):
			return fs.SkipDir
		case !d.IsDir():
			files = append(files, withoutIndentation(page.Read(t, name)))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

var leadingSpace = regexp.MustCompile(`(?m)^[ \t]+`)

func withoutIndentation(code string) string { return leadingSpace.ReplaceAllString(code, "") }
