package page

import (
	"regexp"
	"slices"
	"strings"
)

// Command is what a page tells its reader to type.
type Command struct {
	Line int
	Text string // without its comment, and with continued lines joined
	// Fragment is set if a sentence only names a tool or some of its options, as in `gregor balance
	// --cancel`.
	Fragment bool
	// Shown is the output that the page shows below a command with a prompt.
	Shown string

	inline bool
}

const (
	assignment    = `[A-Z_][A-Z0-9_]*=(?:'[^']*'|"[^"]*"|\$\(.*\)|\S*)`
	beforeProgram = `^\(?(?:` + assignment + ` +)*`
	ourPrograms   = `(?:bin/)?(?:gregor|(?:kafka|zookeeper)-[a-z0-9-]+(?:\.sh)?|schema-registry-st(?:art|op))`
	otherPrograms = `(?:\./|\.\\|bin[/\\]|build/|"?\$\w+"?/)\S+|\S+\.(?:sh|bat|exe)|apt|apt-get|aws|brew|cat|cd|chmod|chown|cp|curl|dnf|docker|dpkg|` +
		`echo|export|for|git|go|grep|helm|java|journalctl|jq|kcat|keytool|kill|kinit|kubectl|ln|ls|make|mkdir|mv|nc|openssl|printf|` +
		`prometheus|promtool|rm|rpm|sed|seq|sha256sum|skopeo|source|ssh|sudo|systemctl|tail|tar|touch|ulimit|until|unzip|while|xattr`
)

var (
	callsOurs  = regexp.MustCompile(beforeProgram + ourPrograms + `(?: |$)`)
	callsOther = regexp.MustCompile(beforeProgram + `(?:` + otherPrograms + `)(?: |$)`)
	// callsUnknown matches a command line of a program that is not in the lists of known programs.
	// It treats any word that is followed by an option as a program name.
	callsUnknown = regexp.MustCompile(beforeProgram + `[a-z][\w-]* (?:[a-z]+ )?--?[a-zA-Z]`)
	// hasTarget matches a call of one of our tools that says which cluster or files it is for.
	hasTarget = regexp.MustCompile(
		`--(?:bootstrap-server|bootstrap-controller|zookeeper|config|dir|data|url|files)[ =][^- ]|\.properties\b|localhost:|` +
			`bin/(?:gregor \S+|\S+-\S+) \S`)
	hasArguments = regexp.MustCompile(`^(?:make|curl) \S|\S \S+ \S`)

	comment      = regexp.MustCompile(`(?:^| +)#(?: .*)?$`)
	continuation = regexp.MustCompile(` *\\\n *`)
	goesOn       = regexp.MustCompile(`(?:\\|\||&&)$`)
	belongsAbove = regexp.MustCompile(`^(?:\s|(?:do|done|then|else|fi)\b|[})])`)
	hereDocument = regexp.MustCompile(`<< *['"]?(\w+)`)
)

// Commands returns the commands of a page in order. Inline code that repeats a command of the page
// counts as a reference, and is omitted.
func Commands(markdown string) (all []Command) {
	for _, c := range codeIn(markdown) {
		if c.inline {
			all = append(all, c.inlineCommand()...)
		} else if c.isShell() {
			all = append(all, c.blockCommands()...)
		}
	}
	for i, c := range all {
		for j, other := range all {
			if c.inline && other.Text == c.Text && (j < i || !other.inline) {
				all[i].Fragment = true
			}
		}
	}
	return all
}

func (c code) inlineCommand() []Command {
	text := c.lines[0]
	var complete bool
	switch {
	case callsOurs.MatchString(text):
		complete = hasTarget.MatchString(text)
	case callsOther.MatchString(text):
		complete = hasArguments.MatchString(text)
	default:
		return nil
	}
	shortened := strings.Contains(text, " ...") || strings.Contains(text, "…")
	return []Command{{Line: c.line, Text: text, Fragment: shortened || !complete, inline: true}}
}

// isShell reports whether a block contains commands rather than settings or output. One command is
// enough.
func (c code) isShell() bool {
	if c.language != "" {
		return slices.Contains([]string{"sh", "bash", "shell", "console", "bat", "powershell"}, c.language)
	}
	return slices.ContainsFunc(c.lines, func(line string) bool {
		return hasPrompt(line) || setsVariable.MatchString(line) ||
			callsOurs.MatchString(line) || callsOther.MatchString(line) || callsUnknown.MatchString(line)
	})
}

func hasPrompt(line string) bool { return strings.HasPrefix(line, "$ ") }

// blockCommands splits a block into its commands. In a block with prompts, the lines without one
// are output.
func (c code) blockCommands() (all []Command) {
	prompts := slices.ContainsFunc(c.lines, hasPrompt)
	for first, end := 0, 0; first < len(c.lines); first = end {
		if prompts && !hasPrompt(c.lines[first]) {
			end = first + 1
			if len(all) > 0 {
				all[len(all)-1].Shown += c.lines[first] + "\n"
			}
			continue
		}
		end = c.endOfCommand(first, prompts)
		text := strings.Join(c.lines[first:end], "\n")
		text = continuation.ReplaceAllString(strings.TrimPrefix(text, "$ "), " ")
		text = comment.ReplaceAllString(text, "")
		if !isBlank(text) {
			all = append(all, Command{Line: c.line + first, Text: text})
		}
	}
	return all
}

// endOfCommand returns the index of the line after the command that begins at first.
func (c code) endOfCommand(first int, outputFollows bool) int {
	for end := first + 1; end < len(c.lines); end++ {
		last := c.lines[end-1]
		if word := hereDocument.FindStringSubmatch(last); word != nil {
			closing := nextLine(c.lines, end, func(line string) bool { return line == word[1] })
			return min(closing+1, len(c.lines))
		}
		if !goesOn.MatchString(last) && (outputFollows || !belongsAbove.MatchString(c.lines[end])) {
			return end
		}
	}
	return len(c.lines)
}
