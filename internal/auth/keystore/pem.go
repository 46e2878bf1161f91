package keystore

import (
	"encoding/base64"
	"errors"
	"regexp"
	"strings"
	"sync"
)

// block is a PEM block. A private key from a JKS or PKCS12 store is represented as a block with
// only data set.
type block struct {
	label   string // for example "CERTIFICATE"
	dekInfo string // the cipher and the IV of openssl's traditional encryption
	data    []byte
	err     error // why the block is damaged
	// commented is set if the BEGIN line is commented out with #.
	commented           bool
	firstLine, lastLine int
}

// maxBlocks limits the number of PEM blocks. A file of real certificates reaches MaxBytes first.
const maxBlocks = 25_000

var (
	pemBoundary = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`-(BEGIN|END)\s*([A-Z][A-Z0-9#.\s]{0,60})-`) })
	// pemEscape matches an escaped line break or tab, as left behind by YAML, JSON and environment
	// variables, and a line continuation.
	pemEscape = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\\+[nrt\s]`) })
	// pemEncryption matches the headers of an encrypted key, even if the line breaks were lost.
	pemEncryption = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^\s*Proc-Type:\s*4,ENCRYPTED\s*DEK-Info:\s*([\w-]+,(?:[[:xdigit:]]{32}|[[:xdigit:]]{16}))`)
	})
)

// parsePEM returns the PEM blocks in text. Unlike encoding/pem, it does not require line breaks,
// which are lost in the continued lines of a properties file. It also returns damaged blocks
// instead of skipping them.
func parsePEM(text string) []block {
	var (
		blocks   []block
		open     *block
		bodyFrom int
		line     = 1
		counted  int
	)
	for _, at := range pemBoundary().FindAllStringSubmatchIndex(text, 2*maxBlocks+1) {
		line += strings.Count(text[counted:at[0]], "\n")
		before := strings.TrimRight(text[counted:at[0]], "-")
		counted = at[0]
		found := block{
			label:     strings.Join(strings.Fields(text[at[4]:at[5]]), " "),
			commented: strings.HasSuffix(strings.TrimRight(before, " \t"), "#"),
			firstLine: line,
		}
		begins := text[at[2]:at[3]] == "BEGIN"
		switch {
		case open != nil && begins:
			open.lastLine = line - 1
			blocks = append(blocks, *open)
		case open != nil:
			open.lastLine = line
			open.decode(strings.Trim(text[min(bodyFrom, at[0]):at[0]], "-"), found.label)
			blocks = append(blocks, *open)
		case !begins:
			found.err = errors.New("it has no BEGIN line")
			blocks = append(blocks, found)
		}
		open = nil
		if begins {
			found.err = errors.New("it has no END line")
			open, bodyFrom = &found, at[1]
		}
		if len(blocks) == maxBlocks {
			return []block{{label: "CERTIFICATE", firstLine: line, err: errors.New("the text has too many blocks")}}
		}
	}
	if open != nil {
		open.lastLine = line + strings.Count(text[counted:], "\n")
		blocks = append(blocks, *open)
	}
	return blocks
}

// decode sets the data of a block from the text between its BEGIN and END.
func (b *block) decode(body, endLabel string) {
	if endLabel != b.label {
		b.err = errors.New("its END line is that of another block")
		return
	}
	body = pemEscape().ReplaceAllString(body, "\n")
	if headers := pemEncryption().FindStringSubmatch(body); headers != nil {
		b.dekInfo = headers[1]
		body = body[len(headers[0]):]
	}
	data, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.Join(strings.Fields(withoutHeaders(body)), ""), "="))
	b.data, b.err = data, nil
	if err != nil || len(data) == 0 {
		b.data, b.err = nil, errors.New("it is not base64")
	}
}

// withoutHeaders removes the leading "Name: value" lines from the body of a PEM block.
func withoutHeaders(body string) string {
	for {
		body = strings.TrimSpace(body)
		end := strings.IndexAny(body, "\r\n")
		if end < 0 || !strings.Contains(body[:end], ":") {
			return body
		}
		body = body[end:]
	}
}
