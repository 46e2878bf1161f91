package metashell

import "strings"

// visit calls do for each node that matches a target, or for the working directory if there are no
// targets. If a target matches nothing, visit prints it with the given format string.
func (s *shell) visit(targets []string, missing string, do func(target string, m match)) {
	if len(targets) == 0 {
		targets = []string{"."}
	}
	for _, target := range targets {
		matches := s.resolve(target)
		if len(matches) == 0 {
			s.fail(missing+"\n", target)
		}
		for _, m := range matches {
			do(target, m)
		}
	}
}

func (s *shell) cat(targets []string) {
	s.visit(targets, "cat: %s: No such file or directory.", func(target string, m match) {
		if m.isDirectory() {
			s.fail("cat: %s: Is a directory\n", target)
			return
		}
		s.printf("%s\n", m.text)
	})
}

func (s *shell) cd(targets []string) {
	if len(targets) == 0 {
		targets = []string{"/"}
	}
	s.visit(targets, "cd: %s: no such directory.", func(target string, m match) {
		if !m.isDirectory() {
			s.printf("cd: %s: not a directory.\n", target)
			return
		}
		s.workingDir = m.names
	})
}

func (s *shell) pwd([]string) { s.printf("%s\n", absolutePath(s.workingDir)) }

func (s *shell) find(targets []string) {
	s.visit(targets, "find: %s: no such file or directory.", func(target string, m match) { s.printPaths(target, m.node) })
}

func (s *shell) printPaths(path string, n node) {
	s.printf("%s\n", path)
	if path != "/" {
		path += "/"
	}
	for name, child := range n.children() {
		s.printPaths(path+name, child)
	}
}

func (s *shell) tree(targets []string) {
	s.visit(targets, "tree: %s: No such file or directory.", func(_ string, m match) { s.printTree(m.node, 0) })
}

func (s *shell) printTree(n node, depth int) {
	indent := strings.Repeat("  ", depth)
	if !n.isDirectory() {
		s.printf("%s%s\n", indent, n.text)
	}
	for name, child := range n.children() {
		s.printf("%s%s:\n", indent, name)
		s.printTree(child, depth+1)
	}
}
