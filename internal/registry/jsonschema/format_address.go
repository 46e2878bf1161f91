package jsonschema

import (
	"net/netip"
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	maxHostLength    = 253
	maxLabelLength   = 63
	maxMailboxLength = 64

	mailboxWord = `((\\.|[^\x00-\x20\x7F()<>@,;:\\".\[\]])+|"(\\"|[^"\n\r])*")`

	// uriCharacter is what java.net.URI allows between the delimiters of a path. That includes the
	// visible characters beyond ASCII.
	uriCharacter     = `[\w\-.!~*'();@&=+$,:]|%[[:xdigit:]]{2}|[^\x00-\x9F\pZ]`
	templateVariable = `([\w.]|%[[:xdigit:]]{2})+(\*|:\d+)?`
)

var (
	isMailbox      = wholly(mailboxWord + `(\.` + mailboxWord + `)*`)
	looksLikeLabel = wholly(`[\pL\pN]([\pL\pM\pN-]*[\pL\pM\pN])?`)
	isTopLevel     = wholly(`\pL[\pL\pM]+|(?i:xn--).+`)
	isScheme       = wholly(`[A-Za-z][A-Za-z\d+.-]*`)
	isURIPath      = wholly(`(/|` + uriCharacter + `)*`)
	isURIQuery     = wholly(`([/?\[\]]|` + uriCharacter + `)*`)
	isOptionalPort = wholly(`(:\d*)?`)
	isURITemplate  = wholly(`([^{}]|\{[+#./;?&]?` + templateVariable + `(,` + templateVariable + `)*\})*`)
)

func isIPv4(text string) bool {
	address, err := netip.ParseAddr(text)
	return err == nil && address.Is4()
}

// isIPv6 accepts an address with an optional zone and an optional prefix length.
func isIPv6(text string) bool {
	text, length, hasLength := strings.Cut(text, "/")
	if bits, err := strconv.ParseUint(length, 10, 8); hasLength && (err != nil || bits > 128) {
		return false
	}
	address, err := netip.ParseAddr(text)
	return err == nil && address.Is6()
}

func isLabel(text string) bool {
	return utf8.RuneCountInString(text) <= maxLabelLength && looksLikeLabel(text)
}

// isDomain accepts a name of two or more labels. Confluent's serializer also looks up the last
// label in a list of top-level domains. Such a list goes stale, so only the label's form counts.
func isDomain(text string) bool {
	if utf8.RuneCountInString(text) > maxHostLength {
		return false
	}
	labels := strings.Split(text, ".")
	for _, label := range labels {
		if !isLabel(label) {
			return false
		}
	}
	return len(labels) > 1 && isTopLevel(labels[len(labels)-1])
}

func isHostname(text string) bool { return isLabel(text) || isDomain(strings.TrimSuffix(text, ".")) }

func isEmail(text string) bool {
	at := strings.LastIndexByte(text, '@')
	if at < 0 || utf8.RuneCountInString(text[:at]) > maxMailboxLength || !isMailbox(text[:at]) {
		return false
	}
	host := text[at+1:]
	if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") {
		_, err := netip.ParseAddr(host[1 : len(host)-1])
		return err == nil
	}
	return isDomain(host)
}

func isURI(text string) bool {
	_, _, absolute := cutScheme(text)
	return absolute && isURIReference(text)
}

func isURIOrNetworkPath(text string) bool {
	return isURI(text) || strings.HasPrefix(text, "//") && isURIReference(text)
}

func cutScheme(text string) (scheme, rest string, found bool) {
	if i := strings.IndexAny(text, ":/?#"); i >= 0 && text[i] == ':' {
		return text[:i], text[i+1:], true
	}
	return "", text, false
}

// isURIReference accepts what java.net.URI does. Package net/url accepts much more, such as spaces.
func isURIReference(text string) bool {
	scheme, rest, absolute := cutScheme(text)
	if absolute && !isScheme(scheme) || rest == "//" {
		return false
	}
	rest, fragment, _ := strings.Cut(rest, "#")
	if absolute && !strings.HasPrefix(rest, "/") { // such as mailto:ann@example.com
		return rest != "" && isURIQuery(rest) && isURIQuery(fragment)
	}
	path, query, _ := strings.Cut(rest, "?")
	var authority string
	if afterSlashes, ok := strings.CutPrefix(path, "//"); ok {
		authority, path, _ = strings.Cut(afterSlashes, "/")
	}
	return isAuthority(authority) && isURIPath(path) && isURIQuery(query) && isURIQuery(fragment)
}

func isAuthority(text string) bool {
	user, rest, hasBracket := strings.Cut(text, "[")
	if !hasBracket {
		return isURIPath(text)
	}
	host, port, closed := strings.Cut(rest, "]")
	return (user == "" || strings.HasSuffix(user, "@") && isURIPath(user)) && closed && isIPv6(host) && isOptionalPort(port)
}
