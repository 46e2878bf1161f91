// Package docs holds the tests that keep the documentation in step with the program: links, file
// names, messages and commands. Package page runs the commands, and the tests here prepare what
// each page assumes.
package docs

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit/generated"
)

const root = "../.."

var (
	link    = regexp.MustCompile(`(?:\]\(|<img src=")([^)"\s]+)[)"]`)
	heading = regexp.MustCompile(`(?m)^#+ +(.+)$`)
	mention = regexp.MustCompile(`docs/[\w./-]+\.md(?:#[\w-]+)?`)
	fenced  = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	source  = regexp.MustCompile(`[\w/]+\.go\b`)
)

// TestLinks: each link of a page names a file that exists and, after #, one of its headings.
func TestLinks(t *testing.T) {
	links, targets := 0, linkTargets{}
	each(t, []string{".md"}, func(path, text string) {
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			links++
			name, anchor, _ := strings.Cut(m[1], "#")
			target := path
			if name != "" {
				target = filepath.Join(filepath.Dir(path), name)
			}
			if err := targets.check(target, anchor); err != nil {
				t.Errorf("%s: %v", path, err)
			}
		}
	})
	if links < 50 {
		t.Errorf("only %d links found: the test does not read the pages", links)
	}
}

// Each page and heading that code, scripts, alerts or other configuration files mention must exist.
func TestMentions(t *testing.T) {
	targets := linkTargets{}
	suffixes := []string{".go", ".sh", ".properties", "Makefile", "run", ".mk", ".yml", ".yaml", ".service", ".txt", ".tsv", ".html", ".py",
		".java", ".js"}
	each(t, suffixes, func(path, text string) {
		for _, page := range mention.FindAllString(text, -1) {
			name, anchor, _ := strings.Cut(page, "#")
			if err := targets.check(filepath.Join(root, name), anchor); err != nil {
				t.Errorf("%s: %v", path, err)
			}
		}
	})
}

// linkTargets remembers the anchors of each page that it has read.
type linkTargets map[string]map[string]bool

// check returns an error unless the file exists, and has the heading if an anchor is given.
func (l linkTargets) check(file, anchor string) error {
	if anchor == "" {
		_, err := os.Stat(file)
		return err
	}
	if l[file] == nil {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		l[file] = anchors(string(text))
	}
	if !l[file][anchor] {
		return fmt.Errorf("%s has no heading #%s", file, anchor)
	}
	return nil
}

// TestSources checks that every Go file named in the documentation exists. A Markdown page may give
// any suffix of the file's path. A doc.go may name a file in or below its own directory, or give a
// path relative to internal.
func TestSources(t *testing.T) {
	var files []string
	each(t, []string{".go"}, func(path, _ string) { files = append(files, path) })
	check := func(suffix string, is func(path, file, name string) bool) {
		named := 0
		each(t, []string{suffix}, func(path, text string) {
			for _, name := range source.FindAllString(text, -1) {
				named++
				if strings.HasSuffix(name, "NN_name.go") { // a placeholder for the broker's API handler files
					continue
				}
				if !slices.ContainsFunc(files, func(file string) bool { return is(path, file, name) }) {
					t.Errorf("%s names %s, which does not exist", path, name)
				}
			}
		})
		if named < 20 {
			t.Errorf("the files that end in %s name only %d Go files: the test does not read them", suffix, named)
		}
	}
	check(".md", func(_, file, name string) bool { return strings.HasSuffix(file, "/"+name) })
	check("/doc.go", func(path, file, name string) bool {
		return strings.HasPrefix(file, filepath.Dir(path)+"/") && strings.HasSuffix(file, "/"+name) ||
			file == filepath.Join(root, "internal", name)
	})
}

// each calls do for every file in the repository whose name ends with one of the suffixes. It skips
// build output and data directories.
func each(t *testing.T, suffixes []string, do func(path, text string)) {
	t.Helper()
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if name := d.Name(); name == ".git" || name == "build" || name == "data" || name == "logs" || name == "node_modules" {
				return filepath.SkipDir
			}
			return nil
		}
		for _, suffix := range suffixes {
			if strings.HasSuffix(path, suffix) {
				text, err := os.ReadFile(path)
				if err != nil {
					return err
				}
				do(path, string(text))
				break
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// anchors returns the URL fragments that GitHub generates for the headings of a Markdown page.
func anchors(page string) map[string]bool {
	all := map[string]bool{}
	for _, m := range heading.FindAllStringSubmatch(fenced.ReplaceAllString(page, ""), -1) {
		anchor := generated.Anchor(m[1])
		// A heading that repeats an earlier one gets a number.
		unique := anchor
		for n := 1; all[unique]; n++ {
			unique = fmt.Sprint(anchor, "-", n)
		}
		all[unique] = true
	}
	return all
}
